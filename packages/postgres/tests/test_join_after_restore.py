"""Joining a transaction after the store's tables were restored from a backup."""

import asyncio
import contextlib

import psycopg
import pytest
from join_clients import connect, done

from alkstore_postgres import PostgresOpts, PostgresStore


async def recreate_tables(url):
    """Give the tables new OIDs, as a restore does."""
    with psycopg.connect(url) as connection:
        connection.execute("DROP SCHEMA alkstore CASCADE")
    async with PostgresStore(url):
        pass


async def test_join_works_after_a_restore(store, postgres_url):
    """While a store stays open, its tables are dropped and recreated, as by a restore. The store
    can still join a synchronous psycopg transaction and enqueue a job in it.
    """
    await recreate_tables(postgres_url)
    async with connect("raw-psycopg", postgres_url) as client, client.transaction():
        job_id = store.join(client.subject).enqueue_tx("mail", 1)
    assert [job_id] == [job.id for job in await store.queue("mail").jobs()]


@pytest.mark.slow
@pytest.mark.oldest
async def test_join_and_listen_after_a_restore_and_restart(own_server):
    """While several stores stay open, alkstore's tables are dropped and recreated, as by a restore,
    and the server restarts. The stores can still write in the application's transactions through
    `join`, and can still receive notifications.
    """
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
