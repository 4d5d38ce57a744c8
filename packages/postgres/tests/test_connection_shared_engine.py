"""A store that shares the application's SQLAlchemy engine and connection pool."""

import asyncio

import asyncpg
import pytest
from proxy import Proxy
from server import sqlalchemy_url
from sqlalchemy import event, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from alkstore_core import DatabaseError
from alkstore_postgres import PostgresStore

JOBS = "SELECT count(*) FROM alkstore.__alkstore_jobs"


class Cutting(Proxy):
    """Forwards the data that contains `cuts`, and then closes the connection."""

    cuts = b"\0nothing"

    async def _pump(self, reader, writer):
        while data := await reader.read(65536):
            writer.write(data)
            await writer.drain()
            if self.cuts in data:
                break
        raise ConnectionResetError


@pytest.fixture
async def engine(postgres_url):
    """An application's engine whose "connect" event handler runs a statement."""
    engine = create_async_engine(sqlalchemy_url(postgres_url), pool_size=4, max_overflow=0)

    @event.listens_for(engine.sync_engine, "connect")
    def on_connect(dbapi, record):
        cursor = dbapi.cursor()
        cursor.execute("SET work_mem = '7MB'")
        cursor.close()

    yield engine
    await engine.dispose()


async def test_an_enqueue_commits_after_a_connect_handler_began_a_transaction(engine, sql):
    """The application's SQLAlchemy "connect" handler runs SET on each new connection, which
    implicitly begins a transaction. A store's enqueue on such a connection is still committed, and
    the value that was set stays in effect.
    """
    async with PostgresStore(engine) as store, store.begin_tx(), store.begin_tx():
        assert 1 == await store.queue("q").enqueue(1)
        assert 1 == await sql.fetchval(JOBS)
        # The connection that the call was made on.
        async with engine.connect() as connection:
            assert "7MB" == await connection.scalar(text("SHOW work_mem"))


async def test_a_transaction_left_open_in_the_pool_is_rolled_back(engine, sql):
    """The application inserts rows in transactions that it begins directly on asyncpg, and returns
    the connections to its SQLAlchemy pool without committing. A store then enqueues through that
    pool. The jobs are committed, but the application's rows are not.
    """
    await sql.execute("CREATE TABLE theirs (value int)")
    async with PostgresStore(engine) as store:
        connections = [await engine.connect() for _ in range(4)]
        for connection in connections:
            raw = (await connection.get_raw_connection()).driver_connection
            await raw.execute("BEGIN")
            await raw.execute("INSERT INTO theirs VALUES (1)")
        for connection in connections:
            await connection.close()
        ids = await asyncio.gather(*[store.queue(f"q{n}").enqueue(n) for n in range(4)])
        assert (4, 4) == (len(set(ids)), await sql.fetchval(JOBS))
    assert 0 == await sql.fetchval("SELECT count(*) FROM theirs")


async def test_a_failing_checkin_handler_does_not_fail_the_call(engine, sql, caplog):
    """When the application's "checkin" event handler raises as a connection returns to the pool,
    the error is only logged. The enqueue that used the connection succeeds, and its job is stored
    once.
    """
    async with PostgresStore(engine) as store:
        queue = store.queue("q")
        await queue.enqueue(0)
        fails = []

        @event.listens_for(engine.sync_engine, "checkin")
        def on_checkin(dbapi, record):
            if fails:
                fails.pop()
                raise RuntimeError("the application's own trouble")

        fails.append(1)
        assert await queue.enqueue(1)
        fails.append(1)
        assert 20 == len(set(await asyncio.gather(*(queue.enqueue(n) for n in range(20)))))
        async with store.begin_tx() as tx:
            await tx.enqueue_tx("q", 2)
            fails.append(1)
            await tx.commit()
        assert not fails
        assert 23 == await sql.fetchval(JOBS)
        assert 23 == (await queue.stats()).ready
    assert 3 == sum("cannot return a connection" in record.message for record in caplog.records)


async def test_a_failing_invalidate_handler_does_not_hide_the_outcome(
    postgres_url, store, sql, caplog
):
    """A store's connection is cut during an enqueue, and the application's SQLAlchemy "invalidate"
    handler then raises. The enqueue still raises the store's own error, which says that the outcome
    is unknown. No connection stays checked out of the pool.
    """
    async with Cutting(postgres_url) as proxy:
        engine = create_async_engine(sqlalchemy_url(proxy.url), pool_size=1, max_overflow=0)

        @event.listens_for(engine.sync_engine, "invalidate")
        def on_invalidate(dbapi, record, error):
            raise RuntimeError("the application's own trouble")

        async with PostgresStore(engine) as other:
            proxy.cuts = b"INSERT INTO"
            with pytest.raises(DatabaseError, match="unknown"):
                await other.queue("q").enqueue(1)
            lease = await other._runtime.engine._connections.take()
            assert 1 == await lease.raw.fetchval("SELECT 1")
            lease.raw.terminate()
            await lease.give_back()
        assert 0 == engine.pool.checkedout()
        await engine.dispose()
    assert sum("cannot remove a connection" in record.message for record in caplog.records)


