"""Running workers report the facts from which failing work and bad workers are found."""

import asyncio
import json
import os
import platform
import threading
from collections import defaultdict
from unittest.mock import AsyncMock, Mock, patch

import pytest
from fleet_rig import START, running
from incident_site import Site
from waiting import until

from alkstore_core import (
    DatabaseError,
    Fail,
    JobHandle,
    ManualClock,
    Retry,
    current_job,
    open_store,
)
from alkstore_core._app.supervisor.process import Report
from alkstore_core._app.supervisor.recovery import recover
from alkstore_core._attempts.outcomes import Setback
from alkstore_core._state.statistics import history
from alkstore_core._state.statistics.setbacks import read_setbacks
from alkstore_core._store.records import Records
from alkstore_core._worker.jobs import late_success
from alkstore_core._worker.jobs.heartbeat import Heartbeat
from alkstore_core._worker.reporting import reporter
from alkstore_core._worker.reporting.setbacks import RecentCounts, Setbacks
from alkstore_core.worker import Worker

in_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)


class Declined(Fail):
    """An application's own deliberate failure."""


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


async def warnings(site, max_age=60):
    """Return the warnings by code."""
    found = await site.fleet.findings(max_age=max_age)
    return {each.code: each for each in found if each.severity != "info"}


async def counts(site):
    """Return the successes and failures that the charts show."""
    await site.settle()
    points = await site.fleet.history(period=7200, step=3600)
    return sum(each.succeeded for each in points), sum(each.failed for each in points)


@pytest.mark.slow
@pytest.mark.parametrize("url", ["sqlite", "postgres"], indirect=True)
@pytest.mark.parametrize("supervisor", [None, 7])
async def test_a_worker_is_named_although_every_retry_succeeds_elsewhere(
    site, url, clock, supervisor, monkeypatch
):
    """The finding has its host, the process to stop and the error, and ends when that stops."""
    monkeypatch.setattr(Setbacks, "supervisor", supervisor)
    process = "7 has, with supervised children," if supervisor else f"{os.getpid()} has"

    def declare(at, error):
        @at.app.task(name="t", backoff=9999)
        async def task() -> None:
            at.call(error)

        return task

    async def run_on(at, start_jobs):
        # Each store has its own reporter, as a process does. Keep the other from claiming.
        for (store, _), each in reporter._reporters.items():
            for worker in each.workers:
                pause = pauses.setdefault(worker, worker.set_paused)
                worker.set_paused = lambda _: None
                pause(() if store is at.store else ("t",))
                # A claim that began before the pause could still take the new jobs.
                await pause.__self__._isolation.not_claiming.wait()
        await start_jobs()
        await at.settle("t")

    async with open_store(url, clock=clock) as second:
        bad, pauses = Site(second, clock), {}
        task, _ = declare(site, None), declare(bad, OSError("stale file handle"))
        await site.start()
        async with bad.workers:
            await bad.start()
            await until(lambda: len(reporter._reporters) == 2)
            for _ in range(5):
                await clock.advance(20)
                await run_on(bad, lambda: site.app.enqueue_many([task.bind()] * 8))
                await run_on(site, lambda: site.fleet.run_now_matching(task="t"))
            (found,) = (await warnings(site)).values()
            good, named = sorted(await site.fleet.workers(), key=lambda each: each.failed)
            assert (found.code, found.subject.name) == ("worker.failing", platform.node())
            assert (found.workers, found.commands) == ((named.id,), ())
            assert found.detail == (
                f"process {process} failed 40 of 40 attempts at task 't', which other "
                "workers complete: OSError: stale file handle"
            )
            assert [(40, 0, None), (0, 40, "OSError: stale file handle")] == [
                (each.succeeded, each.failed, each.last_error) for each in (good, named)
            ]
            await clock.advance(60)
            await site.settle()
            await run_on(bad, lambda: site.app.enqueue_many([task.bind()] * 40))
            severities = {e.code: e.severity for e in await site.fleet.findings(max_age=3600)}
            assert severities["worker.failing"] == "info"
            failing = {e.code: e for e in await site.fleet.findings(max_age=60)}["queue.failing"]
            assert (failing.advice.split()[0], failing.commands) == ("stop", ())
        assert "worker.failing" not in await warnings(site)


