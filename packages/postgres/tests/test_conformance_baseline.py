"""The plain asyncpg baseline against which the conformance suite measures the engine's speed."""

from typing import get_args

import pytest

from alkstore_contract import RawWorkload
from alkstore_contract._bench.rounds import WORKLOADS, Pace, sample
from alkstore_postgres._baseline import POOL, raw_pool, raw_rows
from alkstore_postgres.contract import SERVER, PostgresHarness

TINY = Pace(rounds=3, slices=1, seconds=0.001, wakes=2)
BY_NAME = {workload.name: workload for workload in WORKLOADS}


@pytest.mark.slow
@pytest.mark.parametrize("workload", get_args(RawWorkload))
def test_each_workload_runs_on_the_store_and_on_plain_asyncpg(workload, postgres_url, monkeypatch):
    """The conformance suite times each workload twice: on a Postgres store, and on a baseline
    written in plain asyncpg. In a tiny run of any workload, both measured rates are above zero.
    """
    monkeypatch.setenv(SERVER, postgres_url)
    found = sample(PostgresHarness(), BY_NAME[workload], TINY)
    assert found.raw > 0
    assert found.engine > 0


async def test_producers_share_a_pool_of_ten(store, postgres_url, sql):
    """`raw_pool`, the plain asyncpg producer that the engine's speed is compared with, opens ten
    connections. A job that it enqueues is counted as ready by a real store.
    """
    count = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()"
    before = await sql.fetchval(count)
    async with raw_pool(postgres_url, "alkstore", b"1") as pool:
        assert before + POOL == await sql.fetchval(count)
        await pool.enqueue()
    assert 1 == (await store.queue("bench").stats()).ready


async def test_a_raw_claim_takes_the_jobs_that_a_claim_would_take(store, postgres_url):
    """`raw_rows`, the plain asyncpg worker that the engine's speed is compared with, claims the
    first three of five jobs, as a store would. A real store then claims the fourth.
    """
    queue = store.queue("bench")
    ids = await queue.enqueue_many(range(5))
    async with raw_rows(postgres_url, "alkstore", b"1") as [rows]:
        claimed = await rows.claim(3)
        assert ids[:3] == sorted(row["id"] for row in claimed)
        handle = await queue.claim_one("w")
        assert ids[3] == handle.job.id
        await rows.delete(claimed)
        assert 2 == await rows.claim_and_delete() + (await queue.stats()).processing
    assert 0 == (await queue.stats()).ready
