"""Overlap, pauses, clock corrections and idle cost, for periodic tasks and task schedules."""

import asyncio
import itertools

import pytest
from task_rig import ENGINES, counts, running, url_for
from waiting import until

from alkstore_core import (
    App,
    EnqueueOpts,
    InvalidArgument,
    ManualClock,
    copy_store,
    current_job,
    open_store,
)
from alkstore_core._state import timetable
from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_core.worker._tasks.scheduling import firing
from alkstore_core.worker._tasks.scheduling.firing import ScheduleRunner
from alkstore_mem.testing import drain

MINUTE, HOUR, DAY = 60, 3600, 86_400
START = 1_799_107_200
"""5 January 2027, 00:00 UTC."""

both_kinds = pytest.mark.parametrize("kind", ["periodic", "saved"])
real_engines = pytest.mark.parametrize("url", ENGINES[1:3], indirect=True)


@pytest.fixture
def url(request):
    """The memory engine, unless a test asks for others."""
    return url_for(getattr(request, "param", "mem"), request)


@pytest.fixture
def clock():
    """The store's clock."""
    return ManualClock(START)


class Process:
    """The scheduling of one worker process. It runs no jobs."""

    def __init__(self, store, app):
        self.store, tasks = store, app._tasks.values()
        self._runner = ScheduleRunner(Records(store), tasks, periodic=tasks)

    @classmethod
    async def start(cls, store, kind, **times):
        """Deploy a schedule named `t`."""
        app = App(store)
        task = app.task(lambda: None, name="t", **(times if kind == "periodic" else {}))
        if kind == "saved":
            await task.bind().schedule("t", **times)
        await (process := cls(store, app)).check()
        return process

    async def check(self):
        """Enqueue what is due."""
        now = await self.store.now()
        while await self._runner.fire_due(now) == now:
            pass

    async def runs_at(self, seconds):
        """Set the clock, finish all jobs and return their times, in seconds after the start."""
        self.store._runtime.engine.clock._now = START + seconds
        await self.check()
        claimed = await self.store.queue("t").claim_batch("test", 100)
        for handle in claimed:
            await handle.ack()
        return [int(each.job.headers["alkstore-scheduled-at"]) - START for each in claimed]


@both_kinds
@real_engines
async def test_no_overlap(store, clock, kind):
    """Runs are skipped while one is pending or running, and only the latest missed one follows."""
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


async def test_overlap_is_per_schedule(store, clock):
    """A pending run makes only its own schedule skip, and not the task's other schedules."""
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
async def test_a_pause_is_downtime(store, kind):
    """It outlasts a deploy, and `catch_up` runs follow it in a worker that kept running."""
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
async def test_paused_while_a_worker_prepares(store, kind):
    """Nothing is enqueued once `pause_schedule` has returned."""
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


async def test_pausing_one_of_two_with_one_name(store):
    """`kind` chooses between them, and deleting a task schedule ends its pause."""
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


@both_kinds
@pytest.mark.parametrize(
    "other", [{"cron": "0 0 * * *"}, {"cron": "0 0 ? * *", "timezone": "etc/utc"}, {"every": "1d"}]
)
async def test_respelling_keeps_due_runs(store, clock, kind, other):
    """Another way to write the same times is not a new schedule."""
    await Process.start(store, kind, cron="@daily", catch_up=2)
    await clock.advance(2 * DAY + 5)
    process = await Process.start(store, kind, **other, catch_up=2)
    assert await process.runs_at(3 * DAY) == [DAY, 2 * DAY, 3 * DAY]


@both_kinds
async def test_a_long_catch_up_takes_several_transactions(store, monkeypatch, kind):
    """Every missed run is still enqueued once."""
    monkeypatch.setattr(timetable, "RUNS_AT_ONCE", 3)
    process = await Process.start(store, kind, every=7, catch_up=10)
    runs = await process.runs_at(HOUR)
    assert runs == [time for time in range(HOUR - 69, HOUR + 1) if (START + time) % 7 == 0]


@both_kinds
@pytest.mark.parametrize("restart", [False, True])
@pytest.mark.parametrize(
    ("times", "ahead", "expected"),
    [
        ({"every": MINUTE}, DAY, [MINUTE, 15 * MINUTE, 16 * MINUTE, 2 * HOUR]),
        ({"every": MINUTE}, 15 * MINUTE, [16 * MINUTE, 2 * HOUR]),
        ({"cron": "0 2 * * *"}, 2 * HOUR, []),
        ({"cron": "0 2 * * *"}, 300 * DAY, [2 * HOUR]),
    ],
    ids=["large", "small", "one run ahead", "months"],
)
async def test_clock_set_back(store, kind, restart, times, ahead, expected):
    """A schedule resumes after a large correction, and repeats nothing after a small one."""
    process = await Process.start(store, kind, **times)
    assert len(await process.runs_at(ahead)) == 1
    if restart:
        app = App(store)
        app.task(lambda: None, name="t", **(times if kind == "periodic" else {}))
        process = Process(store, app)
    moments = (0, MINUTE, 15 * MINUTE, 16 * MINUTE, 2 * HOUR)
    assert [run for moment in moments for run in await process.runs_at(moment)] == expected


