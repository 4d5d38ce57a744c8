"""The CPU time of an enqueue in eager mode, as an App declares more tasks."""

import asyncio
import time
from collections.abc import AsyncIterator

from alkstore_core import App
from benchmarks.harness import Bench, Sample, workload


def _cpu_ms(url: str, tasks: int, calls: int) -> float:
    from alkstore_mem.testing import eager  # noqa: PLC0415 - The other workloads run without it.

    app = App(url)
    *_, task = (app.task(lambda: None, name=f"task{number}") for number in range(tasks))
    try:
        with eager(app):
            task.enqueue_sync()
            start = time.process_time()
            for _ in range(calls):
                task.enqueue_sync()
            return (time.process_time() - start) / calls * 1000
    finally:
        app.close_sync()


@workload("eager", engines=("sqlite",), default=False)
async def eager_enqueues(bench: Bench) -> AsyncIterator[Sample]:
    """Measure an eager enqueue with 1, 100 and 1,000 declared tasks."""
    alone = None
    for tasks in 1, 100, 1000:
        with bench.database() as url:
            cost = await asyncio.to_thread(_cpu_ms, url, bench.count(tasks), bench.count(40))
        alone = alone or cost
        yield Sample(f"CPU per eager enqueue, {tasks:,} declared", "ms", cost, alone, at_most=1.5)
