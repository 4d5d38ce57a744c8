"""Postgres under production conditions: network delay, many workers, long transactions."""

import asyncio
import time
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial
from itertools import pairwise
from typing import Any, NamedTuple

from alkstore_core import EnqueueOpts, ManualClock, Queue, StopToken, Store, open_store
from alkstore_core.worker import App
from benchmarks.harness import (
    BATCH,
    PAYLOAD,
    QUEUE,
    Bench,
    Sample,
    fill,
    percentile,
    rate,
    workload,
)
from benchmarks.proxy import hosted, proxy
from benchmarks.workers import drain, running

TASKS = 20
PAUSES = {0.01: 2, 0.1: 10}
"""The seconds between jobs, and for how long they are sent."""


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
    """Compare 1 ms round trips and 3 ms commits with a direct connection."""
    with bench.database() as url:
        direct = await _rates(bench, url)
    with bench.database() as url, hosted(url) as delayed:
        rates = await _rates(bench, delayed)
    for name, value in rates.items():
        yield Sample(f"{name}: delayed / direct", "1/s", value, direct[name])


class _Cost(NamedTuple):
    per_job: float
    """All statements of the workers, the periodic ones included, divided by the jobs."""
    latency_ms: float


@asynccontextmanager
async def _raw_handlers(url: str, started: Callable[[], None]) -> AsyncIterator[None]:
    async def handle(_: dict[str, Any]) -> None:
        started()

    async with open_store(url) as store, running(store, handle):
        yield


def _app(store: Store, started: Callable[[], None]) -> tuple[App, list[Any]]:
    async def handle() -> None:
        started()

    app = App(store)
    return app, [app.task(handle, name=f"task{number}") for number in range(TASKS)]


@asynccontextmanager
async def _tasks(url: str, started: Callable[[], None]) -> AsyncIterator[None]:
    stop = StopToken()
    async with open_store(url) as store:
        serving = asyncio.create_task(_app(store, started)[0].run(stop=stop, signals=False))
        try:
            yield
        finally:
            stop.stop()
            await serving


async def _statements(bench: Bench, workers: int, *, tasks: bool) -> tuple[list[_Cost], float]:
    """Return the workers' cost at each of `PAUSES`, and their statements per idle second."""
    starts = asyncio.Queue[float]()
    async with AsyncExitStack() as stack:
        url = stack.enter_context(bench.database())
        producer = await stack.enter_async_context(open_store(url))
        counted, statements = stack.enter_context(proxy(url))
        for _ in range(workers):
            serve = _tasks if tasks else _raw_handlers
            await stack.enter_async_context(
                serve(counted, lambda: starts.put_nowait(time.perf_counter()))
            )
        senders = [partial(producer.queue(QUEUE).enqueue, PAYLOAD)]
        if tasks:
            senders = [task.enqueue for task in _app(producer, lambda: None)[1]]

        async def measure(pause: float, seconds: float) -> _Cost:
            before, times = statements.value, []
            for number in range(bench.count(round(seconds / pause), 2)):
                sent = time.perf_counter()
                await senders[number % len(senders)]()
                times.append(1000 * (await asyncio.wait_for(starts.get(), 60) - sent))
                await asyncio.sleep(pause)
            return _Cost((statements.value - before) / len(times), percentile(times, 50))

        await measure(0.1, 5)  # The workers finish starting.
        costs = [await measure(pause, seconds) for pause, seconds in PAUSES.items()]
        # Several checks run once a minute, so a shorter count would depend on when it began.
        before, seconds = statements.value, 60 * bench.scale
        await asyncio.sleep(seconds)
        return costs, (statements.value - before) / seconds


@workload("idle-workers", engines=["postgres"], default=False, repeat=False)
async def idle_workers(bench: Bench) -> AsyncIterator[Sample]:
    """Count the statements of 64 mostly idle workers, each with its own store."""
    workers = min(64, bench.count(320, 2))
    for kind, tasks in (("raw handler", False), (f"{TASKS} tasks", True)):
        one, one_idle = await _statements(bench, 1, tasks=tasks)
        many, many_idle = await _statements(bench, workers, tasks=tasks)
        name = f"{kind}, {{}}: {workers} workers / 1".format
        for pause, cost, alone in zip(PAUSES, many, one, strict=True):
            apart = name(f"jobs {pause * 1000:g} ms apart")
            yield Sample(apart, "statements/job", cost.per_job, alone.per_job)
        yield Sample(name("median start"), "ms", many[-1].latency_ms, one[-1].latency_ms)
        yield Sample(name("no jobs"), "statements/s", many_idle, one_idle)


@workload("due-together", default=False)
async def due_together(bench: Bench) -> AsyncIterator[Sample]:
    """Process 100,000 jobs that come due in the same second, and find the longest pause."""
    jobs, rates = bench.count(100_000), []
    for delay in (0, 60):
        clock, times = ManualClock(int(time.time())), list[float]()

        async def note(times: list[float] = times) -> None:
            times.append(time.perf_counter())

        with bench.database() as url:
            async with open_store(url, clock=clock) as store:
                for done in range(0, jobs, BATCH):
                    batch = [{"to": "ada@example.org"}] * min(BATCH, jobs - done)
                    await store.queue(QUEUE).enqueue_many(batch, EnqueueOpts(delay=delay))
                await clock.advance(delay)
                await note()
                rates.append(await drain(store, jobs, note, concurrency=100))
    pauses = [1000 * (later - earlier) for earlier, later in pairwise(times)]
    yield Sample("due together: first job", "ms", pauses[0])
    yield Sample("due together: longest pause", "ms", max(pauses))
    yield Sample("due together: drain / ready jobs", "jobs/s", rates[1], rates[0])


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
