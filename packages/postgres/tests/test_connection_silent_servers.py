"""Servers that stop answering, or end a session without closing the socket."""

import asyncio

import attrs
import pytest
from proxy import Deaf, Proxy
from server import sqlalchemy_url
from sqlalchemy import text
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import DatabaseError
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres import _engine as engine
from alkstore_postgres import _transactions as transactions
from alkstore_postgres._connection import driver

pytestmark = pytest.mark.slow

KILL = """
SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity
WHERE datname = current_database() AND pid <> pg_backend_pid()
"""
BRIEF = PostgresOpts(
    pool_size=1, pool_timeout=0.2, connect_timeout=2, statement_timeout=1, migrate=False
)
BOUND = 20.0
"""Seconds that exceed all these timeouts together, plus a graceful close."""


class Mute(Proxy):
    """Accepts logins, but forwards no queries while `silent` is set."""

    silent = False

    async def _pump(self, reader, writer):
        while data := await reader.read(65536):
            if self.silent and data[:1] in {b"P", b"Q"}:
                await asyncio.Event().wait()
            writer.write(data)
            await writer.drain()
        raise ConnectionResetError


class HalfOpen(Proxy):
    """Keeps one side open after the other side has closed the connection."""

    async def _pump(self, reader, writer):
        while data := await reader.read(65536):
            writer.write(data)
            await writer.drain()
        await asyncio.Event().wait()


class Fatal(Proxy):
    """While `deadly` is set, terminates a session at its first BEGIN, as a pooler may."""

    deadly = False
    begun = 0

    async def _pump(self, reader, writer):
        while data := await reader.read(65536):
            if self.deadly and data[:1] == b"Q" and b"BEGIN" in data:
                self.begun += 1
                sql = b"SELECT pg_terminate_backend(pg_backend_pid())\0"
                data = b"Q" + (len(sql) + 4).to_bytes(4, "big") + sql
            writer.write(data)
            await writer.drain()
        raise ConnectionResetError


@pytest.fixture
def hasty(monkeypatch):
    """Shorten the grace period that is added to timeouts."""
    for module in (driver, engine, transactions):
        monkeypatch.setattr(module, "GRACE", 0.2)


async def test_open_times_out_on_a_silent_server(hasty, postgres_url):
    """When the server accepts the login and then answers no query, `open` raises a
    timeout error.
    """
    async with Mute(postgres_url) as proxy:
        proxy.silent = True
        store = PostgresStore(proxy.url, opts=BRIEF)
        async with asyncio.timeout(BOUND):
            with pytest.raises(DatabaseError, match="timed out"):
                await store.open()


async def test_calls_fail_when_new_connections_are_silent(hasty, store, postgres_url):
    """When the server answers no query on new connections, reads and `begin_tx` raise DatabaseError
    instead of hanging, and the store still closes.
    """
    async with Mute(postgres_url) as proxy:
        other = PostgresStore(proxy.url, opts=BRIEF)
        await other.open()
        proxy.cut()
        proxy.silent = True
        async with asyncio.timeout(BOUND * 4):
            # The first call may fail on the old connection that was cut.
            for _ in range(2):
                with pytest.raises(DatabaseError):
                    await other.queue("q").stats()
                with pytest.raises(DatabaseError):
                    await other.begin_tx()
            await other.close()


async def test_a_read_that_times_out_is_not_retried(hasty, store, postgres_url):
    """When the server never answers a read, the call raises a timeout error after sending its
    statement once.
    """
    opts = attrs.evolve(BRIEF, statement_timeout=0.3)
    async with Deaf(postgres_url) as proxy, PostgresStore(proxy.url, opts=opts) as other:
        proxy.deaf_to = b"__alkstore_jobs"
        async with asyncio.timeout(BOUND):
            with pytest.raises(DatabaseError, match="timed out"):
                await other.queue("q").stats()
        assert 1 == proxy.swallowed


async def test_an_engine_keeps_no_silent_connection(hasty, store, postgres_url):
    """A store is opened on the application's SQLAlchemy engine, and times out because the server
    stops answering on the pool's only connection. That connection is discarded, so the
    application's next query succeeds on a new one.
    """
    async with Deaf(postgres_url) as proxy:
        engine = create_async_engine(sqlalchemy_url(proxy.url), pool_size=1, max_overflow=0)
        proxy.deaf_to = b"__alkstore_jobs"
        opts = attrs.evolve(BRIEF, statement_timeout=0.3)
        async with asyncio.timeout(BOUND):
            with pytest.raises(DatabaseError, match="timed out"):
                await PostgresStore(engine, opts=opts).open()
            async with engine.connect() as connection:
                assert 1 == await connection.scalar(text("SELECT 1"))
        await engine.dispose()


async def test_begin_tx_raises_when_every_begin_ends_the_session(postgres_url):
    """When the session is terminated every time it sends BEGIN, `begin_tx` raises after a fixed
    number of attempts. Once BEGIN works again, the same store can commit a transaction.
    """
    async with (
        Fatal(postgres_url) as proxy,
        PostgresStore(proxy.url, opts=PostgresOpts(pool_size=1)) as store,
    ):
        proxy.deadly = True
        async with asyncio.timeout(BOUND):
            with pytest.raises(DatabaseError, match=r"an operation on .* failed"):
                await store.begin_tx()
        assert driver.TRIES == proxy.begun
        proxy.deadly = False
        async with store.transaction() as tx:
            await tx.enqueue_tx("q", 1)
        assert 1 == (await store.queue("q").stats()).ready


async def test_a_terminated_session_with_an_open_socket_is_replaced(store, sql, postgres_url):
    """Postgres terminates a store's idle session, but a proxy keeps the store's socket open, so the
    connection still looks alive. The store's next enqueue succeeds on another connection. The same
    holds for a transaction.
    """
    async with HalfOpen(postgres_url) as proxy, PostgresStore(proxy.url) as other:
        await other.queue("q").enqueue(1)
        await sql.fetch(KILL)
        assert 2 == await other.queue("q").enqueue(2)
        await sql.fetch(KILL)
        async with other.transaction() as tx:
            await tx.enqueue_tx("q", 3)
    assert 3 == (await store.queue("q").stats()).ready
