"""Schedules and waits continue after a clock that ran ahead is set back."""

import asyncio

import pytest
from schedule_rig import START, Process, both_kinds, real_engines
from task_rig import url_for

from alkstore_core import App, ManualClock, copy_store, current_job, open_store
from alkstore_core._execution.scheduling import firing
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
async def test_schedule_continues_after_the_clock_is_set_back(
    store, kind, restart, times, ahead, expected
):
    """A schedule that is due every minute fires while the clock is a day ahead, and the clock is
    then corrected. Runs resume from the corrected time. If the clock was only 15 minutes ahead, the
    schedule instead waits out those minutes, so that no run is repeated.
    """
    process = await Process.start(store, kind, **times)
    assert len(await process.runs_at(ahead)) == 1
    if restart:
        app = App(store)
        app.task(lambda: None, name="t", **(times if kind == "periodic" else {}))
        process = Process(store, app)
    moments = (0, MINUTE, 15 * MINUTE, 16 * MINUTE, 2 * HOUR)
    assert [run for moment in moments for run in await process.runs_at(moment)] == expected


@real_engines
async def test_schedule_saved_while_the_clock_was_ahead_runs_on_time(store, clock):
    """An hourly schedule is saved while the clock is a day ahead. The clock is corrected, and then
    a worker starts. The worker fires the schedule one hour later, instead of a day later.
    """
    clock._now += DAY
    await App(store).task(lambda: None, name="t").bind().schedule("t", every=HOUR)
    process = Process(store, App(store))
    assert [await process.runs_at(moment) for moment in (0, HOUR)] == [[], [HOUR]]


async def test_lease_from_a_clock_that_ran_ahead_does_not_block_schedules(store, clock):
    """A worker took the lock for firing schedules while its clock was a day ahead, and was then
    killed. The lock would therefore last another day. Another worker removes the lock, and fires a
    due schedule within two minutes.
    """
    process = await Process.start(store, "saved", every=MINUTE)
    await store._runtime.session().acquire(firing._LEASE, "killed", DAY)
    for _ in range(2):
        await clock.advance(MINUTE)
        await process._runner.fire_due(clock.now())
    assert await store.locks() == []
    assert await process.runs_at(2 * MINUTE) == [2 * MINUTE]


@both_kinds
async def test_a_frozen_worker_does_not_rewind(store, kind):
    """A worker reads the time, freezes for a day while another worker fires the schedule, and then
    continues with the old time. It does not conclude that the clock was set back, so no run is
    repeated.
    """
    frozen, other = [await Process.start(store, kind, every=MINUTE) for _ in range(2)]
    assert await other.runs_at(DAY) == [DAY]
    await frozen._runner.fire_due(START + MINUTE)
    assert await frozen.runs_at(DAY) == []


async def test_workflow_in_a_copied_store_gets_its_signal_after_a_clock_correction(store, clock):
    """While a workflow runs, the clock is set back by seven seconds, and the workflow then waits
    for a signal. The store is copied with `copy_store`, and the signal is sent in the copy. The
    workflow resumes there and succeeds.
    """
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


@pytest.mark.slow
async def test_a_sleep_ends_although_the_clock_was_set_back(store, clock):
    """`store.sleep_until` is waiting for a moment five seconds away when the store's clock is set
    back by a day. The call still returns after five seconds.
    """
    sleep = asyncio.create_task(store.sleep_until(store.mark() + 5))
    await asyncio.sleep(0)
    clock._now -= DAY
    store.mark()
    await clock.advance(5)
    await sleep