@real_engines
async def test_saved_while_the_clock_was_ahead(store, clock):
    """A worker that never saw the wrong time corrects the schedule."""
    clock._now += DAY
    await App(store).task(lambda: None, name="t").bind().schedule("t", every=HOUR)
    process = Process(store, App(store))
    assert [await process.runs_at(moment) for moment in (0, HOUR)] == [[], [HOUR]]


async def test_lease_of_a_worker_killed_while_the_clock_was_ahead(store, clock):
    """Schedules do not wait until the corrected clock reaches the end of that lease."""
    process = await Process.start(store, "saved", every=MINUTE)
    await store._runtime.session().acquire(firing._LEASE, "killed", DAY)
    for _ in range(2):
        await clock.advance(MINUTE)
        await process._runner.fire_due(clock.now())
    assert await store.locks() == []
    assert await process.runs_at(2 * MINUTE) == [2 * MINUTE]


async def test_wait_in_a_copy_after_a_correction(store, clock):
    """A signal ends a wait that began just as the clock was set back."""
    app = App(store)

    @app.task(keep_result=HOUR)
    async def order() -> bool:
        await current_job().step("correct", setattr, clock, "_now", START - 7)
        return await current_job().wait_for("approval", bool)

    ref = await order.enqueue()
    await drain(app)
    async with open_store("mem:", clock=clock) as target:
        await copy_store(store, target)
        with app.use_store(target):
            await ref.signal("approval", True)
            await drain(app)
            assert (await ref.status()).state == "succeeded"


@both_kinds
async def test_a_frozen_worker_does_not_rewind(store, kind):
    """The time that it read before the freeze is not mistaken for a correction."""
    frozen, other = [await Process.start(store, kind, every=MINUTE) for _ in range(2)]
    assert await other.runs_at(DAY) == [DAY]
    await frozen._runner.fire_due(START + MINUTE)
    assert await frozen.runs_at(DAY) == []


@pytest.mark.parametrize("is_group", [False, True])
async def test_rate_limits_resume_after_a_correction(store, clock, is_group):
    """A start that was counted a day ahead delays the next job by one period."""
    app, starts = App(store, grace=0), []

    @app.task(name="t", **({} if is_group else {"rate_limit": "1/10s"}))
    async def task() -> None:
        starts.append(clock.now() - START)

    call = task.using(**({"group": "g", "group_rate_limit": "1/10s"} if is_group else {})).bind()

    async def has_started_twice():
        await clock.advance(1)
        return len(starts) == 2

    clock._now += DAY
    async with running(app):
        await call.enqueue()
        await until(lambda: starts)
        await counts(store.queue("t"), processing=0)
    clock._now = START
    async with running(app):
        await call.enqueue()
        await until(has_started_twice)
    assert 10 <= starts[1] < HOUR


async def test_a_sleep_ends_although_the_clock_was_set_back(store, clock):
    """Background work waits for a duration, not for a time on an injected clock."""
    sleep = asyncio.create_task(store.sleep_until(store.mark() + 5))
    await asyncio.sleep(0)
    clock._now -= DAY
    store.mark()
    await clock.advance(5)
    await sleep


async def test_idle_cost_does_not_depend_on_schedules(store, clock, monkeypatch):
    """Neither a check nor a save makes a worker read periodic tasks or broken schedules."""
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


async def test_a_running_worker_takes_over_a_broken_schedule(store, clock):
    """During a deploy, the worker that lacks the queue does not hide it from one that has it."""
    able, unable = App(store, queues=["new"]), App(store)
    unable.task(lambda: None, name="t")
    await able.task(lambda: None, name="t").using(queue="new").bind().schedule("t", every=MINUTE)
    processes = [Process(store, unable), Process(store, able)]
    for _ in range(3):
        for process in processes:
            await process.check()
        await clock.advance(MINUTE)
    assert len(await store.queue("t@new").jobs()) == 2


async def test_a_running_worker_lists_its_task_again(store):
    """Neither an operator nor a stopped worker with other code leaves the list wrong."""
    process, fleet = await Process.start(store, "periodic", cron="@yearly"), Fleet(store)
    for change in (fleet.forget_periodic("t"), Process.start(store, "periodic")):
        await change
        assert await fleet.periodic() == []
        await process.check()
        assert [each.spec for each in await fleet.periodic()] == ["@yearly (UTC)"]


async def test_every_job_passes_the_hooks_once(store):
    """So do an extra run and a job that was enqueued without an App, which keeps its headers."""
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


async def test_workers_of_different_tasks_share_a_lease(store, monkeypatch):
    """Taking over the lease is what ends the transaction of a worker that froze while firing."""
    leases, leased = [], firing.leased
    monkeypatch.setattr(firing, "leased", lambda r, name: leases.append(name) or leased(r, name))
    for names in (["tick"], ["tick", "bill"]):
        app = App(store)
        for name in names:
            app.task(lambda: None, name=name, every=MINUTE)
        tasks = app.runners(store)[0].tasks().values()
        await ScheduleRunner(Records(store), periodic=tasks).fire_due(await store.now())
    assert leases == [leases[0]] * 2
