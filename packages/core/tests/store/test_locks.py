"""Locks taken with `Store.try_lock`: exclusion, fencing tokens and release."""

import asyncio

import pytest
from dict_engine import until

from alkstore_core import (
    DatabaseError,
)


async def test_lock_excludes_others(store):
    """While one caller holds a lock, `try_lock` returns `None` to another. After the release, the
    second caller gets the lock, with a fencing token one higher than the first's.
    """
    lock = await store.try_lock("l", "a", 10)
    assert ("l", "a", 1) == (lock.name, lock.owner, lock.token)
    assert None is await store.try_lock("l", "b", 10)

    assert True is await lock.release()

    assert False is await lock.release()
    other = await store.try_lock("l", "b", 10)
    assert 2 == other.token


async def test_locking_again_does_not_extend_the_lease(clock, store):
    """A caller takes a lock for 10 seconds, and calls `try_lock` again under the same owner name
    after 8 seconds. The second call returns the same fencing token, but does not extend the lease.
    Three seconds later, another caller can take the lock.
    """
    first = await store.try_lock("l", "a", 10)
    await clock.advance(8)

    second = await store.try_lock("l", "a", 10)

    assert first.token == second.token
    await clock.advance(3)
    assert await store.try_lock("l", "b", 10)


async def test_an_expired_lock_handle_cannot_renew_or_release(clock, store):
    """A caller's lock expires, and the caller takes it again with `try_lock`, which returns a new
    lock object. `renew` and `release` on the old object return `False`. The new object can still be
    renewed.
    """
    stale = await store.try_lock("l", "a", 10)
    await clock.advance(10)
    assert await stale.renew(10)
    await clock.advance(11)
    fresh = await store.try_lock("l", "a", 10)

    assert [False, False] == [await stale.renew(10), await stale.release()]
    assert True is await fresh.renew(10)


async def test_leaving_a_lock_block_releases_the_lock(store):
    """An `async with` block on a lock releases it at the end, whether or not the block raises."""
    async with await store.try_lock("l", "a", 10):
        assert None is await store.try_lock("l", "b", 10)
    with pytest.raises(ValueError, match="mine"):
        async with await store.try_lock("l", "b", 10):
            raise ValueError("mine")

    assert [] == await store.locks()


async def test_failed_release_does_not_hide_the_error(engine, store):
    """Releasing a lock fails at the end of its `async with` block. If the block raised an
    exception, the caller gets that exception. Otherwise the caller gets the release's
    `DatabaseError`.
    """
    engine.faults["release_lock"] += [DatabaseError("connection lost")] * 2
    with pytest.raises(ValueError, match="mine"):
        async with await store.try_lock("l", "a", 10):
            raise ValueError("mine")
    with pytest.raises(DatabaseError):
        async with await store.try_lock("l", "a", 10):
            pass


async def test_a_lock_is_released_even_if_its_task_is_cancelled(engine, store):
    """An asyncio task is cancelled just as it releases a lock at the end of an `async with` block.
    The release still completes, and the task ends as cancelled.
    """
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
