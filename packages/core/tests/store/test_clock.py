"""`ManualClock` and `SystemClock`: sleeps never end early and can be cancelled."""

import asyncio
import threading
import time

import pytest

from alkstore_core import clock as clock_module
from alkstore_core.clock import ManualClock, SystemClock

FOREVER = 9_223_372_036_854_775_807


class Log:
    """Records the order in which sleeping tasks woke."""

    def __init__(self, clock):
        self.clock = clock
        self.entries = []

    async def sleep(self, t):
        """Sleep until `t`, then record `t` and the actual time."""
        await self.clock.sleep_until(t)
        self.entries.append((t, self.clock.now()))


def test_a_manual_clock_starts_at_the_given_time():
    """Until it is advanced, a `ManualClock` returns its start time."""
    assert ManualClock(start=1000).now() == 1000


async def test_advance_moves_time():
    """A `ManualClock` returns its start time plus the sum of all advances, which may be 0."""
    clock = ManualClock(start=1000)
    await clock.advance(5)
    await clock.advance(0)
    await clock.advance(10)
    assert clock.now() == 1015


async def test_time_cannot_go_back():
    """`ManualClock.advance(-1)` raises `ValueError` and leaves the clock's time unchanged."""
    clock = ManualClock(start=1000)
    with pytest.raises(ValueError, match=r"cannot move the clock backwards: advance\(-1\)"):
        await clock.advance(-1)
    assert clock.now() == 1000


async def test_manual_time_is_clamped_to_64_bits():
    """Advancing a `ManualClock` beyond 2**63-1 stops at that value and wakes a task that sleeps
    until then.
    """
    clock = ManualClock(start=1000)
    sleeper = asyncio.create_task(clock.sleep_until(FOREVER))
    await asyncio.sleep(0)
    await clock.advance(FOREVER)
    assert clock.now() == 9_223_372_036_854_775_807
    assert sleeper.done()


async def test_sleepers_have_run_when_advance_returns():
    """Several asyncio tasks sleep on a `ManualClock`. When `advance` returns, those whose time has
    come have resumed, earliest first, and the others are still asleep.
    """
    clock = ManualClock(start=1000)
    log = Log(clock)
    tasks = [asyncio.create_task(log.sleep(t)) for t in (1030, 1010, 1020, 1031)]
    await asyncio.sleep(0)
    await clock.advance(30)
    assert log.entries == [(1010, 1030), (1020, 1030), (1030, 1030)]
    assert [task.done() for task in tasks] == [True, True, True, False]
    await clock.advance(1)
    assert tasks[3].done()


async def test_a_sleeper_is_not_woken_early():
    """An asyncio task sleeps for 10 seconds on a `ManualClock`. It is still asleep after the clock
    has advanced 9 seconds, and wakes after one more.
    """
    clock = ManualClock(start=1000)
    task = asyncio.create_task(clock.sleep_until(1010))
    await asyncio.sleep(0)
    await clock.advance(9)
    assert not task.done()
    await clock.advance(1)
    assert task.done()


async def test_advance_resumes_a_task_that_awaits_a_sleep_indirectly():
    """An asyncio task waits for a `ManualClock` sleep through `asyncio.wait_for` or `asyncio.wait`.
    When an `advance` to the end of that sleep returns, the task has already resumed.
    """
    clock = ManualClock(start=1000)
    seen = []

    async def parent():
        await asyncio.wait_for(clock.sleep_until(1010), 60)
        seen.append("wait_for")
        children = [asyncio.ensure_future(clock.sleep_until(t)) for t in (1020, 5000)]
        await asyncio.wait(children, return_when=asyncio.FIRST_COMPLETED)
        seen.append("wait")
        children[1].cancel()

    task = asyncio.create_task(parent())
    await asyncio.sleep(0)
    await asyncio.sleep(0)
    await clock.advance(10)
    assert seen == ["wait_for"]
    await clock.advance(10)
    assert seen == ["wait_for", "wait"]
    await task


