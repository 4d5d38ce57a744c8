"""Compare `job.map` with `asyncio.gather`."""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import nullcontext

from alkstore_core import App, StopToken, current_job
from benchmarks.harness import Bench, Sample, workload
from benchmarks.proxy import hosted

ITEMS = 900
STEP_S = 0.002


async def _batch(count: int, limit: int | None, with_map: bool) -> float:
    """Run one step for each item, and return the items per second."""
    job, slots = current_job(), asyncio.Semaphore(limit) if limit else nullcontext()

    async def one(item: int) -> int:
        return await job.step(f"item-{item}", asyncio.sleep, STEP_S, item)

    async def limited(item: int) -> int:
        async with slots:
            return await one(item)

    start = time.perf_counter()
    if with_map:
        await job.map("batch", one, range(count), concurrency=limit)
    else:
        await asyncio.gather(*map(limited, range(count)))
    return count / (time.perf_counter() - start)


@workload("branches", engines=["sqlite", "postgres"])
async def branches(bench: Bench) -> AsyncIterator[Sample]:
    """Run 900 steps of 2 ms in one workflow, with `job.map` and with `asyncio.gather`."""
    count = min(bench.count(ITEMS), ITEMS)
    reach = hosted if bench.engine == "postgres" else nullcontext
    with bench.database() as direct, reach(direct) as url:
        app, stop = App(url), StopToken()
        batch = app.task(name="batch", keep_result=60)(_batch)
        worker = asyncio.create_task(app.run(stop=stop, signals=False))
        try:
            await (await batch.enqueue(20, None, with_map=False)).result()
            for limit in (10, None):
                ours = await (await batch.enqueue(count, limit, with_map=True)).result()
                theirs = await (await batch.enqueue(count, limit, with_map=False)).result()
                name = f"job.map / asyncio.gather, {limit or 'all'} at a time"
                yield Sample(name, "items/s", ours, reference=theirs, at_least=1)
        finally:
            stop.stop()
            await worker
            await app.close()
