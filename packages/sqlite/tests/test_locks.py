"""Named locks: expired handles, and releasing a lock during a transaction."""

import asyncio

import pytest

from alkstore_core import DatabaseError
from alkstore_sqlite import SqliteOpts, SqliteStore


@pytest.fixture
async def patient(path):
    """A store whose `busy_timeout` is longer than any test."""
    async with SqliteStore(path, opts=SqliteOpts(busy_timeout=1000)) as store:
        yield store


async def leave(lock, error=None) -> None:
    """Enter the lock's block and leave it, with or without an error."""
    async with lock:
        if error is not None:
            raise error


async def test_leaving_a_lock_block_inside_a_transaction_raises(patient):
    """Leaving `async with lock` while the task has an open transaction raises at once instead of
    waiting for the write lock, and the lock stays held.
    """
    lock = await patient.try_lock("l", "me", 60)
    async with asyncio.timeout(10), patient.begin_tx():
        with pytest.raises(DatabaseError, match="end the transaction before leaving"):
            await leave(lock)
    assert await lock.release()


async def test_an_exception_in_a_lock_block_inside_a_transaction_propagates(patient):
    """When `async with lock` raises while the task has an open transaction, the exception
    propagates at once, and the lock stays held.
    """
    lock = await patient.try_lock("l", "me", 60)
    async with asyncio.timeout(10), patient.begin_tx():
        with pytest.raises(KeyError):
            await leave(lock, KeyError())
    assert ["l"] == [lease.name for lease in await patient.locks()]


async def test_a_stale_lock_does_nothing(store, clock):
    """A lock expires, and the same owner takes it again. The handle from the first time can neither
    renew nor release the lock.
    """
    stale = await store.try_lock("x", "me", 60)
    await clock.advance(61)
    fresh = await store.try_lock("x", "me", 60)

    assert fresh.token > stale.token
    assert await stale.renew(60) is False
    assert await stale.release() is False
    assert await store.try_lock("x", "other", 60) is None
    assert await fresh.release()
