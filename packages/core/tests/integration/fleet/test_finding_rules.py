"""Where the findings about failing, snoozing and slow jobs begin and end."""

import asyncio
import contextlib
import json
from datetime import timedelta

import pytest
from click.testing import CliRunner
from fleet_rig import START, running
from incident_site import Site
from prometheus_client import CollectorRegistry
from waiting import until

from alkstore_core import (
    DatabaseError,
    InvalidArgument,
    ManualClock,
    QueueOpts,
    Retry,
    Snooze,
    current_job,
    open_store,
)
from alkstore_core._state.statistics.history import Totals
from alkstore_core._store.records import Records, record
from alkstore_core._worker.jobs.slots import JobBudget
from alkstore_core._worker.reporting import reporter
from alkstore_core.cli._root import root
from alkstore_core.fleet import FleetFinding, Subject
from alkstore_core.fleet._checks.failure_facts import find_period
from alkstore_core.prometheus import WorkerMetrics
from alkstore_core.prometheus._families import findings_family
from alkstore_core.worker import TaskFailed, Worker

pytestmark = pytest.mark.parametrize("url", ["mem"], indirect=True)

RETRIES = {"max_attempts": 500, "backoff": 20, "max_backoff": 40}
DOWN = (ConnectionError("down"),)


@pytest.fixture
def clock():
    """The store's clock."""
    return ManualClock(START)


@pytest.fixture
async def site(store, clock, monkeypatch):
    """An application whose workers report without delay."""
    monkeypatch.setattr(reporter, "REPORT_S", 0.05)
    site = Site(store, clock)
    yield site
    await site.stop()


async def codes(site, **thresholds):
    """Return the code and severity of each finding."""
    return [(each.code, each.severity) for each in await site.fleet.findings(**thresholds)]


async def storm(site, jobs=5, errors=DOWN, **options):
    """Start a task whose jobs fail with these errors in turn, and return their refs."""

    @site.app.task(name="t", **RETRIES | options)
    async def task(number: int) -> None:
        site.call(errors[number % len(errors)].with_traceback(None))

    refs = [await task.enqueue(number) for number in range(jobs)]
    await site.start()
    await site.settle("t")
    return refs


@pytest.mark.parametrize(
    ("minutes", "running", "period"),
    [
        ([(0, 4, 4)], 0, None),
        ([(0, 5, 5)], 0, (0, 0, 5, 5)),
        ([(4, 6, 10)], 0, None),
        ([(4, 7, 11)], 0, (0, 0, 7, 11)),
        ([(900, 0, 900), (1, 9, 10), (2, 8, 10)], 0, (1, 2, 17, 20)),
        ([(0, 90, 90), (4, 0, 4)], 0, (0, 0, 90, 94)),
        ([(0, 90, 90), (5, 0, 5)], 0, None),
        ([(0, 9, 9), (1, 0, 1), (0, 1, 1)], 0, (0, 2, 10, 11)),
        ([(0, 20, 1000)], 0, None),
        ([(0, 90, 90), (0, 0, 50)], 50, (0, 0, 90, 90)),
    ],
)
def test_most_attempts_of_the_latest_minutes_must_fail(url, minutes, running, period):
    """Each minute has successes, failures and starts. A start that has neither failed nor still
    runs is a workflow that waits, and counts like a success.
    """
    totals = {
        START + n: Totals(succeeded=succeeded, failed=failed, started=started)
        for n, (succeeded, failed, started) in enumerate(minutes)
    }
    found = find_period(totals, running)
    assert (found and (found.first - START, found.last - START, *found[2:4])) == period


@pytest.mark.slow
async def test_failures_are_information_until_they_have_lasted(site):
    """An incident shows at once. One round of failures and a long backoff are not yet certain."""
    await storm(site, backoff=900, max_backoff=900)
    assert await codes(site) == [("queue.failing", "info")]
    await site.wait("t", count=6)
    assert await codes(site) == [("queue.failing", "info")]
    await site.wait("t", count=11)
    (found,) = await site.fleet.findings(max_age=timedelta(minutes=5))
    assert (found.severity, found.count, found.since) == ("warning", site.calls["all"], START)


