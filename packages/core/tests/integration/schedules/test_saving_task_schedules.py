"""Saving, replacing, listing and deleting task schedules, and the jobs that they enqueue."""

import asyncio
import contextlib
from datetime import timedelta

import pytest
from task_rig import ENGINES, counts, running, url_for
from waiting import until

from alkstore_core import App, ManualClock, current_job, open_store
from alkstore_core.fleet import Fleet
from alkstore_core.sync import SyncStore
from alkstore_mem.testing import drain

MINUTE, HOUR = 60, 3600
START = 999_999_960
"""A whole minute. Unix time gains a digit 40 seconds later."""


@pytest.fixture
def url(request):
    """The memory engine, unless a test asks for others."""
    return url_for(getattr(request, "param", "mem"), request)


@pytest.fixture
def clock():
    """The store's clock."""
    return ManualClock(START)


@pytest.fixture
def app(store):
    """An App with a named queue."""
    return App(store, queues=["slow"], grace=0)


@pytest.fixture
def report(app):
    """The scheduled task."""
    return app.task(_report, name="report")


async def _report(customer: int) -> tuple[int, int]:
    return customer, int(current_job().scheduled_at.timestamp()) - START


async def results(app, advance):
    """Run for `advance` seconds, and return the argument and scheduled time of each run."""
    return [each.result for each in await drain(app, advance=advance)]


async def next_run_is(app, seconds):
    """Wait until the only schedule is next due this long after the start."""

    async def check():
        return [each.next_run_at for each in await app.schedules()] == [START + seconds]

    await until(check)


async def test_each_save_replaces_the_call(app, report):
    """Three different task calls are saved in turn under the same schedule name. After each save,
    the schedule's next job has the task, arguments and options of the call that was just saved.
    """
    other = app.task(_report, name="other")
    calls = [report.using(priority=5, queue="slow").bind(1), other.bind(2), report.bind(3)]
    handled = []
    for call in calls:
        await call.schedule("n", every=MINUTE)
        handled += await drain(app, advance=MINUTE)
    assert [(each.job.queue, each.job.priority, each.result) for each in handled] == [
        ("report@slow", 5, (1, 60)),
        ("other", 0, (2, 120)),
        ("report", 0, (3, 180)),
    ]


async def test_last_run_is_the_latest_that_was_enqueued(app, report, clock):
    """A task schedule's `last_run_at` is the time of the latest run that it enqueued. The value
    stays the same when the schedule is saved again, and when a later run is skipped for being too
    late.
    """
    assert (await report.bind(1).schedule("n", every=HOUR, catch_up=3)).last_run_at is None
    await clock.advance(5 * HOUR)
    last = START + max(time for _, time in await results(app, 0))
    assert (await report.bind(1).schedule("n", every=HOUR, catch_up=0)).last_run_at == last
    await clock.advance(HOUR)
    assert await results(app, 0) == []
    assert [each.last_run_at for each in await app.schedules()] == [last]


@pytest.mark.parametrize(
    "options",
    [
        {"queue": "slow", "priority": 11, "max_attempts": 12, "headers": {"a": "b"}},
        {"delay": timedelta(seconds=7), "expires": 50, "timeout": timedelta(seconds=40)},
        {"lock": 17},
        {"unique_key": "k", "unique_until": "started"},
    ],
    ids="+".join,
)
async def test_each_job_gets_the_options_of_the_call(app, options):
    """A task call with options is both enqueued directly and saved as a schedule. Each job that the
    schedule creates has the same options as the directly enqueued job, such as its queue, priority
    and delay.
    """

    def described(job):
        lifetime = job.expires_at and job.expires_at - job.created_at
        headers = {name: job.headers.get(name) for name in direct.headers if name != "alkstore-ref"}
        delay = job.run_at - job.created_at
        return job.queue, job.priority, job.max_attempts, delay, lifetime, headers

    call = app.task(lambda: None, name="t").using(**options).bind()
    await call.enqueue()
    await call.schedule("n", every=MINUTE)
    direct, *scheduled = [each.job for each in await drain(app, advance=2 * MINUTE + 10)]
    assert [described(job) for job in scheduled] == [described(direct)] * 2


async def test_schedule_with_a_unique_key_skips_runs_while_its_job_is_pending(app, report):
    """A schedule is due every minute, and its jobs have a `unique_key` and a delay of 90 seconds.
    Each job is still pending when the next run is due, so that run is skipped as a duplicate. Only
    every second run creates a job.
    """
    await report.using(unique_key="k", delay=90).bind(1).schedule("n", every=MINUTE)
    assert await results(app, 7 * MINUTE) == [(1, 60), (1, 180), (1, 300)]


async def test_schedule_with_a_unique_key_skips_runs_while_its_job_is_running(app, store, clock):
    """A schedule is due every minute, and its jobs have a `unique_key`. One job is still running
    when the next run is due, so that run is skipped. After the job has finished, the following run
    creates a job again.
    """
    started, permits = [], asyncio.Semaphore(0)

    @app.task(name="t", visibility_timeout=HOUR)
    async def hold() -> None:
        started.append(current_job().scheduled_at.timestamp() - START)
        await permits.acquire()

    await hold.using(unique_key="k").bind().schedule("n", every=MINUTE)
    async with running(app):
        for count in (1, 2):
            await clock.advance(MINUTE)
            await until(lambda count=count: len(started) == count)
            await clock.advance(MINUTE)
            await next_run_is(app, (2 * count + 1) * MINUTE)
            permits.release()
            await counts(store.queue("t"), ready=0, processing=0)
    assert started == [60, 180]


