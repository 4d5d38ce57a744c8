"""A lock's block keeps its lease, and raises `LeadershipLost` if it loses it all the same."""

import asyncio
import contextlib

import pytest
from dict_engine import until

from alkstore_core import DatabaseError, LeadershipLost
from alkstore_core._store.runtime.lock_keeper import LockKeeper

OUTAGE = [DatabaseError("connection lost")]


async def expires(store):
    """Return the end of the only lease."""
    (lease,) = await store.locks()
    return lease.expires_at


async def hang():
    """Wait to be cancelled, and fail if that does not happen."""
    await asyncio.wait([asyncio.get_running_loop().create_future()], timeout=10)
    pytest.fail("the block was not cancelled")


async def test_a_block_renews_its_lease_until_it_ends(engine, store, clock):
    """It renews on entry and after each third of the lease, and tries again after an error."""
    lock = await store.try_lock("l", "a", 30)
    await clock.advance(29)
    async with lock:
        assert await expires(store) == clock.now() + 30
        for _ in range(5):
            await clock.advance(10)
            await until(lambda: engine.data.leases["l"].expires_at == clock.now() + 30)
        engine.faults["renew"] += OUTAGE
        await clock.advance(10)
        await until(lambda: not engine.faults["renew"])
        await clock.advance(1)
        await until(lambda: engine.data.leases["l"].expires_at == clock.now() + 30)
    assert not await store.locks()
    await until(lambda: len(asyncio.all_tasks()) == 1)


async def test_a_blocks_lease_is_never_too_short_to_renew(store, clock):
    """A short `ttl` is raised, and `renew` inside the block can only lengthen the lease."""
    async with await store.try_lock("l", "a", 1) as lock:
        assert await expires(store) == clock.now() + 5
        assert await lock.renew(60)
        assert await lock.renew(1)
        assert await expires(store) == clock.now() + 60


async def test_a_block_does_not_begin_without_its_lock(store, clock):
    """The lease has ended between `try_lock` and the block."""
    lock = await store.try_lock("l", "a", 30)
    await clock.advance(31)
    with pytest.raises(LeadershipLost, match="'l' was lost before its block"):
        async with lock:
            pytest.fail("the block has run")


async def test_a_failed_entry_releases_the_lock(engine, store):
    """No block will release it, and other owners would have to wait for the lease."""
    engine.faults["renew"] += OUTAGE
    with pytest.raises(DatabaseError):
        async with await store.try_lock("l", "a", 30):
            pytest.fail("the block has run")
    assert not await store.locks()


@pytest.mark.parametrize("swallowed", [(), (asyncio.CancelledError,)])
async def test_a_lost_block_is_cancelled(engine, store, clock, swallowed):
    """A renewal finds the lease gone. The task is not left in a cancelled state."""
    with pytest.raises(LeadershipLost, match="during its block"):  # noqa: PT012
        async with await store.try_lock("l", "a", 300):
            engine.data.leases.clear()
            with contextlib.suppress(*swallowed):
                await clock.advance(100)
                await hang()
    assert not asyncio.current_task().cancelling()


async def test_a_block_is_cancelled_if_no_renewal_succeeds_in_time(engine, store, clock):
    """In an outage, nothing reports the loss."""
    with pytest.raises(LeadershipLost):  # noqa: PT012
        async with await store.try_lock("l", "a", 5):
            engine.faults["renew"] += OUTAGE * 9
            await clock.advance(5)
            await hang()


async def test_a_loss_does_not_swallow_another_cancellation(engine, store, clock):
    """A task that is cancelled as it loses its lock ends as cancelled."""

    async def work():
        async with await store.try_lock("l", "a", 30):
            engine.data.leases.clear()
            try:
                await clock.advance(10)
                await hang()
            finally:
                asyncio.current_task().cancel()
                await hang()

    await asyncio.wait([task := asyncio.create_task(work())])
    assert task.cancelled()


async def test_a_release_inside_the_block_is_no_loss(store, clock):
    """The block goes on without its lock, and ends normally."""
    async with await store.try_lock("l", "a", 30) as lock:
        assert await lock.release()
        await clock.advance(60)
        await asyncio.sleep(0)


async def test_a_renewal_is_not_deferred_once_the_lease_may_have_ended(engine, store, clock):
    """After a stall, such a promise would hide that another owner has the lock."""
    engine.defer_renewal = lambda *_: True
    keeper = LockKeeper(store._runtime, ("l", "a", 1), 30)
    keeper.note_renewal(clock.now(), 30)
    await clock.advance(29)
    assert keeper.defer(engine)
    await clock.advance(30)
    assert not keeper.defer(engine)


def test_a_synchronous_block_raises_at_its_end(engine, blocking):
    """It cannot be interrupted. An error of its own takes precedence."""
    with pytest.raises(LeadershipLost, match="during its block"), blocking.try_lock("l", "a", 30):
        engine.data.leases.clear()
    with pytest.raises(KeyError), blocking.try_lock("l", "a", 30):  # noqa: PT012
        engine.data.leases.clear()
        raise KeyError