@pytest.mark.parametrize("remedy", ["run_now", "cancel"])
async def test_a_finding_ends_with_its_last_retry(site, remedy):
    """The history of that minute still has mostly failures, but no job is failing any more."""
    await storm(site, jobs=2)
    await site.wait("t")
    assert await codes(site) == [("queue.failing", "warning")]
    site.is_fixed.set()
    for job in await site.store.queue("t").jobs():
        assert await getattr(site.fleet, remedy)("t", job.id)
    await site.settle("t")
    assert await codes(site) == []


async def test_successes_end_a_finding_while_other_jobs_are_in_backoff(site):
    """Five successes in a row show that the cause is gone, and four do not."""
    await storm(site, jobs=30)
    site.is_fixed.set()
    found = []
    for job in await site.store.queue("t").jobs(limit=5):
        await site.fleet.run_now("t", job.id)
        await site.settle("t")
        found.append(bool(await codes(site)))
    assert found == [True, True, True, True, False]


async def test_deaths_count_as_failing_for_fifteen_minutes(site):
    """After that, only the dead jobs are reported."""
    await storm(site, max_attempts=1)
    await site.wait("t", count=14)
    assert dict(await codes(site)).keys() == {"queue.failing", "queue.dead"}
    await site.wait("t", count=2)
    assert await codes(site) == [("queue.dead", "info")]


async def test_the_error_is_the_commonest_of_all_workers(site):
    """Errors that differ in a number count as one. The last worker has seen only a rare error."""
    await storm(site, 6, [KeyError("other"), ValueError("no order 7"), ValueError("no order 8")])
    await site.stop()
    await site.clock.advance(5)
    site.new_release()
    await storm(site, 1, [OSError("rare")])
    (found,) = await site.fleet.findings()
    assert found.detail.startswith("ValueError: no order")


@pytest.mark.parametrize(("polls", "severity"), [(1, "warning"), (4, "info")])
async def test_a_retry_after_a_caught_error_is_a_warning(site, polls, severity):
    """Only a `Retry` that no error has caused may be a poll. The majority decides."""
    error = Retry("later")
    error.__context__ = ConnectionError()
    await storm(site, errors=[*[Retry("poll")] * polls, *[error] * 4])
    await site.wait("t")
    assert await codes(site) == [("queue.failing", severity)]


@pytest.mark.slow
async def test_failures_on_an_older_worker_are_reported_without_their_error(site):
    """Such a worker writes only the history, which does not tell a failure from a poll."""
    await storm(site)
    await site.wait("t")
    await site.stop()
    async for stored in Records(site.store).scan("chore/setbacks/"):
        await Records(site.store).reader().delete_record(stored.key, None)
    (found,) = await site.fleet.findings()
    assert (found.code, found.severity, found.detail) == ("queue.failing", "info", "")


async def test_each_failure_of_a_step_counts_once(site):
    """The job that dies of the last one adds no failure. The counter of outcomes is unchanged."""
    registry = CollectorRegistry()
    site.app = type(site.app)(site.store, middlewares=[WorkerMetrics(registry=registry).jobs])

    @site.app.workflow(name="t", max_attempts=3, backoff=5)
    async def flow() -> None:
        await current_job().step("label", site.call, ConnectionError("down"))

    await flow.enqueue()
    await site.start()
    await site.wait("t", count=2)
    (minutes,) = await site.fleet.history("t", period=3600, step=3600)
    assert (minutes.failed, minutes.dead) == (3, 1)
    labels, handled = {"queue": "t", "kind": "queue"}, "alkstore_jobs_handled_total"
    assert registry.get_sample_value("alkstore_steps_failed_total", labels) == 3
    assert registry.get_sample_value(handled, {**labels, "outcome": "retried"}) == 0


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["step", "transaction"])
async def test_steps_that_get_through_on_a_retry_are_no_warning(site, kind):
    """A long workflow has no success in the history, and each of its steps fails once."""

    async def flaky(*args) -> None:
        site.calls[args[-1]] += 1
        if site.calls[args[-1]] == 1:
            raise ConnectionError("reset")

    @site.app.workflow(name="t", backoff=20)
    async def flow() -> None:
        job, factory = current_job(), [site.store.transaction] * (kind == "transaction")
        for number in range(20):
            await getattr(job, kind)(f"s{number}", *factory, flaky, number)

    await flow.enqueue()
    await site.start()
    async for _ in site.minutes("t", count=8):
        assert await codes(site) == []


