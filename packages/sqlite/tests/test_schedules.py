"""Schedulers on one file: leadership, takeover, wakes and damaged schedule rows."""

import asyncio
import collections
import functools

import pytest

from alkstore_core import StopToken
from alkstore_sqlite import SqliteStore

pytestmark = pytest.mark.preloaded

LEADERSHIP = "__alkstore_scheduler"


async def until(happened) -> None:
    """Poll a sync or async condition until it is true."""
    async with asyncio.timeout(30):
        while True:
            found = happened()
            if await found if asyncio.iscoroutine(found) else found:
                return
            await asyncio.sleep(0.002)


async def asleep(clock, due) -> None:
    """Wait until a task is sleeping until the time `due` of the clock."""
    await until(lambda: due in {sleeper.due for sleeper in clock._sleepers})


@pytest.fixture
async def run(store):
    """A function that starts a scheduler, which stops when the test ends."""
    stop = StopToken()
    tasks = []

    def start(on=store):
        tasks.append(asyncio.create_task(on.run_schedules(stop)))
        return tasks[-1]

    yield start
    stop.stop()
    await asyncio.gather(*tasks, return_exceptions=True)


async def leader(store) -> int | None:
    """Return the process id of the leading scheduler, if any."""
    owners = [lock.owner for lock in await store.locks() if lock.name == LEADERSHIP]
    return int(owners[0].split(":")[1]) if owners else None


async def starter(spawn, path, time):
    """Start a scheduler process, and wait until it is ready for commands."""
    child = spawn("scheduler.py", path, time)
    await child.expect("ready")
    return child


@pytest.mark.slow
async def test_two_processes_fire_each_scheduled_run_once(path, spawn, shared_clock):
    """Two processes run schedulers on one database, which has a schedule that is due every 10 s. A
    fake clock advances 390 s in uneven jumps, some long enough for the leading scheduler's lease to
    expire. Exactly 39 jobs are enqueued, one for each due time.
    """
    start = shared_clock.now()
    handled = []
    async with SqliteStore(path, clock=shared_clock) as store:
        await store.schedule("s", "@every 10s", "q", 1)
        for _ in range(2):
            child = await starter(spawn, path, shared_clock.path)
            child.tell("run")
            await child.expect("running")

        async def settled() -> bool:
            handles = await store.queue("q").claim_batch("me", 100)
            handled.extend(handles)
            await store.queue("q").ack_batch(handles, "me")
            [schedule] = await store.schedules()
            return schedule.next_fire_at > shared_clock.now()

        for seconds in (10, 10, 25, 61, 3, 130, 1, 10, 61, 61, 10, 8):
            shared_clock.advance(seconds)
            await until(settled)
        await until(settled)

        assert shared_clock.now() - start == 390
        assert len(handled) == 39
        assert await store.queue("q").jobs() == []


@pytest.mark.slow
async def test_a_killed_leader_is_replaced_after_its_lease(path, spawn, shared_clock):
    """The scheduler process that holds the leadership lease is killed. A second scheduler does
    nothing until the lease expires, and then takes over and enqueues the missed runs.
    """
    async with SqliteStore(path, clock=shared_clock) as store:
        await store.schedule("s", "@every 10s", "q", 1)
        first, second = [await starter(spawn, path, shared_clock.path) for _ in range(2)]
        first.tell("run")
        await until(functools.partial(_leads, store, first))
        first.kill()
        second.tell("run")
        await second.expect("running")

        shared_clock.advance(60)
        assert await leader(store) == first.process.pid
        assert await store.queue("q").jobs() == []
        shared_clock.advance(1)
        await until(functools.partial(_leads, store, second))
        await until(lambda: _jobs(store, 6))


async def _leads(store, child) -> bool:
    return await leader(store) == child.process.pid


async def _jobs(store, count) -> bool:
    return len(await store.queue("q").jobs()) == count


@pytest.mark.slow
async def test_a_sleeping_scheduler_wakes_for_a_schedule_that_another_process_adds(
    store, path, clock, run, spawn
):
    """A scheduler has nothing due, so it goes to sleep for 20 seconds. Another process then adds a
    schedule that is due in one second. The scheduler wakes early and enqueues that schedule's job
    on time.
    """
    other = await starter(spawn, path, 1_000_000)
    run()
    await asleep(clock, 1_000_020)
    other.tell("schedule", "s", 1, "q")
    await other.expect("scheduled")

    await asleep(clock, 1_000_001)
    await clock.advance(1)
    await until(lambda: _jobs(store, 1))


