"""How evenly processes share SQLite's write lock."""

import time
from collections.abc import AsyncIterator
from functools import partial

from alkstore_core import open_store
from benchmarks.harness import PAYLOAD, QUEUE, Bench, Sample, rate, workload
from benchmarks.processes import Group, in_processes


async def _produce(url: str, seconds: float, callers: int, group: Group) -> tuple[float, float]:
    waits: list[float] = []

    async def enqueue() -> None:
        start = time.perf_counter()
        await queue.enqueue(PAYLOAD)
        waits.append(time.perf_counter() - start)

    async with open_store(url) as store:
        queue = store.queue(QUEUE)
        await group.ready()
        return await rate(enqueue, seconds, callers), max(waits)


@workload("fairness", engines=["sqlite"], repeat=False)
async def fairness(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the slowest and the fastest of ten processes that write to one file."""
    processes = min(10, bench.count(50, 2))
    for callers in (1, 10):
        with bench.database() as url:
            produce = partial(_produce, url, 8 * bench.scale, callers)
            rates, waits = zip(*await in_processes(*[produce] * processes), strict=True)
        name = f"{processes} processes, {callers} at once"
        yield Sample(f"{name}: slowest / fastest", "jobs/s", min(rates), max(rates), at_least=0.5)
        yield Sample(f"{name}: longest wait", "s", max(waits), at_most=1)
