"""A lock's block keeps its lease where the store's event loop cannot renew it."""

import asyncio
import contextlib
import sqlite3
import time
from pathlib import Path

import pytest

from alkstore_core import App, LeadershipLost, open_store
from alkstore_core._store.joined import JoinedStore
from alkstore_core.fleet import Fleet
from alkstore_core.sync import SyncStore
from alkstore_core.sync._borrowed import borrow
from alkstore_sqlite import SqliteStore

pytestmark = pytest.mark.slow


def block_until(condition):
    """Block this thread, and its event loop, until a condition holds."""
    deadline = time.monotonic() + 20
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.05)


def block_until_renewed(url):
    """Block until another connection sees the only lease move."""
    with SyncStore(open_store(url)) as other:
        first = other.locks()[0].expires_at
        block_until(lambda: other.locks()[0].expires_at > first)


@pytest.mark.filterwarnings("ignore:.*event loop")
@pytest.mark.parametrize("url", ["sqlite", "postgres"], indirect=True)
async def test_a_block_that_blocks_its_event_loop_keeps_the_lock(url):
    """The stand-in renews it, and the block ends normally."""
    async with open_store(url) as store, await store.try_lock("import", "a", 5):
        block_until_renewed(url)


async def test_a_block_keeps_the_lock_through_a_long_transaction(path):
    """On SQLite, the renewal waits in a file while the block holds the write lock."""
    async with (
        SqliteStore(path) as store,
        await store.try_lock("import", "a", 5),
        store.transaction(),
    ):
        block_until(lambda: any(Path(f"{path}-renewals").glob("*.json")))


def test_a_block_on_a_joined_connection_keeps_the_lock(path):
    """As in Django, where the store's calls run on the connection of the block's own thread."""
    with (
        SyncStore(SqliteStore(path)) as store,
        contextlib.closing(sqlite3.connect(path, isolation_level=None)) as connection,
        borrow(JoinedStore(store.wrapped.join(connection))).try_lock("import", "a", 5),
    ):
        block_until_renewed(f"sqlite:///{path}")


def test_a_block_inside_a_joined_transaction_is_not_lost(path, clock):
    """The transaction keeps other owners out, however long ago the lease has ended."""
    with (
        SyncStore(SqliteStore(path, clock=clock)) as store,
        contextlib.closing(sqlite3.connect(path)) as connection,
    ):
        connection.execute("BEGIN IMMEDIATE")
        with borrow(JoinedStore(store.wrapped.join(connection))).try_lock("import", "a", 5):
            asyncio.run(clock.advance(60))


async def test_a_lost_block_is_cancelled_on_another_event_loop(path, clock):
    """`app.async_store` renews on the store's loop, and the block runs on the caller's."""

    async def work():
        async with await app.async_store.try_lock("import", "a", 300) as lock:
            await app.async_store.call(lambda own: Fleet(own).release_lock("import", lock.token))
            await clock.advance(100)
            await asyncio.sleep(20)
            pytest.fail("the block was not cancelled")

    async with SqliteStore(path, clock=clock) as store:
        app = App(store)
        with pytest.raises(LeadershipLost):
            await asyncio.to_thread(asyncio.run, work())
