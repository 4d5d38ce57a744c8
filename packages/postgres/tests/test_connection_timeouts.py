"""`pool_timeout` and `statement_timeout` limit how long a call waits."""

import asyncio

import pytest

from alkstore_core import DatabaseError
from alkstore_postgres import PostgresOpts, PostgresStore


async def test_a_pool_that_is_taken_is_an_error_in_time(postgres_url):
    """When open transactions hold every connection, each call ends with a `DatabaseError`."""
    opts = PostgresOpts(pool_size=2, pool_timeout=0.3)
    async with PostgresStore(postgres_url, opts=opts) as store:
        async with store.begin_tx(), store.begin_tx(), asyncio.timeout(5):
            outcomes = await asyncio.gather(
                *(store.queue("q").enqueue(n) for n in range(20)),
                store.queue("q").stats(),
                store.begin_tx().__aenter__(),
                return_exceptions=True,
            )
        assert {DatabaseError} == {type(outcome) for outcome in outcomes}
        assert all("pool_size" in str(outcome) for outcome in outcomes)
        assert 1 == len(await store.queue("q").enqueue_many([1]))


async def test_our_statements_wait_no_longer_than_they_may(postgres_url, sql):
    """A row that somebody else's transaction holds is a `DatabaseError` after the time-out."""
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