async def test_a_loop_of_sleeps_advances_step_by_step():
    """An asyncio task repeatedly sleeps for 10 seconds on a `ManualClock`. Each `advance(10)` wakes
    it exactly once.
    """
    clock = ManualClock(start=1000)
    ticks = []

    async def periodic():
        while True:
            await clock.sleep_until(clock.now() + 10)
            ticks.append(clock.now())

    task = asyncio.create_task(periodic())
    await asyncio.sleep(0)
    for _ in range(3):
        await clock.advance(10)
    assert ticks == [1010, 1020, 1030]
    task.cancel()


async def test_sleeping_until_a_past_time_yields_to_the_event_loop():
    """Given a time that has already passed, `sleep_until` on a `ManualClock` or a `SystemClock`
    lets a pending event loop callback run before it returns.
    """
    clock = ManualClock(start=1000)
    for source, past in ((clock, 1000), (clock, -FOREVER), (SystemClock(), 0)):
        turns = []
        asyncio.get_running_loop().call_soon(turns.append, 1)
        await source.sleep_until(past)
        assert turns == [1]


async def test_a_cancelled_sleep_leaves_nothing_behind():
    """An asyncio task is cancelled while it sleeps on a `ManualClock`. The clock keeps no record of
    that sleep, and a later `advance` does not hang.
    """
    clock = ManualClock(start=1000)
    task = asyncio.create_task(clock.sleep_until(1010))
    await asyncio.sleep(0)
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)
    assert len(clock._sleepers) == 0
    await clock.advance(100)


async def test_a_sleep_cancelled_while_it_is_woken_ends_cancelled():
    """An asyncio task that sleeps on a `ManualClock` is cancelled just as `advance` wakes it. The
    task ends as cancelled, and `advance` does not hang.
    """
    clock = ManualClock(start=1000)
    task = asyncio.create_task(clock.sleep_until(1010))
    await asyncio.sleep(0)
    advancing = asyncio.create_task(clock.advance(10))
    asyncio.get_running_loop().call_soon(task.cancel)
    await advancing
    assert task.cancelled()


async def test_advance_waits_for_sleepers_on_other_event_loops():
    """Asyncio tasks in three other threads sleep on one `ManualClock`. When an `advance` to their
    wake-up time returns, all three have resumed.
    """
    clock = ManualClock(start=1000)
    ready = threading.Barrier(4)
    seen = []

    async def sleep():
        await clock.sleep_until(1010)
        seen.append(clock.now())

    async def main():
        task = asyncio.create_task(sleep())
        await asyncio.sleep(0)
        await asyncio.to_thread(ready.wait)
        await task
        await asyncio.to_thread(ready.wait)

    threads = [threading.Thread(target=asyncio.run, args=[main()]) for _ in range(3)]
    for thread in threads:
        thread.start()
    await asyncio.to_thread(ready.wait)
    await clock.advance(10)
    assert seen == [1010, 1010, 1010]
    await asyncio.to_thread(ready.wait)
    for thread in threads:
        thread.join(10)


async def test_advance_ignores_a_sleeper_whose_loop_is_closed():
    """A coroutine sleeps on a `ManualClock`, and its event loop is then closed. Advancing to its
    wake-up time discards that sleep, without hanging or raising.
    """
    clock = ManualClock(start=1000)

    def elsewhere():
        loop = asyncio.new_event_loop()
        sleeping = clock.sleep_until(1010)
        loop.call_soon(sleeping.send, None)
        loop.call_soon(loop.stop)
        loop.run_forever()
        loop.close()
        return sleeping

    sleeping = await asyncio.to_thread(elsewhere)
    assert len(clock._sleepers) == 1
    await clock.advance(10)
    assert len(clock._sleepers) == 0
    sleeping.close()


