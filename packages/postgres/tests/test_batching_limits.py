"""Concurrent calls share commits across options, within a size limit and within their timeouts."""

import asyncio
import random

import pytest
from full_pool import without_spare
from opentelemetry.sdk.trace import TracerProvider

from alkstore_core import DatabaseError, EnqueueOpts, ManualClock, QueueOpts
from alkstore_core.otel import instrument
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres import _session as session
from alkstore_postgres._connection import batching as coalescing
from alkstore_postgres._connection import driver
from alkstore_postgres._connection.pool import Connections

JOBS, EVENTS = "alkstore.__alkstore_jobs", "alkstore.__alkstore_events"
COMMITS = "SELECT count(DISTINCT xmin::text) FROM {}"


@pytest.fixture
def inserts(monkeypatch):
    """The INSERT statements that auto-commit calls send."""
    sent, execute = [], driver.execute

    def record(raw, request, time_limit):
        if "INSERT" in request.sql:
            sent.append(request)
        return execute(raw, request, time_limit)

    monkeypatch.setattr(driver, "execute", record)
    return sent


@pytest.mark.slow
@pytest.mark.oldest
async def test_a_mixed_batch_stores_what_single_calls_store(postgres_url, sql):
    """Concurrent enqueues with different queues, options and headers share one commit, and store
    the same rows as separate calls do.
    """
    pick = random.Random(3).choice
    async with PostgresStore(postgres_url, clock=ManualClock(1000)) as store:
        tuned = QueueOpts(visibility_timeout_s=7, backoff_base_s=8, dead_letter_retention_s=9)
        queues = [store.queue("a"), store.queue("a", tuned), store.queue("NULL")]
        times = [
            {},
            {"delay": 0},
            {"delay": 5},
            {"delay": 2**63 - 1},
            {"run_at": 3},
            {"run_at": 2000},
        ]
        calls = [
            (
                pick(queues),
                [f'ü"\\{n}', n][: pick([1, 2])],
                EnqueueOpts(
                    priority=pick([0, -(2**63), 5]),
                    max_attempts=pick([None, 2**40]),
                    expires=pick([None, 60, 2**63 - 1]),
                    headers=pick([None, {"k": f"{{é,{n}}}"}]),
                    **pick(times),
                ),
            )
            for n in range(40)
        ]
        together = await asyncio.gather(*(queue.enqueue_many(*args) for queue, *args in calls))
        assert 1 == await sql.fetchval(COMMITS.format(JOBS))
        row = f"SELECT to_jsonb(job) - 'id' - 'made_ready' FROM {JOBS} job WHERE id = $1"
        for ids, (queue, *args) in zip(together, calls, strict=True):
            for merged, alone in zip(ids, await queue.enqueue_many(*args), strict=True):
                assert await sql.fetchval(row, alone) == await sql.fetchval(row, merged)


@pytest.mark.slow
@pytest.mark.oldest
async def test_traced_calls_share_commits(store, sql):
    """With tracing on, concurrent enqueues and publishes still share a commit, and each job or
    event keeps its own trace context.
    """
    instrument(store, tracer_provider=TracerProvider())
    for write, table in ((store.queue("q").enqueue, JOBS), (store.stream("s").publish, EVENTS)):
        await asyncio.gather(*map(write, range(15)))
        assert 1 == await sql.fetchval(COMMITS.format(table))
        assert 15 == await sql.fetchval(f"SELECT count(DISTINCT headers) FROM {table}")


