"""`overlap=False` and `Fleet.pause_schedule`, for periodic tasks and task schedules."""

import pytest
from schedule_rig import START, Process, both_kinds, real_engines
from task_rig import url_for

from alkstore_core import App, InvalidArgument, ManualClock
from alkstore_core.fleet import Fleet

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
@real_engines
async def test_overlap_false_skips_runs_while_one_is_unfinished(store, clock, kind):
    """A schedule has `overlap=False`. While one of its jobs is pending or running, it enqueues no
    other. After missing several runs, it enqueues only the latest, even though `catch_up` allows
    five.
    """
    process = await Process.start(store, kind, every="1m", catch_up=5, overlap=False)
    fleet, queue = Fleet(store), store.queue("t")
    run_now = fleet.run_periodic if kind == "periodic" else fleet.run_task_schedule
    assert await process.runs_at(10 * MINUTE) == [10 * MINUTE]
    extra = await run_now("t")
    await clock.advance(MINUTE)
    await process.check()
    (claimed,) = await queue.claim_batch("test", 9)
    await clock.advance(MINUTE)
    await process.check()
    assert await run_now("t") == extra == claimed.job.id
    assert all(s.last_run_at == START + 10 * MINUTE for s in await fleet.task_schedules())
    await claimed.ack()
    assert await process.runs_at(13 * MINUTE) == [13 * MINUTE]


async def test_overlap_false_applies_to_each_schedule_separately(store, clock):
    """One task has three schedules, each due every minute and with `overlap=False`. In the first
    minute, all three enqueue a job, because a job of one schedule does not block another schedule.
    In the second minute, those jobs are still pending, so each schedule skips its run.
    """
    app = App(store)

    @app.task(name="t", every=MINUTE, overlap=False)
    async def task() -> None: ...

    for name in ("a", "b"):
        await task.bind().schedule(name, every=MINUTE, overlap=False)
    await (process := Process(store, app)).check()
    await clock.advance(MINUTE)
    await process.check()
    assert await process.runs_at(2 * MINUTE) == [MINUTE] * 3


@both_kinds
@real_engines
async def test_paused_schedule_stays_paused_and_catches_up_on_resume(store, kind):
    """A paused schedule enqueues nothing, and stays paused when a deploy declares it again with
    `catch_up=3`. After `resume_schedule`, it enqueues the latest three runs that it missed.
    """
    fleet = Fleet(store)
    assert await fleet.pause_schedule("t") is None
    first = await Process.start(store, kind, every=MINUTE, catch_up=2)
    assert [await fleet.pause_schedule("t") for _ in range(2)] == [True, False]
    assert await first.runs_at(5 * MINUTE) == []
    second = await Process.start(store, kind, every=MINUTE, catch_up=3)
    assert await second.runs_at(400 * DAY) == []
    assert [s.paused for s in [*await fleet.periodic(), *await fleet.task_schedules()]] == [True]
    assert [await fleet.resume_schedule("t") for _ in range(2)] == [True, False]
    assert await second.runs_at(400 * DAY) == [400 * DAY - ago * MINUTE for ago in (2, 1, 0)]


@both_kinds
async def test_schedule_paused_while_being_fired_enqueues_nothing(store, kind):
    """A worker finds that a schedule is due. Just before the worker begins the transaction that
    would enqueue the run, the schedule is paused. No job is enqueued.
    """
    process = await Process.start(store, kind, every=MINUTE)
    transaction = process._runner._transaction

    class Late:
        def __init__(self, lease):
            self.inner = transaction(lease)

        async def __aenter__(self):
            await Fleet(store).pause_schedule("t")
            return await self.inner.__aenter__()

        async def __aexit__(self, *error):
            return await self.inner.__aexit__(*error)

    process._runner._transaction = Late
    assert await process.runs_at(MINUTE) == []


async def test_kind_selects_which_schedule_of_a_name_is_paused(store):
    """A periodic task and a task schedule have the same name.
    `pause_schedule(kind="task_schedule")` pauses only the task schedule. If that schedule is
    deleted and saved again, it is no longer paused.
    """
    fleet = Fleet(store)
    for kind in ("periodic", "saved"):
        process = await Process.start(store, kind, every=MINUTE)
    await Process.start(store, "periodic", every=MINUTE)
    assert await fleet.pause_schedule("t", kind="task_schedule")
    assert [s.paused for s in await fleet.periodic()] == [False]
    with pytest.raises(InvalidArgument, match="kind must be"):
        await fleet.pause_schedule("t", kind="queue")
    await fleet.delete_task_schedule("t")
    await Process.start(store, "saved", every=MINUTE)
    assert await process.runs_at(MINUTE) == [MINUTE]