async def test_a_step_that_keeps_snoozing_is_reported(site):
    """It takes five snoozes and `max_age`. A cancel ends the finding at once."""

    @site.app.workflow(name="t")
    async def flow() -> None:
        await current_job().step("poll", site.call, Snooze(50))

    ref = await flow.enqueue()
    await site.start()
    await site.wait("t", count=3)
    assert await codes(site, max_age=1) == []
    await site.wait("t", count=1)
    assert (await codes(site, max_age=1), await codes(site)) == ([("job.snoozing", "info")], [])
    await flow.using(delay=9999).enqueue()
    await ref.cancel()
    assert await codes(site, max_age=1) == []


async def test_a_workflow_that_keeps_sleeping_does_not_snooze(site):
    """Its runs also start without ending the job."""

    @site.app.workflow(name="t")
    async def flow() -> None:
        for number in range(20):
            await current_job().sleep(f"s{number}", 50)

    await flow.enqueue()
    await site.start()
    await site.wait("t")
    assert await codes(site) == []


async def test_a_job_is_slow_only_well_beyond_the_usual_time(site):
    """One job of the task has taken four minutes, so the next is slow after twelve."""
    task = site.app.task(site.hang, name="t", visibility_timeout=180)
    await task.enqueue()
    await site.start()
    await site.called(1)
    await site.wait(count=4)
    site.is_fixed.set()
    await site.settle("t")
    site.is_fixed.clear()
    await task.enqueue()
    await site.called(2)
    await site.wait(count=11)
    assert await codes(site) == []
    await site.wait(count=2)
    assert await codes(site) == [("job.slow", "info")]


async def test_each_step_counts_as_progress(site):
    """A workflow runs for seven minutes, in steps of a minute, and then hangs in one."""
    turns = asyncio.Semaphore(0)

    async def work() -> None:
        site.call()
        await turns.acquire()

    @site.app.workflow(name="t", visibility_timeout=180)
    async def flow() -> None:
        for number in range(20):
            await current_job().step(f"s{number}", work)

    await flow.enqueue()
    await site.start()
    await site.called(1)
    async for minute in site.minutes():
        turns.release()
        await site.called(minute + 2)
    assert await codes(site) == []
    await site.wait(count=5)
    assert await codes(site) == []
    await site.wait(count=1)
    (found,) = await site.fleet.findings()
    assert (found.code, found.since) == ("job.slow", START + 420)


async def test_a_job_on_an_older_worker_is_not_called_slow(site):
    """Its report does not say whether the job makes progress."""
    report = {"host": "h", "pid": 1, "queues": [], "jobs": [["t", 1, 1, START - 3600]]}
    await Records(site.store).reader().put_records([record("worker/w", report, 45)])
    assert await codes(site) == []


@pytest.mark.parametrize(("count", "is_reported"), [(9, False), (10, True)])
async def test_a_sleeping_workflow_may_leave_a_few_messages_unread(site, count, is_reported):
    """It is going to receive them, unless they keep piling up."""

    @site.app.workflow(name="t")
    async def flow() -> None:
        await current_job().sleep("night", "8h")
        await current_job().receive("bids", int)

    ref = await flow.enqueue()
    await site.start()
    for number in range(count):
        await ref.send("bids", number)
    await site.wait("t", count=4)
    assert await codes(site) == []
    await site.wait("t", count=2)
    assert await codes(site) == [("job.unread", "info")] * is_reported


async def test_a_schedule_is_unlisted_at_its_next_run(site):
    """Otherwise the schedules that have once skipped a run would crowd out the blocked ones."""

    async def listed():
        await site.clock.advance(30)
        return [each async for each in Records(site.store).scan("chore/skipped/")]

    async def is_unlisted():
        return not await listed()

    site.app.task(site.hang, name="t", every=30, overlap=False, visibility_timeout=3600)
    await site.start()
    await until(listed)
    assert await codes(site, max_age=3600) == []
    site.is_fixed.set()
    await until(is_unlisted)


