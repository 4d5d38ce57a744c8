"""Postgres under production conditions: network delay, many workers, long transactions."""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial
from typing import Any

from alkstore_core import Queue, Store, open_store
from benchmarks.harness import PAYLOAD, QUEUE, Bench, Sample, fill, percentile, rate, workload
from benchmarks.proxy import proxy
from benchmarks.workers import drain, running


@asynccontextmanager
async def connect(url: str) -> AsyncIterator[Any]:
    """Open a plain asyncpg connection."""
    import asyncpg  # noqa: PLC0415

    connection = await asyncpg.connect(url)
    try:
        yield connection
    finally:
        await connection.close()


async def _rates(bench: Bench, url: str) -> dict[str, float]:
    rates, jobs = {}, bench.count(3000)
    async with connect(url) as connection:
        await connection.execute("CREATE TABLE probe (n int)")
        for name, sql in (("round trip", "SELECT 1"), ("commit", "INSERT INTO probe VALUES (1)")):
            rates[f"asyncpg {name}"] = await rate(partial(connection.execute, sql), bench.scale / 4)
    async with open_store(url) as store:
        queue = store.queue(QUEUE)
        for slots in (10, 100):
            rates["bulk enqueue"] = await fill(queue, jobs)
            rates[f"drain, {slots} slots"] = await drain(store, jobs, concurrency=slots)
        for callers in (1, 50):
            enqueue = partial(queue.enqueue, PAYLOAD)
            rates[f"enqueue, {callers} at once"] = await rate(enqueue, bench.scale, callers)
    return rates


@workload("network", engines=["postgres"], default=False)
async def network(bench: Bench) -> AsyncIterator[Sample]:
    """Compare 1 ms round trips and 5 ms commits with a direct connection."""
    with bench.database() as url:
        direct = await _rates(bench, url)
    with bench.database() as url:
        async with connect(url) as connection:
            database = await connection.fetchval("SELECT quote_ident(current_database())")
            for setting in ("commit_delay = 5000", "commit_siblings = 0"):
                await connection.execute(f"ALTER DATABASE {database} SET {setting}")
        async with proxy(url, round_trip=0.001) as (delayed, _):
            rates = await _rates(bench, delayed)
    for name, value in rates.items():
        yield Sample(f"{name}: delayed / direct", "1/s", value, direct[name])


async def _statements(bench: Bench, workers: int, pause: float) -> tuple[float, float]:
    """Return the workers' statements per job and per idle second. The producer is not counted."""
    jobs, handled = bench.count(round(4 / pause), 2), asyncio.Semaphore(0)

    async def handle(_: dict[str, Any]) -> None:
        handled.release()

    async with AsyncExitStack() as stack:
        url = stack.enter_context(bench.database())
        producer = await stack.enter_async_context(open_store(url))
        counted, statements = await stack.enter_async_context(proxy(url))
        for _ in range(workers):
            store = await stack.enter_async_context(open_store(counted))
            await stack.enter_async_context(running(store, handle))
        for _ in range(2):  # The first pass is a warm-up.
            statements.value = 0
            for _ in range(jobs):
                await producer.queue(QUEUE).enqueue(PAYLOAD)
                await asyncio.wait_for(handled.acquire(), 60)
                await asyncio.sleep(pause)
        busy, seconds = statements.value, 5 * bench.scale
        await asyncio.sleep(seconds)
        return busy / jobs, (statements.value - busy) / seconds


@workload("idle-workers", engines=["postgres"], default=False, repeat=False)
async def idle_workers(bench: Bench) -> AsyncIterator[Sample]:
    """Count the statements of 64 mostly idle workers on one queue, each with its own store."""
    workers = min(64, bench.count(320, 2))
    for pause in (0.01, 0.1):
        one, many = await _statements(bench, 1, pause), await _statements(bench, workers, pause)
        name = f"jobs {pause * 1000:g} ms apart: {workers} workers / 1"
        yield Sample(name, "statements/job", many[0], one[0])
    yield Sample(f"no jobs: {workers} workers / 1", "statements/s", many[1], one[1])


async def _claim_p95(queue: Queue, claims: int) -> float:
    await fill(queue, claims)
    times = []
    for _ in range(claims):
        start = time.perf_counter()
        handle = await queue.claim_one("bench")
        times.append(1000 * (time.perf_counter() - start))
        assert handle is not None
        await handle.ack()
    return percentile(times, 95)


@workload("old-snapshot", engines=["postgres"], default=False)
async def old_snapshot(bench: Bench) -> AsyncIterator[Sample]:
    """Time claims before and after 100,000 jobs whose rows a long transaction keeps."""
    jobs, claims = bench.count(100_000), bench.count(200, 20)
    with bench.database() as url:
        async with open_store(url) as store, connect(url) as reader:
            queue = store.queue(QUEUE)
            await reader.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
            before = await _claim_p95(queue, claims)
            await fill(queue, jobs)
            await drain(store, jobs, concurrency=100)
            after = await _claim_p95(queue, claims)
    yield Sample("old snapshot, claim p95: after / before", "ms", after, before, at_most=5)


async def _drain_burst(bench: Bench, url: str, store: Store) -> float:
    async with store, connect(url) as connection:
        await connection.execute("ALTER TABLE alkstore.__alkstore_jobs SET (autovacuum_enabled=0)")
        await store.queue("other").enqueue(PAYLOAD)
        await connection.execute("VACUUM ANALYZE")
        queue = store.queue(QUEUE)
        for _ in range(30):
            await fill(queue, 2, {})
            await drain(store, 2)
        await fill(queue, bench.count(100_000))
        return await drain(store, bench.count(20_000), concurrency=10)


@workload("burst", engines=["postgres"], default=False)
async def burst(bench: Bench) -> AsyncIterator[Sample]:
    """Process a burst of 100,000 jobs with plans that were cached for an idle queue."""
    from sqlalchemy.ext.asyncio import create_async_engine  # noqa: PLC0415

    from alkstore_postgres import PostgresStore  # noqa: PLC0415

    with bench.database() as url:
        own = await _drain_burst(bench, url, PostgresStore(url))
    with bench.database() as url:
        engine = create_async_engine(url.replace("postgresql:", "postgresql+asyncpg:", 1))
        shared = await _drain_burst(bench, url, PostgresStore(engine))
        await engine.dispose()
    yield Sample("burst: application's engine / own pool", "jobs/s", shared, own)