@in_memory
async def test_a_worker_forgets_its_old_outcomes(site):
    """Its counts cover 15 minutes, and its last failure two hours."""

    async def shown(after):
        await site.clock.advance(after)
        await site.settle("t")
        (worker,) = await site.fleet.workers()
        return worker.failed, worker.last_failed_at is not None, worker.last_error

    @site.app.task(name="t", max_attempts=1)
    async def task() -> None:
        raise KeyError(7)

    await task.enqueue()
    await site.start()
    assert await shown(0) == await shown(780) == (1, True, "KeyError: 7")
    assert await shown(180) == (0, True, "KeyError: 7")
    assert await shown(7000) == (0, False, None)


@in_memory
@pytest.mark.parametrize("place", ["function", "step", "child"])
@pytest.mark.parametrize("error", [LookupError, Fail, Declined])
async def test_steady_deaths_are_a_warning_unless_deliberate(site, place, error):
    """One tenant's jobs die. The warning ends as soon as they have been redriven."""

    async def work(tenant: int) -> None:
        site.call(None if tenant else error("no schema"))

    child = site.app.task(work, name="child", max_attempts=1)

    @site.app.task(name="t", max_attempts=1)
    async def task(tenant: int) -> None:
        if place == "function":
            await work(tenant)
        elif place == "step":
            await current_job().step("work", work, tenant)
        else:
            await current_job().call("work", child.bind(tenant))

    await site.start()
    async for _ in site.minutes("child", "t", count=7):
        await site.app.enqueue_many([task.bind(tenant) for tenant in range(4)])
    found = [each for each in await site.fleet.findings(max_age=60) if each.severity != "info"]
    own = [(each.code, "no schema" in each.detail) for each in found if each.subject.name == "t"]
    assert own == [("queue.dying", True)] * (error is LookupError)
    site.is_fixed.set()
    for name in ("child", "t"):
        await site.fleet.redrive_matching(task=name)
    await site.wait("child", "t", count=1)
    assert await warnings(site, 300) == {}


@in_memory
async def test_a_death_that_alkstore_imposes_is_not_deliberate(site):
    """It raises `Fail` too, here for a step without a valid name."""

    @site.app.task(name="t")
    async def task(name: str) -> None:
        await current_job().step(name, site.call)

    await site.start()
    async for _ in site.minutes("t"):
        await site.app.enqueue_many([task.bind(name) for name in ("a", "b", "")])
    assert (await warnings(site)).keys() == {"queue.dying"}


@in_memory
async def test_a_handler_may_end_its_jobs_itself(site):
    """Its `ack` is a success, and its `fail` is deliberate."""

    async def handle(job: JobHandle) -> None:
        await (job.ack() if job.job.payload_as(int) else job.fail("declined"))

    async with running(Worker(site.store, "q", handle)):
        await until(site.fleet.workers)
        async for _ in site.minutes("q"):
            await site.store.queue("q").enqueue_many(range(3))
    assert (await counts(site), await warnings(site)) == ((14, 7), {})


@pytest.mark.slow
@in_memory
@pytest.mark.parametrize("successes", [0, 5])
async def test_requested_retries_are_a_warning_if_the_task_used_to_succeed(site, successes):
    """That was hours ago. Without it, the task may poll, and needs neither a fix nor a pause."""

    @site.app.task(name="t", max_attempts=99)
    async def task(status: int) -> None:
        site.call(Retry("HTTP 503", delay=100) if status == 503 else None)

    await site.app.enqueue_many([task.bind(200)] * successes)
    await site.start()
    await site.settle("t")
    await site.clock.advance(5 * 3600)
    await history.compact(Records(site.store))
    await site.app.enqueue_many([task.bind(503)] * 100)
    await site.wait("t", count=3)
    (found,) = await site.fleet.findings(max_age=60)
    advised = "fix the cause" in found.advice, "still expire" in found.advice, bool(found.commands)
    assert (found.severity == "warning", *advised) == (bool(successes),) * 4