@pytest.mark.slow
async def test_a_waiting_scheduler_takes_over_as_soon_as_the_leader_stops(
    store, path, clock, run, spawn
):
    """Two processes run schedulers. One holds the lease that makes it the leader, and the other
    waits. When the leader stops cleanly, the waiting scheduler takes over without waiting for the
    lease to expire.
    """
    other = await starter(spawn, path, 1_000_000)
    other.tell("run")
    await other.expect("running")
    await until(functools.partial(_leads, store, other))
    run()
    await asleep(clock, 1_000_060)
    other.tell("stop")
    await other.expect("stopped")

    await asleep(clock, 1_000_020)
    assert await leader(store) not in {None, other.process.pid}


async def test_renewals_do_not_wake_the_leader(store, path, clock, run, monkeypatch):
    """With no schedule due, a scheduler wakes every 20 seconds to renew its leadership lease and
    read the schedules. A renewal is a database write, but the scheduler does not mistake it for a
    schedule change. It reads the schedules only once for each renewal.
    """
    calls = collections.Counter()
    session = store._runtime.engine.auto
    for name in ("acquire", "renew", "list_schedules"):
        monkeypatch.setattr(session, name, _counted(calls, name, getattr(session, name)))
    async with SqliteStore(path, clock=clock) as other, store.listen("fence") as fence:
        run()
        for due in range(1_000_020, 1_000_120, 20):
            await asleep(clock, due)
            await clock.advance(20)
        await asleep(clock, 1_000_120)
        # The watcher that has seen these has seen the renewals before them.
        for _ in range(5):
            await other.notify("fence", None)
            async with asyncio.timeout(30):
                await fence.recv()

    # One read more than there are renewals, and another after taking the leadership.
    assert calls["acquire"] == 1
    assert 5 <= calls["renew"] <= 6
    assert 6 <= calls["list_schedules"] <= 7


def _counted(calls, name, method):
    @functools.wraps(method)
    async def counting(*args, **kwargs):
        calls[name] += 1
        return await method(*args, **kwargs)

    return counting


@pytest.mark.parametrize(
    "damage",
    [
        "headers = 'no json'",
        "headers = '{\"a\": 1}'",
        "headers = '[]'",
        "next_fire_at = 'soon'",
        "spec = '* * * * *'",
        "queue = '__alkstore_outbox:o'",
        "priority = 'high'",
        "expires = 'never'",
        "max_attempts = 'many'",
    ],
)
async def test_a_damaged_schedule_does_not_stop_other_schedules(
    store, clock, run, sql, damage, caplog
):
    """There are two schedules, and the database row of one holds an invalid value. The scheduler
    logs the damaged schedule's name and keeps running. The intact schedule still enqueues its job
    and appears in `store.schedules()`.
    """
    await store.schedule("bad", "@every 10s", "bad", 1)
    await store.schedule("good", "@every 10s", "q", 1)
    sql(f"UPDATE __alkstore_schedules SET {damage} WHERE name = 'bad'")
    runner = run()
    await asleep(clock, 1_000_010)
    await clock.advance(10)

    await until(lambda: _jobs(store, 1))
    assert not runner.done()
    assert "good" in [schedule.name for schedule in await store.schedules()]
    assert "'bad'" in caplog.text


async def test_a_scheduler_cancelled_while_taking_the_lease_releases_it(store, monkeypatch):
    """A scheduler must take a lease to become the one that fires schedules. When `run_schedules` is
    cancelled just after the database has granted that lease, it releases the lease before it raises
    CancelledError.
    """
    session = store._runtime.engine.auto
    acquire = session.acquire
    taken, answer = asyncio.Event(), asyncio.Event()

    async def slowly(*args):
        token = await acquire(*args)
        taken.set()
        await answer.wait()
        return token

    monkeypatch.setattr(session, "acquire", slowly)
    runner = asyncio.create_task(store.run_schedules(StopToken()))
    async with asyncio.timeout(30):
        await taken.wait()
    assert [lock.name for lock in await store.locks()] == [LEADERSHIP]
    runner.cancel()
    await asyncio.sleep(0)
    answer.set()

    with pytest.raises(asyncio.CancelledError):
        await runner
    assert await store.locks() == []
