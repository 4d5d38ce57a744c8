"""The store's own transactions: commits, savepoints, lost connections and dropped handles."""

import asyncio

import pytest
from sqlalchemy import text
from sqlalchemy.exc import SQLAlchemyError
from waiting import until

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
KILL_WAITING = """
SELECT pg_terminate_backend(pid) FROM pg_locks
WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))
"""


async def fail(connection):
    """Run a statement that fails, and ignore its error as an application might."""
    with pytest.raises(SQLAlchemyError):
        await connection.execute(text("SELECT 1 / 0"))


async def test_commit_after_a_failed_statement_raises(store, sql):
    """A transaction enqueues a job. One of the application's own SQL statements then fails in that
    transaction, and the application ignores the error. `tx.commit` raises "nothing was committed",
    and the job is not stored.
    """
    tx = await store.begin_tx()
    await tx.enqueue_tx("q", 1)
    await fail(tx.connection)
    with pytest.raises(DatabaseError, match="nothing was committed"):
        await tx.commit()
    assert 0 == (await store.queue("q").stats()).ready
    assert 0 == await sql.fetchval(OPEN)


@pytest.mark.parametrize("end", ["ROLLBACK", "COMMIT"])
async def test_commit_after_a_manual_commit_or_rollback_raises(store, sql, end):
    """An application calls `store.begin_tx`, and then runs a raw SQL COMMIT or ROLLBACK on
    `tx.connection`. `tx.commit` raises "nothing to commit". A new transaction on the same store
    succeeds.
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


async def test_a_deferred_constraint_violation_is_a_definite_failure(store, sql):
    """A transaction enqueues a job and violates a deferred constraint, so `tx.commit` raises. The
    job is not stored. Because the rollback is certain, the error does not say that the outcome is
    unknown.
    """
    await sql.execute("CREATE TABLE business (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)")
    tx = await store.begin_tx()
    await tx.enqueue_tx("q", 1)
    await tx.connection.execute(text("INSERT INTO business VALUES (1), (1)"))
    with pytest.raises(DatabaseError, match=r"an operation on .* failed") as refusal:
        await tx.commit()
    assert "unknown" not in str(refusal.value)
    assert 0 == (await store.queue("q").stats()).ready
    assert 0 == await sql.fetchval(OPEN)


async def test_rolling_back_a_savepoint_keeps_earlier_writes(store):
    """A transaction enqueues a job and opens a savepoint, in which a statement fails. The
    application rolls back to the savepoint and commits. The job from before the savepoint is
    stored.
    """
    async with store.transaction() as tx:
        await tx.enqueue_tx("q", 1)
        savepoint = await tx.connection.begin_nested()
        await tx.enqueue_tx("q", 2)
        await fail(tx.connection)
        await savepoint.rollback()
    assert 1 == (await store.queue("q").stats()).ready


async def test_statements_on_tx_connection_commit_or_roll_back_with_the_transaction(store, sql):
    """Inside a store's transaction `tx`, an application inserts a row of its own through
    `tx.connection`. If `tx` commits, the row is stored along with a job enqueued in `tx`. If `tx`
    rolls back, the row is discarded.
    """
    await sql.execute("CREATE TABLE business (n int)")
    async with store.transaction() as tx:
        await tx.connection.execute(text("INSERT INTO business VALUES (1)"))
        await tx.enqueue_tx("q", 1)
    tx = await store.begin_tx()
    await tx.connection.execute(text("INSERT INTO business VALUES (2)"))
    await tx.rollback()
    assert [1] == [row["n"] for row in await sql.fetch("SELECT n FROM business")]
    assert 1 == (await store.queue("q").stats()).ready


async def test_transactions_keep_the_default_planner_settings(store):
    """The store changes Postgres's planner settings for its own queries, but not for the
    application's. Inside `store.transaction`, `plan_cache_mode` and `enable_seqscan` have their
    default values.
    """
    async with store.transaction() as tx:
        assert "auto" == await tx.connection.scalar(text("SHOW plan_cache_mode"))
        assert "on" == await tx.connection.scalar(text("SHOW enable_seqscan"))


async def test_a_terminated_session_fails_only_its_own_transaction(store, sql):
    """A transaction enqueues a job, and its Postgres session is then terminated. A further enqueue
    and the commit both raise DatabaseError, and the job is not stored. A new transaction on the
    same store succeeds.
    """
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


async def test_every_call_on_a_lost_transaction_raises_a_database_error(store, sql):
    """A session is terminated while an enqueue waits for a lock, so the store aborts the
    connection. The next call, such as a clean-up, raises a DatabaseError too.
    """
    tx = await store.begin_tx()
    async with sql.transaction():
        await sql.execute("LOCK TABLE alkstore.__alkstore_jobs")
        enqueue = asyncio.create_task(tx.enqueue_tx("q", 1))
        await until(lambda: sql.fetch(KILL_WAITING))
    with pytest.raises(DatabaseError, match="Nothing was written"):
        await enqueue
    with pytest.raises(DatabaseError, match="no longer active"):
        await tx.enqueue_tx("q", 2)
    await tx.rollback()
    assert 0 == (await store.queue("q").stats()).ready


async def test_commit_on_a_lost_connection_reports_an_unknown_outcome(store, sql):
    """A transaction enqueues a job, and its Postgres session is then terminated. `tx.commit` raises
    a DatabaseError that says it is unknown whether the commit took effect.
    """
    tx = await store.begin_tx()
    await tx.enqueue_tx("q", 1)
    await sql.fetch(KILL_OPEN)
    with pytest.raises(DatabaseError, match="unknown"):
        await tx.commit()


async def test_cancelling_a_statement_on_tx_connection_rolls_back(store, sql):
    """A store's transaction `tx` enqueues a job. An asyncio task then runs a slow statement on
    `tx.connection` and is cancelled. `tx.commit` raises, the job is not stored, and Postgres is
    left with no open transaction.
    """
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
        while await sql.fetchval(OPEN):  # noqa: ASYNC110 - there is no event
            await asyncio.sleep(0.01)
    assert 0 == (await store.queue("q").stats()).ready


async def test_a_dropped_transaction_rolls_back_and_frees_its_connection(postgres_url, sql):
    """A store has a pool of one connection. A transaction from `begin_tx` enqueues a job, and is
    garbage-collected without a commit. The job is rolled back, and the connection is free for the
    next transaction.
    """
    async with PostgresStore(postgres_url, opts=PostgresOpts(pool_size=1)) as store:
        for _ in range(5):
            tx = await store.begin_tx()
            await tx.enqueue_tx("q", 1)
            del tx
        assert 0 == (await store.queue("q").stats()).ready
        assert 0 == await sql.fetchval(OPEN)