@in_memory
@pytest.mark.parametrize("noticed", ["by the heartbeat", "at the commit"])
async def test_jobs_that_keep_losing_their_claims_are_failing(site, noticed, monkeypatch):
    """A job that returns after another worker has claimed it has not succeeded."""
    ends = []
    if noticed == "at the commit":
        monkeypatch.setattr(Heartbeat, "run", lambda _: asyncio.Event().wait())
        monkeypatch.setattr(late_success, "_save", AsyncMock(return_value=False))

    @site.app.task(name="t", visibility_timeout=30, max_attempts=99, concurrency=1)
    async def task() -> None:
        ends.append(asyncio.Event())
        await ends[-1].wait()

    await task.enqueue()
    await site.start()
    with patch.object(Heartbeat, "_extend", side_effect=DatabaseError("locked")):
        for number in range(5):
            await until(lambda count=number: len(ends) > count)
            await site.clock.advance(40)
            ends[number].set()
        await until(lambda: len(ends) == 6)
    assert await counts(site) == (0, 5)
    found = (await warnings(site))["queue.failing"]
    assert ("claim expired" in found.detail, "heartbeats" in found.advice) == (True, True)


@in_memory
async def test_a_thread_that_hangs_and_then_raises_fails_once(site, caplog):
    """It counts only when it ends, because it would have succeeded by returning."""
    end = threading.Event()

    @site.app.task(name="t", visibility_timeout=30, timeout=5, max_attempts=1)
    def task() -> None:
        site.call()
        end.wait(60)
        raise ConnectionError

    async def is_hung():
        await site.clock.advance(5)
        return "is hung" in caplog.text

    await task.enqueue()
    await site.start()
    await site.called(1)
    await until(is_hung)
    assert await counts(site) == (0, 0)
    end.set()
    await until(lambda: not any(w.runs for e in reporter._reporters.values() for w in e.workers))
    assert await counts(site) == (0, 1)
    (deaths,) = (await read_setbacks(Records(site.store))).deaths["t"]
    assert [count for *_, count in deaths.times] == [1]


@in_memory
@pytest.mark.parametrize("seconds", [0, 11])
async def test_a_deleted_job_has_not_failed(site, seconds):
    """Its claim is lost too, whether its commit or a heartbeat finds that out."""
    await site.app.task(site.hang, name="t", visibility_timeout=30).enqueue()
    await site.start()
    await site.called(1)
    (job,) = await site.store.queue("t").jobs()
    await site.store.queue("t").cancel(job.id)
    await site.clock.advance(seconds)
    if not seconds:
        site.is_fixed.set()
    await until(lambda: not any(w.runs for e in reporter._reporters.values() for w in e.workers))
    assert (await counts(site))[1] == 0


@in_memory
async def test_an_outcome_is_a_success_only_once_it_is_saved(site):
    """The charts show nothing while the database rejects it."""
    await site.app.task(site.run, name="t").enqueue()
    session = type(site.store._runtime.session())
    with patch.object(session, "settle", side_effect=DatabaseError("denied")) as settle:
        await site.start()
        await until(lambda: settle.call_count > 1)
        assert await counts(site) == (0, 0)
    await site.settle("t")
    assert await counts(site) == (1, 0)


