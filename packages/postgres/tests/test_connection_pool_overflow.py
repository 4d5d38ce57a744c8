"""The store is sparing with the overflow connections of an application's pool."""

import asyncio

import pytest
from server import sqlalchemy_url
from sqlalchemy import event
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_postgres import PostgresStore
from alkstore_postgres._connection import overflow


@pytest.fixture
async def engine(postgres_url):
    """An engine that keeps one connection and may open ten more."""
    engine = create_async_engine(sqlalchemy_url(postgres_url), pool_size=1)
    yield engine
    await engine.dispose()


async def test_concurrent_calls_reuse_a_connection(engine, monkeypatch):
    """A store uses the application's SQLAlchemy pool, which is allowed to open temporary extra
    connections. Eight `get_job` calls start at once, five times over. They take turns on a
    connection that is already in the pool, and no new connection is opened.
    """
    monkeypatch.setattr(overflow, "WAIT_SECONDS", 600)
    opened = []
    async with PostgresStore(engine) as store:
        queue = store.queue("q")
        ids = await queue.enqueue_many(range(8))
        event.listen(engine.sync_engine, "connect", lambda *_: opened.append(1))
        for _ in range(5):
            calls = [asyncio.ensure_future(queue.get_job(id_)) for id_ in [1, *ids]]
            await asyncio.sleep(0)
            calls.pop(1).cancel()
            assert ids == [job.id for job in await asyncio.gather(*calls)]
        assert not opened


async def test_blocked_call_does_not_block_others(engine, sql):
    """A store uses the application's SQLAlchemy pool of one connection, and a `publish` is blocked
    on that connection by a table lock. An enqueue still finishes meanwhile, on a temporary overflow
    connection.
    """
    async with PostgresStore(engine) as store:
        async with sql.transaction():
            await sql.execute("LOCK alkstore.__alkstore_events")
            blocked = asyncio.ensure_future(store.stream("s").publish(1))
            await asyncio.sleep(0.1)
            assert 1 == await store.queue("q").enqueue(1)
            assert not blocked.done()
        assert 1 == await blocked


async def test_repeated_overflow_connections_log_one_warning(engine, monkeypatch, caplog):
    """A store shares a SQLAlchemy pool of one connection with the application. The application
    keeps taking that connection, so the store has to open a temporary one again and again. The
    store logs one warning that suggests a larger `pool_size`.
    """
    monkeypatch.setattr(overflow, "CHURN", 6)
    async with PostgresStore(engine) as store:
        for _ in range(20):
            await store.queue("q").get_job(1)
        assert "pool_size" not in caplog.text
        for _ in range(10):
            async with engine.connect():
                await store.queue("q").get_job(1)
    assert 1 == caplog.text.count("raise its pool_size (now 1)")
