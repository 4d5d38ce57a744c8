"""Named locks: expired handles, and releasing a lock during a transaction."""

import asyncio
import contextlib

import pytest

from alkstore_core import DatabaseError
from alkstore_sqlite import SqliteOpts, SqliteStore


@pytest.fixture
async def patient(path):
    """A store whose `busy_timeout` is longer than any test."""
    async with SqliteStore(path, opts=SqliteOpts(busy_timeout=1000)) as store:
        yield store


async def leave(store, lock, transactions, error=None) -> None:
    """Begin a transaction in the lock's block, and leave the block with or without an error."""
    async with lock:
        await transactions.enter_async_context(store.begin_tx())
        if error is not None:
            raise error


async def test_leaving_a_lock_block_inside_a_transaction_raises(patient):
    """An asyncio task leaves an `async with lock` block while it still has a transaction open.
    Releasing the named lock is a write, which would wait for that very transaction. So leaving the
    block raises at once, and the named lock stays held.
    """
    lock = await patient.try_lock("l", "me", 60)
    async with asyncio.timeout(10), contextlib.AsyncExitStack() as transactions:
        with pytest.raises(DatabaseError, match="end the transaction before leaving"):
            await leave(patient, lock, transactions)
    assert await lock.release()


async def test_an_exception_in_a_lock_block_inside_a_transaction_propagates(patient):
    """The body of an `async with lock` block raises KeyError while the same asyncio task has a
    transaction open. The named lock cannot be released during that transaction, so it stays held.
    The KeyError propagates without delay.
    """
    lock = await patient.try_lock("l", "me", 60)
    async with asyncio.timeout(10), contextlib.AsyncExitStack() as transactions:
        with pytest.raises(KeyError):
            await leave(patient, lock, transactions, KeyError())
    assert ["l"] == [lease.name for lease in await patient.locks()]


async def test_entering_a_lock_block_inside_a_transaction_raises(patient):
    """The block's first renewal would wait for the caller's own transaction."""
    lock = await patient.try_lock("l", "me", 60)
    async with asyncio.timeout(10), patient.begin_tx():
        with pytest.raises(DatabaseError, match="entering a lock's block"):
            await lock.__aenter__()
    assert await lock.release()


async def test_an_old_lock_object_does_nothing_after_the_lock_is_acquired_again(store, clock):
    """A named lock expires, and the same caller acquires it again with `try_lock`. The object
    returned by the first `try_lock` can neither renew nor release the lock, which stays held.
    """
    stale = await store.try_lock("x", "me", 60)
    await clock.advance(61)
    fresh = await store.try_lock("x", "me", 60)

    assert fresh.token > stale.token
    assert await stale.renew(60) is False
    assert await stale.release() is False
    assert await store.try_lock("x", "other", 60) is None
    assert await fresh.release()
