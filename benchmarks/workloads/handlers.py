"""Worker throughput with different kinds of handlers."""

import asyncio
import time
from collections.abc import AsyncIterator
from random import Random

from alkstore_core import open_store
from benchmarks.harness import QUEUE, Bench, Sample, fill, workload
from benchmarks.workers import drain

SLOTS = 100


@workload("worker")
async def worker(bench: Bench) -> AsyncIterator[Sample]:
    """Compare a worker with a loop of `claim_batch` and `ack_batch`."""
    jobs = bench.count(10_000)
    with bench.database() as url:
        async with open_store(url) as store:
            queue = store.queue(QUEUE)
            await fill(queue, jobs)
            start = time.perf_counter()
            while handles := await queue.claim_batch("bench", SLOTS):
                await queue.ack_batch(handles, "bench")
            reference = jobs / (time.perf_counter() - start)
            await fill(queue, jobs)
            value = await drain(store, jobs, concurrency=SLOTS)
    yield Sample("worker / batch loop", "jobs/s", value, reference)


@workload("waiting-handlers")
async def waiting_handlers(bench: Bench) -> AsyncIterator[Sample]:
    """Compare handlers that wait 0 to 20 ms with the capacity of their 100 slots."""
    jobs, random = bench.count(8000), Random(0)
    waits = [random.uniform(0, 0.02) for _ in range(jobs)]
    capacity = SLOTS * jobs / sum(waits)

    async def wait() -> None:
        await asyncio.sleep(waits.pop())

    with bench.database() as url:
        async with open_store(url) as store:
            await fill(store.queue(QUEUE), jobs)
            value = await drain(store, jobs, wait, concurrency=SLOTS)
    yield Sample("waiting handlers / slot capacity", "jobs/s", value, capacity, at_least=0.85)


@workload("sync-handlers")
async def sync_handlers(bench: Bench) -> AsyncIterator[Sample]:
    """Compare `def` handlers with `async def` handlers at the default concurrency."""
    jobs = bench.count(2000)
    with bench.database() as url:
        async with open_store(url) as store:
            await fill(store.queue(QUEUE), jobs)
            reference = await drain(store, jobs)
            await fill(store.queue(QUEUE), jobs)
            value = await drain(store, jobs, lambda: None)
    yield Sample("def handlers / async handlers", "jobs/s", value, reference, at_least=0.75)