@pytest.mark.slow
async def test_a_check_that_fails_is_no_all_clear(site, monkeypatch):
    """It is an error, and comes before the results of the other checks."""

    async def refuse(*_):
        raise DatabaseError("permission denied")

    await storm(site)
    await site.wait("t")
    monkeypatch.setattr(type(site.store), "diagnose", refuse)
    assert await codes(site) == [("diagnose", "error"), ("queue.failing", "warning")]
    assert "permission denied" in (await site.page())[1][0][1]


@pytest.mark.parametrize("bad", [{"max_age": -1}, {"max_lag": -1}, {"max_age": 1.5}])
async def test_thresholds_are_checked(site, bad):
    """A threshold that would report everything or nothing is rejected."""
    with pytest.raises(InvalidArgument):
        await site.fleet.findings(**bad)


def test_the_gauge_is_limited_for_each_code(url):
    """Many findings of one kind hide no other kind, and equal labels are added up."""
    found = [
        FleetFinding(subject=Subject("queue", name), code=code, text="", count=2)
        for code, name in ("aa", "aa", "ab", "ac", "bd")
    ]
    samples = findings_family(found, limit=2).samples
    assert {s.labels["subject"]: s.value for s in samples} == {"a": 4, "b": 2, "d": 2}


async def test_the_commands_show_the_same_findings(url, tmp_path):
    """`status` shows the worst eight and counts the rest. `doctor` names each one's subject."""

    async def command(line):
        env = {"ALKSTORE_URL": address, "COLUMNS": "60"}
        return (await asyncio.to_thread(CliRunner().invoke, root, line, None, env, False)).stdout

    async with open_store(address := f"sqlite:///{tmp_path}/app.db") as store:
        for number in range(10):
            await (queue := store.queue(f"q{number}")).enqueue(0)
            await (await queue.claim_one("w")).fail("boom")
    status, doctor = await command("status"), await command("doctor")
    assert status.startswith("Needs attention\ninfo  queue.dead: queue 'q")
    assert (status.count("(boom)"), "and 2 more" in status) == (8, True)
    assert (doctor.count("(boom)"), " \n" in doctor) == (10, False)
    findings = json.loads(await command("doctor --json"))["findings"]
    subjects = {(each["subject"], each["count"]) for each in findings if "subject" in each}
    assert subjects == {(f"q{number}", 1) for number in range(10)}


async def test_a_paused_task_is_not_to_be_paused_again(site):
    """Its failures stay listed, because its jobs still wait for their retries."""
    await storm(site)
    (found,) = await site.fleet.findings()
    assert found.commands == ("pause t",)
    await site.fleet.pause("t")
    commands = {each.code: each.commands for each in await site.fleet.findings()}
    assert commands == {"queue.failing": (), "queue.paused": ("resume t",)}


@pytest.mark.slow
async def test_workflows_that_die_after_several_waits_are_a_warning(site):
    """Most of their runs reach a wait, but no job gets to its end."""

    @site.app.workflow(name="t", max_attempts=1)
    async def flow() -> None:
        for name in "abc":
            await current_job().sleep(name, 5)
        await current_job().step("ship", site.call, ConnectionError("down"))

    await site.start()
    async for _ in site.minutes("t", count=10):
        await site.app.enqueue_many([flow.bind()] * 2)
    assert ("queue.failing", "warning") in await codes(site)


async def test_jobs_that_die_of_their_own_retries_are_a_warning(site):
    """A bare `Retry` may be a poll, but not one that works."""
    await storm(site, errors=[Retry("HTTP 503")], max_attempts=8)
    await site.wait("t", count=8)
    # With the shortest backoffs, the attempts span only about two minutes.
    assert ("queue.failing", "warning") in await codes(site, max_age=60)


@pytest.mark.slow
@pytest.mark.parametrize("attempts", [1, 2])
async def test_failures_that_a_workflow_catches_are_information(site, attempts):
    """Every job succeeds, although two of its steps give up."""

    @site.app.workflow(name="t", max_attempts=attempts, backoff=5)
    async def flow() -> None:
        for name in "ab":
            with contextlib.suppress(TaskFailed):
                await current_job().step(name, site.call, KeyError(name))

    await site.start()
    async for _ in site.minutes("t", count=12):
        await flow.enqueue()
    assert await codes(site) == [("queue.failing", "info")]


