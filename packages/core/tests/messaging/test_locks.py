"""Locks taken with `Store.try_lock`: exclusion, fencing tokens and release."""

import asyncio

import pytest
from dict_engine import until

from alkstore_core import (
    DatabaseError,
)


async def test_lock_excludes_others(store):
    """While a lease is live nobody else gets the lock; afterwards the token is higher."""
    lock = await store.try_lock("l", "a", 10)
    assert ("l", "a", 1) == (lock.name, lock.owner, lock.token)
    assert None is await store.try_lock("l", "b", 10)

    assert True is await lock.release()

    assert False is await lock.release()
    other = await store.try_lock("l", "b", 10)
    assert 2 == other.token


async def test_owner_gets_its_lease_unrefreshed(clock, store):
    """The owner's second `try_lock` is a handle on the same lease, which ends when it would."""
    first = await store.try_lock("l", "a", 10)
    await clock.advance(8)

    second = await store.try_lock("l", "a", 10)

    assert first.token == second.token
    await clock.advance(3)
    assert await store.try_lock("l", "b", 10)


async def test_handle_is_fenced_by_its_token(clock, store):
    """After its lease lapsed a handle does nothing, also when its owner locked again."""
    stale = await store.try_lock("l", "a", 10)
    await clock.advance(10)
    assert await stale.renew(10)
    await clock.advance(11)
    fresh = await store.try_lock("l", "a", 10)

    assert [False, False] == [await stale.renew(10), await stale.release()]
    assert True is await fresh.renew(10)


async def test_lock_block_releases(store):
    """Leaving the block frees the lock, whatever happened in it."""
    async with await store.try_lock("l", "a", 10):
        assert None is await store.try_lock("l", "b", 10)
    with pytest.raises(ValueError, match="mine"):
        async with await store.try_lock("l", "b", 10):
            raise ValueError("mine")

    assert [] == await store.locks()


async def test_failed_release_does_not_hide_the_error(engine, store):
    """The block's own error leaves it, not the release's."""
    engine.faults["release_lock"] += [DatabaseError("connection lost")] * 2
    with pytest.raises(ValueError, match="mine"):
        async with await store.try_lock("l", "a", 10):
            raise ValueError("mine")
    with pytest.raises(DatabaseError):
        async with await store.try_lock("l", "a", 10):
            pass


async def test_cancelled_block_releases_first(engine, store):
    """A block that is cancelled while it releases still frees the lock."""
    gate = engine.hold("before", "release_lock")

    async def work():
        async with await store.try_lock("l", "a", 10):
            pass

    task = asyncio.create_task(work())
    await gate.reached.wait()
    task.cancel()
    gate.open()
    await asyncio.gather(task, return_exceptions=True)

    await until(lambda: not engine.data.leases)
    assert task.cancelled()