async def test_large_batches_are_split_into_several_inserts(store, sql, inserts, monkeypatch):
    """The payload limit for one INSERT is set to 25,000 bytes, and `enqueue_many` is given seven
    payloads of 90,000 bytes in total. It stores them with four INSERTs and one commit.
    `publish_many` and concurrent single calls are split in the same way.
    """
    monkeypatch.setattr(coalescing, "MAX_BYTES", 25_000)
    monkeypatch.setattr(session, "MAX_BYTES", 25_000)
    payloads = [*(str(n) * 10_000 for n in range(6)), "x" * 30_000]
    queue, stream = store.queue("q"), store.stream("s")
    for one, many, table, key in (
        (queue.enqueue, queue.enqueue_many, JOBS, "id"),
        (stream.publish, stream.publish_many, EVENTS, '"offset"'),
    ):
        inserts.clear()
        ids = await many(payloads)
        assert (4, 1) == (len(inserts), await sql.fetchval(COMMITS.format(table)))
        ids += await asyncio.gather(*map(one, payloads))
        assert 8 == len(inserts)
        stored = dict(await sql.fetch(f"SELECT {key}, payload FROM {table}"))
        assert payloads * 2 == [stored[id_][1:-1].decode() for id_ in ids]


@pytest.mark.slow
@pytest.mark.oldest
@pytest.mark.usefixtures("store")
async def test_statement_timeouts_do_not_add_up(postgres_url, sql, inserts, monkeypatch):
    """Thirty concurrent enqueues are merged into batches of three, while another transaction has
    locked the jobs table. When the first batches hit the statement timeout, all 30 calls fail. The
    remaining batches are not sent, so they do not each wait for a timeout too.
    """
    monkeypatch.setattr(coalescing, "MOST", 3)
    async with PostgresStore(postgres_url, opts=PostgresOpts(statement_timeout=0.5)) as store:
        async with sql.transaction():
            await sql.execute(f"LOCK TABLE {JOBS}")
            calls = map(store.queue("q").enqueue, range(30))
            errors = await asyncio.gather(*calls, return_exceptions=True)
        assert all(isinstance(e, DatabaseError) and "timeout" in str(e) for e in errors)
        assert len(inserts) <= coalescing.LANES
        assert 0 == (await store.queue("q").stats()).ready


@pytest.mark.slow
@pytest.mark.oldest
async def test_pool_timeouts_do_not_add_up(postgres_url, monkeypatch):
    """Thirty concurrent `publish` calls are made while a store's connections are all in use.
    They wait for a connection at the same time rather than in turn, so all of them fail after one
    `pool_timeout`.
    """
    events, take = [], Connections.take

    async def record(self, **options):
        events.append("began")
        try:
            return await take(self, **options)
        finally:
            events.append("ended")

    monkeypatch.setattr(Connections, "take", record)
    monkeypatch.setattr(coalescing, "MOST", 3)
    opts = PostgresOpts(pool_size=1, pool_timeout=0.2)
    async with (
        PostgresStore(postgres_url, opts=opts) as store,
        store.begin_tx(),
        without_spare(store),
    ):
        events.clear()
        calls = [store.stream(f"s{n % 5}").publish(n) for n in range(30)]
        errors = await asyncio.gather(*calls, return_exceptions=True)
        assert all("pool_timeout" in str(error) for error in errors)
        assert ["began"] * 5 + ["ended"] * 5 == events


@pytest.mark.slow
@pytest.mark.oldest
@pytest.mark.usefixtures("store")
async def test_a_locked_job_fails_only_its_own_ack(postgres_url, sql):
    """Three concurrent acks are merged into one statement, which times out because another
    transaction has locked one of the three jobs. Only the locked job's ack raises, and the other
    two succeed.
    """
    async with PostgresStore(postgres_url, opts=PostgresOpts(statement_timeout=0.7)) as store:
        ids = await store.queue("q").enqueue_many(range(3))
        handles = await store.queue("q").claim_batch("w", 3)
        async with sql.transaction():
            await sql.execute(f"SELECT FROM {JOBS} WHERE id = $1 FOR UPDATE", ids[0])
            first, *rest = await asyncio.gather(*(h.ack() for h in handles), return_exceptions=True)
        assert isinstance(first, DatabaseError)
        assert [True, True] == rest
