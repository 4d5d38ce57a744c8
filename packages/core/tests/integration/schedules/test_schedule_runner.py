"""How a worker's `ScheduleRunner` enqueues due runs: batches, leases, hooks and idle cost."""

import itertools

import pytest
from schedule_rig import START, Process, both_kinds
from task_rig import url_for

from alkstore_core import App, EnqueueOpts, ManualClock, current_job
from alkstore_core._execution.scheduling import firing
from alkstore_core._execution.scheduling.firing import ScheduleRunner
from alkstore_core._state import timetable
from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_mem.testing import drain

MINUTE, HOUR, DAY = 60, 3600, 86_400


@pytest.fixture
def url(request):
    """The memory engine, unless a test asks for others."""
    return url_for(getattr(request, "param", "mem"), request)


@pytest.fixture
def clock():
    """The store's clock."""
    return ManualClock(START)


@both_kinds
@pytest.mark.parametrize(
    "other", [{"cron": "0 0 * * *"}, {"cron": "0 0 ? * *", "timezone": "etc/utc"}, {"every": "1d"}]
)
async def test_equivalent_schedule_keeps_missed_runs(store, clock, kind, other):
    """A schedule with `cron="@daily"` and `catch_up=2` misses two runs. It is then declared again
    with the same times written differently, such as "0 0 * * *". That does not count as a change of
    schedule, so both missed runs are still enqueued.
    """
    await Process.start(store, kind, cron="@daily", catch_up=2)
    await clock.advance(2 * DAY + 5)
    process = await Process.start(store, kind, **other, catch_up=2, overlap=True)
    assert await process.runs_at(3 * DAY) == [DAY, 2 * DAY, 3 * DAY]


@both_kinds
async def test_a_long_catch_up_takes_several_transactions(store, monkeypatch, kind):
    """A schedule with `catch_up=10` has missed many runs, and a worker enqueues at most three runs
    in one transaction. The worker still enqueues each of the latest ten runs exactly once.
    """
    monkeypatch.setattr(timetable, "RUNS_AT_ONCE", 3)
    process = await Process.start(store, kind, every=7, catch_up=10)
    runs = await process.runs_at(HOUR)
    assert runs == [time for time in range(HOUR - 69, HOUR + 1) if (START + time) % 7 == 0]


async def test_idle_check_reads_few_records_despite_many_schedules(store, clock, monkeypatch):
    """A store has 60 schedules. Forty are not due, and twenty cannot fire because their named queue
    is unknown. A worker's regular check for due schedules reads at most four records, instead of
    one for each schedule.
    """
    app, former = App(store), App(store, queues=["gone"]).task(lambda: None, name="t")
    task = app.task(lambda: None, name="t")
    for number in range(20):
        app.task(lambda: None, name=f"p{number}", cron="@yearly")
        await former.using(queue="gone").bind().schedule(f"broken{number}", every=MINUTE)
        await task.bind().schedule(f"fine{number}", cron="@yearly")
    process = Process(store, app)
    await process.runs_at(MINUTE)
    session, read = Records(store).reader(), []
    for method in ("get_records", "get_previews", "scan_records", "scan_previews"):

        async def spy(*args, original=getattr(session, method)):  # noqa: B008
            found = await original(*args)
            read.extend(getattr(each, "record", each).key.split("/")[0] for each in found)
            return found

        monkeypatch.setattr(session, method, spy)
    await task.bind().schedule("new", cron="@yearly")
    for minute in range(2, 12):
        read.clear()
        await process.runs_at(minute * MINUTE)
        assert read.count("due") == 1
        assert len(read) <= 4


async def test_schedule_that_one_worker_cannot_fire_is_fired_by_another(store, clock):
    """A saved schedule uses a named queue that worker A does not know and worker B does. Whenever
    the schedule is due, A tries to fire it first, and fails. B still enqueues every run.
    """
    able, unable = App(store, queues=["new"]), App(store)
    unable.task(lambda: None, name="t")
    await (
        able.task(lambda: None, name="t")
        .using(queue="new")
        .bind()
        .schedule("t", every=MINUTE, overlap=True)
    )
    processes = [Process(store, unable), Process(store, able)]
    for _ in range(3):
        for process in processes:
            await process.check()
        await clock.advance(MINUTE)
    assert len(await store.queue("t@new").jobs()) == 2


async def test_running_worker_restores_a_forgotten_periodic_task(store):
    """A running worker declares a periodic task. `Fleet.periodic` stops listing the task, because
    `Fleet.forget_periodic` is called or because another worker declares it without a schedule. When
    the first worker next checks for due runs, the task is listed again.
    """
    process, fleet = await Process.start(store, "periodic", cron="@yearly"), Fleet(store)
    for change in (fleet.forget_periodic("t"), Process.start(store, "periodic")):
        await change
        assert await fleet.periodic() == []
        await process.check()
        assert [each.spec for each in await fleet.periodic()] == ["@yearly (UTC)"]


async def test_on_enqueue_is_called_once_for_each_job_of_a_periodic_task(store):
    """A periodic task gets three jobs: one from its schedule, one from `Fleet.run_periodic` and one
    from the plain queue API. An `on_enqueue` hook that sets headers is called exactly once for each
    job. It does not overwrite a header that the caller supplied.
    """
    numbers = itertools.count(1)
    app = App(
        store, on_enqueue=[lambda _, headers: headers.update(n=str(next(numbers)), who="app")]
    )

    @app.task(name="t", every=HOUR, overlap=False)
    async def task() -> str:
        return "{n} {who}".format(**current_job().headers)

    handled = await drain(app, advance=HOUR)
    await Fleet(store).run_periodic("t")
    handled += await drain(app)
    await store.queue("t").enqueue({}, EnqueueOpts(headers={"who": "operator"}))
    handled += await drain(app)
    assert [each.result for each in handled] == ["1 app", "2 app", "3 operator"]


async def test_workers_with_different_periodic_tasks_take_the_same_lock(store, monkeypatch):
    """A worker takes a lock while it enqueues the due runs of periodic tasks. Two workers that
    declare different sets of periodic tasks use the same name for that lock.
    """
    leases, leased = [], firing.leased
    monkeypatch.setattr(firing, "leased", lambda r, name: leases.append(name) or leased(r, name))
    for names in (["tick"], ["tick", "bill"]):
        app = App(store)
        for name in names:
            app.task(lambda: None, name=name, every=MINUTE)
        tasks = app.runners(store)[0].tasks().values()
        await ScheduleRunner(Records(store), periodic=tasks).fire_due(await store.now())
    assert leases == [leases[0]] * 2