async def test_advance_returns_when_a_woken_sleeper_ends_its_loop():
    """A coroutine in another thread sleeps on a `ManualClock`, and its event loop ends as soon as
    it wakes. The `advance` that wakes it returns instead of hanging.
    """
    clock = ManualClock(start=1000)
    ready = threading.Event()

    async def main():
        asyncio.get_running_loop().call_soon(ready.set)
        await clock.sleep_until(1010)

    thread = threading.Thread(target=asyncio.run, args=[main()])
    thread.start()
    await asyncio.to_thread(ready.wait)
    await asyncio.wait_for(clock.advance(10), 5)
    thread.join(10)
    assert not thread.is_alive()


async def test_advance_times_out_if_a_sleepers_loop_is_not_running(monkeypatch):
    """A coroutine sleeps on a `ManualClock`, and its event loop is then stopped but not closed.
    Advancing to its wake-up time moves the clock and raises `TimeoutError` instead of hanging.
    """
    monkeypatch.setattr(clock_module, "_SETTLE_TIMEOUT", 0.01)
    clock = ManualClock(start=1000)
    loop = asyncio.new_event_loop()
    sleeping = clock.sleep_until(1010)

    def until_asleep():
        loop.call_soon(sleeping.send, None)
        loop.call_soon(loop.stop)
        loop.run_forever()

    await asyncio.to_thread(until_asleep)
    with pytest.raises(TimeoutError, match="1 sleeping tasks did not wake"):
        await clock.advance(10)
    assert clock.now() == 1010
    loop.close()
    sleeping.close()


def test_system_time_is_truncated_to_seconds(monkeypatch):
    """`SystemClock.now` truncates the host's time to whole seconds instead of rounding it."""
    monkeypatch.setattr(time, "time", lambda: 1000.999)
    assert SystemClock().now() == 1000


class Host:
    """Fakes the wall clock and `asyncio.sleep`, and records each sleep."""

    def __init__(self, monkeypatch, wall):
        self.wall = wall
        self.slept = []
        self.jumps = {}
        monkeypatch.setattr(time, "time", lambda: self.wall)
        monkeypatch.setattr(clock_module.asyncio, "sleep", self.sleep)

    async def sleep(self, seconds):
        """Advance the wall clock by `seconds` at once, plus any jump planned for this sleep."""
        self.slept.append(seconds)
        self.wall += seconds
        self.wall += self.jumps.pop(len(self.slept), 0)


def test_system_sleep_checks_the_time_every_second(monkeypatch):
    """`SystemClock.sleep_until` is given a time 2.5 seconds ahead. It sleeps in steps of at most
    one second, which add up to exactly 2.5 seconds.
    """
    host = Host(monkeypatch, 1000.5)
    asyncio.run(SystemClock().sleep_until(1003))
    assert host.slept == [0, 1.0, 1.0, 0.5]


def test_system_sleep_survives_a_clock_set_forward(monkeypatch):
    """During a long `SystemClock.sleep_until`, the host's clock jumps forward past the time that
    the call is waiting for. The call returns within a second, instead of sleeping for the original
    duration.
    """
    host = Host(monkeypatch, 1000.0)
    host.jumps = {2: 100_000}
    asyncio.run(SystemClock().sleep_until(5000))
    assert host.slept == [0, 1.0]


def test_system_sleep_survives_a_clock_set_back(monkeypatch):
    """The host's clock is set back two seconds during `SystemClock.sleep_until`. The call sleeps
    two extra seconds, so it does not return before the clock shows the requested time.
    """
    host = Host(monkeypatch, 1000.0)
    host.jumps = {2: -2}
    asyncio.run(SystemClock().sleep_until(1002))
    assert host.slept == [0, 1.0, 1.0, 1.0, 1.0]
    assert host.wall >= 1002


@pytest.mark.parametrize("t", [FOREVER, 10**12])
async def test_a_far_future_can_be_slept_for(t):
    """`SystemClock.sleep_until` accepts times up to 2**63-1 without error, and sleeps until it is
    cancelled.
    """
    task = asyncio.create_task(SystemClock().sleep_until(t))
    for _ in range(3):
        await asyncio.sleep(0)
    assert not task.done()
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
