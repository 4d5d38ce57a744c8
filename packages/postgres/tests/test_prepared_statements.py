"""Prepared statements that are deallocated, or whose table changes, while the store is open."""

import asyncio

import pytest
from sqlalchemy import Column, Integer, MetaData, Table, insert, literal_column

from alkstore_core import DatabaseError
from alkstore_core.sql.op import Mode, stepwise
from alkstore_postgres import PostgresOpts, PostgresStore


@pytest.mark.parametrize("transactional", [False, True])
async def test_deallocated_statements_are_prepared_anew(postgres_url, transactional):
    """An application runs DEALLOCATE ALL on a store's only connection, which removes the store's
    prepared statements. A plain enqueue afterwards still succeeds. An enqueue inside a transaction
    raises DatabaseError, but succeeds when it is repeated in a new transaction.
    """
    async with PostgresStore(postgres_url, opts=PostgresOpts(pool_size=1)) as store:
        async with store.transaction() as tx:
            await tx.enqueue_tx("q", 1)
            await tx.connection.exec_driver_sql("DEALLOCATE ALL")
        if transactional:
            with pytest.raises(DatabaseError, match="does not exist"):
                async with store.transaction() as tx:
                    await tx.enqueue_tx("q", 2)
            async with store.transaction() as tx:
                await tx.enqueue_tx("q", 2)
        else:
            await store.queue("q").enqueue(2)
        assert 2 == (await store.queue("q").stats()).ready


async def test_workers_keep_running_while_columns_are_added(store, sql):
    """While columns are added to and dropped from the job tables, running workers enqueue, claim
    and ack without an error.
    """
    queue = store.queue("q")
    stop = asyncio.Event()

    async def work():
        done = 0
        while not stop.is_set():
            await queue.enqueue_many([1, 2])
            for handle in await queue.claim_batch("w", 2):
                done += await handle.ack()
            await store.schedule("name", "@every 1h", "q", 1)
            await queue.get_job(1)
        return done

    workers = [asyncio.create_task(work()) for _ in range(3)]
    for n in range(6):
        await asyncio.sleep(0.05)
        await sql.execute(f"ALTER TABLE alkstore.__alkstore_jobs ADD COLUMN extra{n} int")
        await sql.execute("ALTER TABLE alkstore.__alkstore_dead_jobs ADD COLUMN e int DEFAULT 1")
        await sql.execute("ALTER TABLE alkstore.__alkstore_dead_jobs DROP COLUMN e")
    stop.set()
    assert all(await asyncio.gather(*workers))


async def test_a_committed_write_with_an_unreadable_result_is_not_repeated(store, sql):
    """A table gains a column, so asyncpg can no longer decode the result of a prepared INSERT into
    it. The INSERT commits before the decoding fails. The store raises an error that says the
    outcome is unknown, and does not run the INSERT again.
    """
    await sql.execute("CREATE TABLE alkstore.log (n int)")
    log = Table("log", MetaData(), Column("n", Integer))
    # The whole row: once the table has a column more, asyncpg cannot read it.
    one = literal_column("1", Integer)
    statement = insert(log).values(n=one).returning(literal_column("log"))

    def write():
        return (yield statement, {}).count

    driver = store._runtime.engine._driver
    stepwise(write)
    # All on one connection, which remembers what the row looked like.
    assert 1 == await driver.run(Mode.WRITE, write)
    await sql.execute("ALTER TABLE alkstore.log ADD COLUMN more int")
    with pytest.raises(DatabaseError, match="unknown"):
        await driver.run(Mode.WRITE, write)
    assert 2 == await sql.fetchval("SELECT count(*) FROM alkstore.log")