async def test_on_enqueue_is_called_once_for_each_save(store):
    """An `on_enqueue` hook sets a header. The hook is called each time a task schedule is saved,
    and not when the schedule fires. Each scheduled job gets the header from the latest save.
    """
    calls, seen = [], []

    def number(task, headers):
        calls.append(task)
        headers["call"] = str(len(calls))

    app = App(store, on_enqueue=[number])
    task = app.task(lambda: None, name="t")
    for _ in range(2):
        await task.bind().schedule("n", every=MINUTE)
        seen += [each.job.headers["call"] for each in await drain(app, advance=2 * MINUTE)]
    assert (seen, len(calls)) == (["1", "1", "2", "2"], 2)


async def test_unschedule_keeps_earlier_jobs(app, report):
    """A schedule has enqueued two delayed jobs when `unschedule` deletes it. Those jobs still run,
    and another schedule keeps firing. When the deleted schedule is saved again, it enqueues nothing
    for the time in between.
    """
    await report.bind(10).schedule("n10", every=10 * MINUTE)
    for start in (0, 600):
        await report.using(delay=150).bind(1).schedule("n1", every=MINUTE, catch_up=9)
        assert await results(app, 2 * MINUTE) == []
        assert [await app.unschedule("n1") for _ in range(2)] == [True, False]
        expected = [(1, start + 60), (1, start + 120), (10, start + 240)]
        assert sorted(await results(app, 8 * MINUTE)) == expected


@pytest.mark.parametrize("url", ENGINES, indirect=True)
async def test_each_of_many_schedules_runs_at_its_own_interval(app, report):
    """Twelve saved schedules have intervals from 10 to 120 seconds. Over two minutes, each schedule
    runs at exactly the multiples of its own interval.
    """
    for number in range(1, 13):
        await report.bind(number).schedule(f"n{number}", every=10 * number, catch_up=0)
    expected = [(n, t) for n in range(1, 13) for t in range(1, 121) if (START + t) % (10 * n) == 0]
    assert sorted(await results(app, 2 * MINUTE)) == expected


@pytest.mark.usefixtures("report")
async def test_schedule_of_an_unknown_task_uses_the_declared_options(app, store, clock):
    """Worker A fires a saved schedule for a task that is not in its own code. Worker B has declared
    that task with a named queue and a priority. The job that A enqueues gets that queue and
    priority. After B changes both, the next job gets the new values.
    """
    await App(store).task(_report, name="invoice").bind(1).schedule("n", every=MINUTE)
    await Fleet(store).pause("invoice")
    async with running(app):
        for count, queue in enumerate(["first", "second"], 1):
            owner = App(store)
            owner.task(_report, name="invoice", queue=queue, priority=count)

            async def is_declared(count=count):
                ref = await app.send("invoice", {"customer": 0}, delay=HOUR)
                details = await Fleet(store).task_job(ref.id)
                await ref.cancel()
                return details.job.priority == count

            async with running(owner, schedules=False):
                await until(is_declared)
            await clock.advance(MINUTE)
            await next_run_is(app, (count + 1) * MINUTE)
            jobs = await store.queue(f"invoice@{queue}").jobs()
            assert [job.priority for job in jobs] == [count]


async def test_broken_schedules_are_logged_and_stay_overdue(app, report, store, caplog):
    """55 saved schedules use a named queue that the worker does not know. Each is logged and stays
    overdue, while a valid schedule runs. A worker that knows the queue then runs all 55.
    """
    restored = App(store, queues=["gone"])
    former = restored.task(_report, name="report").using(queue="gone")
    names = sorted(f"broken{number}" for number in range(55))
    for name in names:
        await former.bind(0).schedule(name, every=30)
    await report.bind(1).schedule("fine", every=MINUTE)
    assert await results(app, 2 * MINUTE) == [(1, 60), (1, 120)]
    assert [name for name in names if repr(name) not in caplog.text] == []
    overdue = await app.schedules(prefix="broken")
    assert [each.next_run_at for each in overdue] == [START + 30] * 55
    assert await results(restored, 0) == [(0, 120)] * 55


@pytest.mark.slow
async def test_many_schedules_are_listed_in_name_order(app, report):
    """510 task schedules are saved in reverse order of their names. `App.schedules` returns all of
    them sorted by name. With `after` and `limit`, it returns them in that order, 200 at a time.
    """
    names = sorted(f"n{number}" for number in range(510))
    for name in ("m", *reversed(names), "o"):
        await report.bind(1).schedule(name, every=MINUTE)
    assert [each.name for each in await app.schedules(prefix="n")] == names
    for start in (0, 200, 400):
        page = await app.schedules(prefix="n", after=names[start], limit=200)
        assert [each.name for each in page] == names[start + 1 : start + 201]


@pytest.mark.parametrize("url", ENGINES, indirect=True)
def test_sync_methods_commit_with_the_transaction(url, clock):
    """In one transaction, `schedule_sync` saves a new task schedule and `unschedule_sync` deletes
    an old one. If the transaction rolls back, only the old schedule exists. If it commits, only the
    new one does.
    """
    with SyncStore(open_store(url, clock=clock)) as store:
        app = App(store)
        call = app.task(_report, name="report").bind(1)
        for name in ("a", "old"):
            call.schedule_sync(name, every=MINUTE)
        for commits, expected in ((False, "old"), (True, "new")):
            with contextlib.suppress(ZeroDivisionError), store.transaction() as tx:
                call.schedule_sync("new", every=MINUTE, tx=tx)
                assert app.unschedule_sync("old", tx=tx)
                if not commits:
                    raise ZeroDivisionError
            assert [each.name for each in app.schedules_sync(after="a")] == [expected]