async def test_two_passing_faults_are_not_one_long_one(site):
    """A job fails four times and succeeds. Ten minutes later, another fails once."""
    await storm(site, jobs=1)
    await site.wait("t", count=3)
    site.is_fixed.set()
    await site.wait("t", count=10)
    site.is_fixed.clear()
    await site.app.send("t", {"number": 0})
    await site.settle("t")
    (found,) = await site.fleet.findings()
    assert (found.severity, found.since >= START + 780) == ("info", True)


@pytest.mark.parametrize("padding", range(3))
async def test_a_long_error_in_another_script_is_readable(site, padding):
    """Only the start of its record is read, which can end in the middle of an escape."""
    await storm(site, errors=[ValueError("x" * 2 * padding + "\N{EURO SIGN}" * 1000)])
    (found,) = await site.fleet.findings()
    assert found.detail.endswith("\N{EURO SIGN}" * 100)


async def test_late_task_schedules_are_reported_together(site):
    """No worker has ever declared their task, which is a second finding."""
    task = site.app.task(site.hang, name="t")
    for name, every in (("b", 60), ("a", 120), ("later", 9999)):
        await task.bind().schedule(name, every=every)
    await site.clock.advance(600)
    found = {each.code: (each.subject.name, each.count) for each in await site.fleet.findings()}
    assert found == {"schedule.late": ("b", 2), "schedule.undeclared": ("a", 1)}


async def test_slow_jobs_and_unread_messages_are_counted(site):
    """Only the first hundred messages of a topic are read. Those of all jobs add up."""

    @site.app.workflow(name="flow")
    async def flow() -> None:
        await current_job().wait_for("go", bool)

    await site.app.enqueue_many(
        [site.app.task(site.hang, name="t", visibility_timeout=180).bind()] * 3
    )
    ref = await flow.enqueue()
    for number in range(101):
        await ref.send("bids", number)
    await (await flow.enqueue()).send("bids", 0)
    await site.start()
    await site.called(3)
    await site.wait("flow")
    found = {each.code: (each.count, each.is_lower_bound) for each in await site.fleet.findings()}
    assert found == {"job.slow": (3, False), "job.unread": (101, True)}


async def test_a_worker_reports_no_setbacks_until_there_are_some(site):
    """Successes and a few snoozes cost no record. A failure reports no such snooze either."""

    @site.app.task(name="t", max_attempts=1)
    async def task(action: str) -> None:
        site.call({"snooze": Snooze(600), "fail": KeyError()}.get(action))

    await site.start()
    await site.app.enqueue_many([task.bind("succeed"), task.bind("snooze")])
    await site.wait("t", count=1)
    assert [each async for each in Records(site.store).scan("chore/setbacks/")] == []
    await task.enqueue("fail")
    await site.wait("t", count=1)
    assert await codes(site, max_age=1) == [("queue.dead", "info")]


async def test_a_process_that_waits_to_be_replaced_is_the_cause_of_a_backlog(site):
    """It has reached its limit of jobs, so it starts no more although it has free slots."""

    async def handle(_) -> None:
        await site.hang()

    queue = site.store.queue("q", QueueOpts(visibility_timeout_s=180))
    worker = Worker(site.store, "q", handle, concurrency=5)
    worker.share_budget(JobBudget(1))
    await queue.enqueue_many(range(2))
    async with running(worker):
        await site.called(1)
        await site.wait(count=1)
        (found,) = await site.fleet.findings(max_age=55)
        site.is_fixed.set()
    assert "are to be replaced once their running jobs end; running now: 1 of" in found.text


@pytest.mark.slow
async def test_deaths_among_many_waiting_workflows_are_not_most_jobs(site):
    """None can have succeeded yet, so the only jobs that have ended are dead."""

    @site.app.workflow(name="t", max_attempts=1)
    async def flow(number: int) -> None:
        await current_job().step("check", site.call, None if number else KeyError())
        await current_job().sleep("trial", "1d")

    await site.start()
    async for _ in site.minutes("t", count=10):
        await site.app.enqueue_many([flow.bind(number) for number in range(3)])
    found = {each.code: each for each in await site.fleet.findings()}["queue.failing"]
    assert (found.severity, "of its last 10 jobs that ended" in found.text) == ("info", True)
