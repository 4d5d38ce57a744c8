"""`pool_timeout` and `statement_timeout` limit how long a call waits."""

import asyncio

import pytest
from full_pool import without_spare

from alkstore_core import DatabaseError
from alkstore_postgres import PostgresOpts, PostgresStore


@pytest.mark.slow
@pytest.mark.oldest
async def test_calls_time_out_when_no_connection_is_free(postgres_url):
    """Transactions hold a store's pool, and its spare connection is busy. Any call waits for
    `pool_timeout` and then raises a DatabaseError that mentions `pool_size`. Calls work again once
    the transactions have ended.
    """
    opts = PostgresOpts(pool_size=2, pool_timeout=0.3)
    async with PostgresStore(postgres_url, opts=opts) as store:
        async with store.begin_tx(), store.begin_tx(), without_spare(store), asyncio.timeout(5):
            outcomes = await asyncio.gather(
                *(store.queue("q").enqueue(n) for n in range(20)),
                store.queue("q").stats(),
                store.begin_tx().__aenter__(),
                return_exceptions=True,
            )
        assert {DatabaseError} == {type(outcome) for outcome in outcomes}
        assert all("pool_size" in str(outcome) for outcome in outcomes)
        assert 1 == len(await store.queue("q").enqueue_many([1]))


@pytest.mark.slow
@pytest.mark.oldest
async def test_a_call_blocked_by_a_row_lock_times_out(postgres_url, sql):
    """An ack of a job that another transaction has locked raises after `statement_timeout`, and
    succeeds once the lock is released.
    """
    opts = PostgresOpts(statement_timeout=0.3)
    async with PostgresStore(postgres_url, opts=opts) as store:
        await store.queue("q").enqueue(1)
        handle = await store.queue("q").claim_one("w")
        async with sql.transaction():
            await sql.execute("SELECT FROM alkstore.__alkstore_jobs FOR UPDATE")
            async with asyncio.timeout(5):
                with pytest.raises(DatabaseError, match="timeout"):
                    await handle.ack()
        assert await handle.ack()
