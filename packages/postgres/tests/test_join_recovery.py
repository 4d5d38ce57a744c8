"""Joins after the database was replaced, and the test helpers on a blocking store."""

import asyncio
import contextlib
import sqlite3

import psycopg
import pytest
from join_clients import connect, done

from alkstore_core import EnqueueOpts, ManualClock
from alkstore_core.sync import SyncStore
from alkstore_mem.testing import assert_enqueued, drain
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_sqlite import SqliteStore


async def recreate_tables(url):
    """Give the tables new OIDs, as a restore does."""
    with psycopg.connect(url) as connection:
        connection.execute("DROP SCHEMA alkstore CASCADE")
    async with PostgresStore(url):
        pass


async def test_join_after_a_restore(store, postgres_url):
    """The same server needs no new lookup, so even a call that blocks the store's loop works."""
    await recreate_tables(postgres_url)
    async with connect("raw-psycopg", postgres_url) as client, client.transaction():
        job_id = store.join(client.subject).enqueue_tx("mail", 1)
    assert [job_id] == [job.id for job in await store.queue("mail").jobs()]


async def test_join_and_listen_after_a_restore_and_restart(own_server):
    """Each way of calling finds out that the new tables are the store's own."""
    url = own_server.url
    async with contextlib.AsyncExitStack() as stack:
        raw, managed, threaded, listening = [
            await stack.enter_async_context(PostgresStore(url, opts=PostgresOpts(listen_url=url)))
            for _ in range(4)
        ]
        await recreate_tables(url)
        await asyncio.to_thread(own_server.restart)
        for store, kind in ((raw, "raw-asyncpg"), (managed, "connection-asyncpg")):
            async with connect(kind, url) as client, client.transaction():
                await done(store.join(client.subject).enqueue_tx("mail", 1))
        async with listening.listen("news") as news, asyncio.timeout(30):
            with psycopg.connect(url) as connection:
                await asyncio.to_thread(threaded.join(connection).notify_tx, "news")
            assert "news" == (await news.recv()).channel
        assert 2 == len(await raw.queue("mail").jobs())


def test_drain_a_blocking_join_with_an_async_handler(tmp_path):
    """The handler and the clock run on the store's loop, the statements in the test's thread."""

    async def handler(number: int, store: SqliteStore):
        await asyncio.sleep(0)
        return number, store

    path = tmp_path / "app.db"
    with (
        SyncStore(SqliteStore(path, clock=ManualClock())) as store,
        contextlib.closing(sqlite3.connect(path)) as connection,
    ):
        tx = store.join(connection)
        tx.enqueue_tx("mail", 7, EnqueueOpts(delay=60))
        [handled] = drain(tx, "mail", handler, advance=True)
        assert ("acked", (7, store.wrapped)) == (handled.outcome, handled.result)
        with pytest.raises(TypeError, match=r"store\.join\(\), not Connection"):
            assert_enqueued(connection, "mail")
