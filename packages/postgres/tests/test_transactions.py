"""Transactions of our own and the caller's: what a commit says is true."""

import asyncio

import pytest
from sqlalchemy import text
from sqlalchemy.exc import SQLAlchemyError

from alkstore_core import DatabaseError
from alkstore_postgres import PostgresOpts, PostgresStore

OPEN = """
SELECT count(*) FROM pg_stat_activity
WHERE datname = current_database() AND state LIKE 'idle in transaction%'
"""
KILL_OPEN = """
SELECT pg_terminate_backend(pid) FROM pg_stat_activity
WHERE datname = current_database() AND state LIKE 'idle in transaction%'
"""


async def fail(connection):
    """A statement of the caller's that the server refuses; they carry on all the same."""
    with pytest.raises(SQLAlchemyError):
        await connection.execute(text("SELECT 1 / 0"))


async def test_a_commit_after_a_failed_statement_is_no_success(store, sql):
    """Postgres answers ROLLBACK to such a COMMIT; the caller hears that nothing is there."""
    tx = await store.begin_tx()
    await tx.enqueue_tx("q", 1)
    await fail(tx.connection)
    with pytest.raises(DatabaseError, match="nothing was committed"):
        await tx.commit()
    assert 0 == (await store.queue("q").stats()).ready
    assert 0 == await sql.fetchval(OPEN)


@pytest.mark.parametrize("end", ["ROLLBACK", "COMMIT"])
async def test_a_commit_of_what_was_ended_before_is_no_success(store, sql, end):
    """Postgres answers COMMIT to a COMMIT outside of transactions. Who ended ours by hand hears
    that it was over, and the connection is none the worse for it.
    """
    tx = await store.begin_tx()
    await tx.enqueue_tx("q", 1)
    await tx.connection.exec_driver_sql(end)
    with pytest.raises(DatabaseError, match="nothing to commit"):
        await tx.commit()
    assert (1 if end == "COMMIT" else 0) == (await store.queue("q").stats()).ready
    assert 0 == await sql.fetchval(OPEN)
    async with store.transaction() as another:
        await another.enqueue_tx("q2", 2)
    assert 1 == (await store.queue("q2").stats()).ready


async def test_what_a_server_refuses_to_commit_is_not_in_doubt(store, sql):
    """A constraint that is checked at the commit undoes the transaction, and nobody wonders."""
    await sql.execute("CREATE TABLE business (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)")
    tx = await store.begin_tx()
    await tx.enqueue_tx("q", 1)
    await tx.connection.execute(text("INSERT INTO business VALUES (1), (1)"))
    with pytest.raises(DatabaseError, match=r"an operation on .* failed") as refusal:
        await tx.commit()
    assert "unknown" not in str(refusal.value)
    assert 0 == (await store.queue("q").stats()).ready
    assert 0 == await sql.fetchval(OPEN)


async def test_a_savepoint_saves_the_rest(store):
    """A failed statement behind a savepoint costs what came after it, no more."""
    async with store.transaction() as tx:
        await tx.enqueue_tx("q", 1)
        savepoint = await tx.connection.begin_nested()
        await tx.enqueue_tx("q", 2)
        await fail(tx.connection)
        await savepoint.rollback()
    assert 1 == (await store.queue("q").stats()).ready


async def test_business_writes_ride_along(store, sql):
    """What is executed on the handle's connection commits or vanishes with it."""
    await sql.execute("CREATE TABLE business (n int)")
    async with store.transaction() as tx:
        await tx.connection.execute(text("INSERT INTO business VALUES (1)"))
        await tx.enqueue_tx("q", 1)
    tx = await store.begin_tx()
    await tx.connection.execute(text("INSERT INTO business VALUES (2)"))
    await tx.rollback()
    assert [1] == [row["n"] for row in await sql.fetch("SELECT n FROM business")]
    assert 1 == (await store.queue("q").stats()).ready


async def test_the_caller_s_statements_are_planned_as_ever(store):
    """What the planner is told is about our statements, not about those that ride along."""
    async with store.transaction() as tx:
        assert "auto" == await tx.connection.scalar(text("SHOW plan_cache_mode"))
        assert "on" == await tx.connection.scalar(text("SHOW enable_seqscan"))


async def test_a_killed_session_is_an_error_and_no_more(store, sql):
    """A transaction whose backend is gone cannot be used or committed; the store goes on."""
    tx = await store.begin_tx()
    await tx.enqueue_tx("q", 1)
    await sql.fetch(KILL_OPEN)
    with pytest.raises(DatabaseError):
        await tx.enqueue_tx("q", 2)
    with pytest.raises(DatabaseError):
        await tx.commit()
    assert 0 == (await store.queue("q").stats()).ready
    async with store.transaction() as another:
        await another.enqueue_tx("q", 3)
    assert 1 == (await store.queue("q").stats()).ready


async def test_a_connection_lost_in_commit_leaves_it_open(store, sql):
    """The error says that nobody knows."""
    tx = await store.begin_tx()
    await tx.enqueue_tx("q", 1)
    await sql.fetch(KILL_OPEN)
    with pytest.raises(DatabaseError, match="unknown"):
        await tx.commit()


async def test_a_cancelled_statement_of_the_caller_s_ends_the_transaction(store, sql):
    """SQLAlchemy gives such a connection up, and nothing of it stays open or is committed."""
    tx = await store.begin_tx()
    await tx.enqueue_tx("q", 1)
    sleeping = asyncio.create_task(tx.connection.execute(text("SELECT pg_sleep(60)")))
    await asyncio.sleep(0.1)
    sleeping.cancel()
    with pytest.raises(asyncio.CancelledError):
        await sleeping
    with pytest.raises(DatabaseError):
        await tx.commit()
    async with asyncio.timeout(10):
        while await sql.fetchval(OPEN):  # noqa: ASYNC110 - nothing tells of it
            await asyncio.sleep(0.01)
    assert 0 == (await store.queue("q").stats()).ready


async def test_dropped_handles_give_their_connections_back(postgres_url, sql):
    """A handle that is lost rolls back; a pool of one is free again without help."""
    async with PostgresStore(postgres_url, opts=PostgresOpts(pool_size=1)) as store:
        for _ in range(5):
            tx = await store.begin_tx()
            await tx.enqueue_tx("q", 1)
            del tx
        assert 0 == (await store.queue("q").stats()).ready
        assert 0 == await sql.fetchval(OPEN)
