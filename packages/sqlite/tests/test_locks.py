"""Named locks: expired handles, and releasing a lock during a transaction."""

import asyncio

import pytest

from alkstore_core import DatabaseError
from alkstore_sqlite import SqliteOpts, SqliteStore


@pytest.fixture
async def patient(path):
    """A store whose calls wait for their turn for longer than any test."""
    async with SqliteStore(path, opts=SqliteOpts(busy_timeout=1000)) as store:
        yield store


async def leave(lock, error=None) -> None:
    """Enter the lock's block and leave it, with or without an error."""
    async with lock:
        if error is not None:
            raise error


async def test_a_lock_left_in_ones_own_transaction_is_refused_at_once(patient):
    """Leaving `async with lock` while the task's own transaction is open does not wait."""
    lock = await patient.try_lock("l", "me", 60)
    async with asyncio.timeout(10), patient.begin_tx():
        with pytest.raises(DatabaseError, match="end the transaction before leaving"):
            await leave(lock)
    assert await lock.release()


async def test_an_error_leaves_a_lock_in_ones_own_transaction_at_once(patient):
    """An error out of the lock's block goes on at once; the lease stays until it lapses."""
    lock = await patient.try_lock("l", "me", 60)
    async with asyncio.timeout(10), patient.begin_tx():
        with pytest.raises(KeyError):
            await leave(lock, KeyError())
    assert ["l"] == [lease.name for lease in await patient.locks()]


async def test_a_stale_lock_does_nothing(store, clock):
    """A lapsed lease of the same owner cannot renew or release the newer one."""
    stale = await store.try_lock("x", "me", 60)
    await clock.advance(61)
    fresh = await store.try_lock("x", "me", 60)

    assert fresh.token > stale.token
    assert await stale.renew(60) is False
    assert await stale.release() is False
    assert await store.try_lock("x", "other", 60) is None
    assert await fresh.release()
