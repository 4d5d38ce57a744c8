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


async def test_the_baseline_producer_opens_ten_connections_and_enqueues_a_real_job(
    store, postgres_url, sql
):
    """Benchmarks compare alkstore with a baseline producer, `raw_pool`, that is written in plain
    asyncpg. Opening it creates ten connections. A job that it enqueues is counted as ready by a
    real store.
    """
    count = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()"
    before = await sql.fetchval(count)
    async with raw_pool(postgres_url, "alkstore", b"1") as enqueue:
        assert before + POOL == await sql.fetchval(count)
        await enqueue()
    assert 1 == (await store.queue("bench").stats()).ready


async def test_the_baseline_worker_claims_the_jobs_that_a_store_would_claim(store, postgres_url):
    """Benchmarks compare alkstore with a baseline worker, `raw_rows`, that is written in plain
    asyncpg. Asked for three of five jobs, it claims the first three, as a store would. A real store
    then claims the fourth.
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