async def test_connections_that_died_in_the_pool_are_replaced(engine, sql):
    """After all idle connections in the application's pool have been terminated, both a transaction
    and a plain enqueue succeed.
    """
    async with PostgresStore(engine) as store:
        for n in range(2):
            connections = [await engine.connect() for _ in range(4)]
            for connection in connections:
                (await connection.get_raw_connection()).driver_connection.terminate()
            for connection in connections:
                await connection.close()
            if n:
                await store.queue("q").enqueue(n)
            else:
                async with store.transaction() as tx:
                    await tx.enqueue_tx("q", n)
    assert 2 == await sql.fetchval(JOBS)
    assert 0 == engine.pool.checkedout()


async def test_a_store_notices_a_lost_connection_after_another_on_its_engine_closes(engine):
    """Two stores share one SQLAlchemy engine, and one of them is closed. The other begins a
    transaction, whose connection is then invalidated. An enqueue in that transaction raises a
    DatabaseError that says the transaction was lost with its connection.
    """
    async with PostgresStore(engine) as store:
        async with PostgresStore(engine):
            pass
        tx = await store.begin_tx()
        await tx.connection.invalidate()
        async with asyncio.timeout(10):
            while store._runtime.transactions:  # noqa: ASYNC110 - nothing tells of it
                await asyncio.sleep(0.01)
        with pytest.raises(DatabaseError, match="lost with its connection"):
            await tx.enqueue_tx("q", 1)
        await engine.dispose()


@pytest.mark.parametrize(
    "options",
    [{"isolation_level": "AUTOCOMMIT"}, {"execution_options": {"isolation_level": "AUTOCOMMIT"}}],
)
async def test_an_autocommit_engine_migrates_in_a_transaction(postgres_url, sql, options):
    """A store is opened on a SQLAlchemy engine that is set to AUTOCOMMIT, and creating alkstore's
    tables fails halfway. No tables are left behind, because the store still runs its migration in a
    transaction.
    """
    await sql.execute("CREATE SCHEMA alkstore; CREATE TYPE alkstore.__alkstore_records AS ENUM ()")
    engine = create_async_engine(sqlalchemy_url(postgres_url), **options)
    with pytest.raises(DatabaseError, match="already exists"):
        await PostgresStore(engine).open()
    await engine.dispose()
    assert [] == await sql.fetch("SELECT tablename FROM pg_tables WHERE schemaname = 'alkstore'")


async def test_the_store_uses_read_committed_on_a_serializable_engine(engine):
    """A store uses an application's SQLAlchemy engine that is set to SERIALIZABLE.
    `store.transaction` still runs at READ COMMITTED. Transactions that the application later begins
    on that engine are still SERIALIZABLE.
    """
    strict = engine.execution_options(isolation_level="SERIALIZABLE")
    level = text("SHOW transaction_isolation")
    async with PostgresStore(strict) as store, store.transaction() as tx:
        assert "read committed" == await tx.connection.scalar(level)
    for each, expected in ((engine, "read committed"), (strict, "serializable")):
        async with each.begin() as connection:
            assert expected == await connection.scalar(level)


async def test_a_store_works_on_the_applications_engine_and_leaves_it_usable(postgres_url, sql):
    """A store is opened on the application's SQLAlchemy `AsyncEngine`, enqueues three jobs, and is
    closed. The application can still query through the engine and finds the jobs. No connection
    stays checked out of the pool.
    """
    engine = create_async_engine(sqlalchemy_url(postgres_url), pool_size=2, max_overflow=0)
    async with PostgresStore(engine) as store:
        await store.queue("q").enqueue(1)
        async with AsyncSession(engine) as session, session.begin():
            await store.join(session).enqueue_tx("q", 2)
            await store.join(session).publish_tx("s", 2)
        async with store.transaction() as tx:
            await tx.enqueue_tx("q", 3)
        assert 3 == (await store.queue("q").stats()).ready
    async with engine.connect() as connection:
        assert 3 == await connection.scalar(text("SELECT count(*) FROM alkstore.__alkstore_jobs"))
        assert "READ COMMITTED" == await connection.get_isolation_level()
    assert engine.pool.checkedout() == 0
    await engine.dispose()


async def test_an_engine_on_another_driver_is_refused(postgres_url):
    """`PostgresStore` raises DatabaseError for an `AsyncEngine` that uses psycopg instead of
    asyncpg.
    """
    engine = create_async_engine(sqlalchemy_url(postgres_url, "psycopg"))
    with pytest.raises(DatabaseError, match="asyncpg"):
        PostgresStore(engine)
    await engine.dispose()


async def test_a_transaction_left_open_in_the_pool_is_reset_before_use(postgres_url):
    """A store shares the application's SQLAlchemy pool of one connection. The application begins a
    SERIALIZABLE transaction directly on asyncpg, and returns the connection without ending it.
    `store.transaction` does not continue that transaction, but starts a new one at READ COMMITTED.
    """
    engine = create_async_engine(sqlalchemy_url(postgres_url), pool_size=1, max_overflow=0)
    async with PostgresStore(engine) as store:
        async with engine.connect() as connection:
            raw = (await connection.get_raw_connection()).driver_connection
            assert isinstance(raw, asyncpg.Connection)
            await raw.execute("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT 1; SELECT 1")
        async with store.transaction() as tx:
            await tx.enqueue_tx("q", 1)
            level = await tx.connection.scalar(text("SHOW transaction_isolation"))
            assert "read committed" == level
        assert 1 == (await store.queue("q").stats()).ready
    await engine.dispose()
