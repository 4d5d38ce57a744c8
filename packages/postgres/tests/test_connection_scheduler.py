"""A scheduler has a connection of its own while it runs."""

import asyncio

import pytest

from alkstore_core import StopToken
from alkstore_postgres import PostgresOpts, PostgresStore

pytestmark = pytest.mark.slow

SESSIONS = """
SELECT count(*) FROM pg_stat_activity
WHERE datname = current_database() AND application_name LIKE 'alkstore%'
"""


async def test_scheduler_runs_while_transactions_hold_the_whole_pool(postgres_url, sql):
    """Open transactions hold every connection in a store's pool. `run_schedules` still enqueues
    scheduled jobs, because it opens a separate connection. After `run_schedules` is stopped, the
    lock that made it the active scheduler is released.
    """
    opts = PostgresOpts(pool_size=2, pool_timeout=0.2)
    stop = StopToken()
    async with PostgresStore(postgres_url, opts=opts) as store:
        await store.schedule("often", "@every 1s", "q", 1)
        async with store.begin_tx(), store.begin_tx(), asyncio.timeout(20):
            running = asyncio.create_task(store.run_schedules(stop))
            count = "SELECT count(*) FROM alkstore.__alkstore_jobs"
            while await sql.fetchval(count) < 2:  # noqa: ASYNC110 - the pool is held
                await asyncio.sleep(0.05)
            assert await sql.fetchval(SESSIONS) <= 2 + 1 + 1
            stop.stop()
            await running
        assert [] == await store.locks()
    assert 0 == await sql.fetchval(SESSIONS)