@in_memory
@pytest.mark.parametrize(
    ("error", "attempts", "deaths"), [(Fail(), 1, []), (Retry(delay=0), 3, [2])]
)
async def test_a_report_has_its_jobs_deaths_and_later_successes(site, error, attempts, deaths):
    """Successes that it lacked would be taken for those of another worker."""

    @site.app.task(name="t", max_attempts=3)
    async def task(fails: bool) -> None:
        site.call(error if fails else None)

    await site.start()
    for calls in ([True] * 2, [False] * 5, [False] * 5):
        await site.app.enqueue_many(map(task.bind, calls))
        await site.wait("t", count=1)
    reports = await read_setbacks(Records(site.store))
    (report,) = reports.failures["t"]
    assert (report.jobs, report.is_deliberate) == (2, isinstance(error, Fail))
    assert [sum(row[n] for row in report.minutes) for n in (1, 2)] == [10, 2 * attempts]
    assert [sum(row[2] for row in e.times) for e in reports.deaths.get("t", ())] == deaths


@pytest.mark.parametrize("is_retried", [False, True])
async def test_a_job_whose_workers_keep_dying_unsupervised_is_failing(site, is_retried):
    """No report says so, only the job's attempts. A retry without an error is no lost claim."""
    await site.app.task(site.run, name="t", visibility_timeout=30, max_attempts=99).enqueue()
    job, found = None, []
    for _ in range(6):
        if job and is_retried:
            await job.retry(None, 0)
        await site.clock.advance(40)
        job = await site.store.queue("t").claim_one("killed")
        found.append(["claim expired" in each.text for each in (await warnings(site)).values()])
    assert found == [[]] * 5 + [[] if is_retried else [True]]
    assert await warnings(site, 300) == {}
    await job.ack()
    assert await warnings(site) == {}


@in_memory
@pytest.mark.parametrize(("successes", "code"), [(0, "queue.failing"), (9, "queue.dying")])
async def test_a_supervisor_reports_the_jobs_that_keep_crashing(site, successes, code):
    """Either one job crashes again and again, or some of many jobs die of it."""
    task = site.app.task(site.run, name="t", max_attempts=1 if successes else 99)
    for _ in range(6):
        await site.clock.advance(61)
        if successes:
            await site.app.enqueue_many([task.bind()] * successes)
            await site.app.run(burst=True, signals=False)
        await task.enqueue()
        await site.store.queue("t").claim_one("child")
        await recover(
            site.store, Report(pid=0, worker_ids=["child"]), "worker process died: SIGKILL"
        )
    assert (await warnings(site, 300))[code].detail == "worker process died: SIGKILL"


async def test_jobs_that_keep_dying_with_their_workers_are_a_warning(site):
    """Each has too few attempts to stand out, and only its dead row tells of it."""
    task = site.app.task(site.run, name="t", visibility_timeout=30, max_attempts=1)
    for _ in range(7):
        await site.clock.advance(61)
        await task.enqueue()
        await site.store.queue("t").claim_one("killed")
    assert "crashes its worker" in (await warnings(site, 300))["queue.dying"].detail


@pytest.mark.parametrize(("successes", "began", "between"), [(49, 0, 49), (50, 100, 0)])
def test_a_report_dates_its_failures_and_counts_their_jobs(successes, began, between):
    """Only a long run of successes ends them. Many steps of one job do not crowd out another."""
    setbacks = Setbacks(totals := defaultdict(history.Totals))
    setbacks.failed("t", Mock(id=1), Setback("failed"), 0, is_final=False)
    totals["t"].succeeded += successes
    for _ in range(60):
        setbacks.failed("t", Mock(id=2), Setback("failed"), 100, is_final=False)
    (report,) = json.loads(setbacks.record(100, 100, "p", RecentCounts()).value)["failures"]
    assert (report["began"], report["successes_between"], report["jobs"]) == (began, between, 2)


@in_memory
async def test_a_crash_loop_names_its_host_although_no_job_waits(site):
    """Other workers may be doing all the work."""
    await recover(site.store, Report(pid=0, worker_ids=[]), "died", loop_cause="SIGSEGV")
    (found,) = await site.findings()
    assert (found.code, found.severity) == ("worker.failing", "info")
    assert found.text.endswith(f"{platform.node()!r} keep dying: SIGSEGV")
