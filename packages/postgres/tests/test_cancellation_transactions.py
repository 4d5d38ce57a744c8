"""A task that is cancelled during a statement leaves no transaction or lock behind."""

import asyncio

import pytest
from sqlalchemy import exc, text
from sqlalchemy.ext.asyncio import create_async_engine
from waiting import until

from alkstore_core import DatabaseError
from alkstore_postgres import PostgresOpts, PostgresStore

# Like a busy server, this acknowledges a cancel request only after a while.
SLOW_TO_CANCEL = """
    DO $$ BEGIN
        PERFORM set_config('application_name', 'running', false), pg_sleep(60);
    EXCEPTION WHEN query_canceled THEN
        PERFORM set_config('application_name', 'cancelled', false), pg_sleep(0.2);
    END $$
"""
NAMED = "SELECT count(*) FROM pg_stat_activity WHERE pid = $1 AND application_name = $2"
LOCKED = """
    SELECT count(*) FROM pg_locks JOIN pg_stat_activity USING (pid)
    WHERE datname = current_database() AND relation = 'bank'::regclass
"""


@pytest.fixture(params=["own pool", "application's engine"])
async def store(request, postgres_url):
    """A store with so few connections that each transaction reuses the last one's pool entry."""
    if request.param == "own pool":
        async with PostgresStore(postgres_url, opts=PostgresOpts(pool_size=1)) as store:
            yield store
        return
    url = postgres_url.replace("postgresql://", "postgresql+asyncpg://")
    engine = create_async_engine(url, pool_size=1, max_overflow=0)
    async with PostgresStore(engine) as store:
        yield store
    await engine.dispose()


@pytest.mark.slow
@pytest.mark.oldest
@pytest.mark.parametrize("how", ["once", "twice", "longer than the rollback waits"])
async def test_cancelling_consecutive_transactions_leaks_no_lock(store, sql, how, monkeypatch):
    """Two asyncio tasks take turns on a pool of one connection. Each opens a transaction, updates a
    row, and is cancelled during a slow statement. Both updates are rolled back, and no lock stays
    held.
    """
    await sql.execute("CREATE TABLE bank AS SELECT 0 AS balance")
    started = []
    if how == "longer than the rollback waits":
        monkeypatch.setattr("alkstore_postgres._connection.tx_connection.INVALIDATION_S", 0)

    async def transfer():
        async with store.transaction() as tx:
            await tx.connection.execute(text("UPDATE bank SET balance = balance + 1"))
            pid = await tx.connection.scalar(text("SELECT pg_backend_pid()"))
            started.append((asyncio.current_task(), pid))
            await tx.connection.execute(text(SLOW_TO_CANCEL))

    async def is_unlocked():
        return not await sql.fetchval(LOCKED)

    async def cancel_the_running_one():
        await until(lambda: started)
        task, pid = started.pop()
        await until(lambda: sql.fetchval(NAMED, pid, "running"))
        task.cancel()
        if how == "twice":
            await until(lambda: task.done() or sql.fetchval(NAMED, pid, "cancelled"))
            task.cancel()
        await asyncio.wait([task])

    tasks = [asyncio.create_task(transfer()) for _ in range(2)]
    for _ in tasks:
        await cancel_the_running_one()
    assert all(task.cancelled() for task in tasks)
    await until(is_unlocked)
    async with store.transaction() as tx:
        assert await tx.connection.scalar(text("SELECT balance FROM bank")) == 0


async def test_a_lost_connection_does_not_reconnect(store, sql):
    """A statement on a transaction's `tx.connection` is cancelled, which makes SQLAlchemy discard
    the underlying connection. The application calls `tx.connection.rollback()` and then tries an
    UPDATE on it. The UPDATE raises instead of running on a new connection.
    """
    await sql.execute("CREATE TABLE bank AS SELECT 0 AS balance")
    tx = await store.begin_tx()
    connection = tx.connection
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(0.05):
            await connection.execute(text("SELECT pg_sleep(60)"))
    await connection.rollback()
    with pytest.raises(exc.ResourceClosedError):
        await connection.execute(text("UPDATE bank SET balance = 1"))
    await tx.rollback()
    assert await sql.fetchval(LOCKED) == 0


@pytest.mark.slow
@pytest.mark.oldest
@pytest.mark.realtime
async def test_a_call_that_times_out_releases_its_locks(postgres_url, sql, monkeypatch):
    """A transaction updates a row, which locks it. Its `enqueue_tx` then times out, because another
    session has locked the jobs table. The update is undone and the row is unlocked, even before the
    application calls `rollback`.
    """
    monkeypatch.setattr("alkstore_postgres._transactions.GRACE", 0)
    await sql.execute("CREATE TABLE bank AS SELECT 0 AS balance")
    engine = create_async_engine(postgres_url.replace("postgresql://", "postgresql+asyncpg://"))
    async with PostgresStore(engine, opts=PostgresOpts(statement_timeout=2)) as store:
        tx = await store.begin_tx()
        await tx.connection.execute(text("UPDATE bank SET balance = 1"))
        async with sql.transaction():
            await sql.execute("LOCK TABLE alkstore.__alkstore_jobs")
            with pytest.raises(DatabaseError):
                await tx.enqueue_tx("q", 1)
            await sql.execute("SET LOCAL lock_timeout = '20s'")
            assert await sql.fetchval("SELECT balance FROM bank FOR UPDATE") == 0
        await tx.rollback()
    await engine.dispose()
