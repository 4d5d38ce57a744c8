"""The cost of the task layer, compared with raw handlers."""

import asyncio
import gc
import time
from collections.abc import AsyncIterator
from typing import Any

from alkstore_core import StopToken, Store, open_store
from alkstore_core.worker import App
from benchmarks.harness import BATCH, PAYLOAD, QUEUE, Bench, Sample, fill, workload

SLOTS = 100
TARGETS = {"plain": 0.8, "unique": 0.5, "kept-result": 0.5}


async def _drain(store: Store, jobs: int, kind: str) -> tuple[float, float]:
    """Return the jobs per second, and per second of this process's CPU time."""
    app, stop, left = App(store, concurrency=SLOTS), StopToken(), jobs

    def count() -> int:
        nonlocal left
        left -= 1
        if not left:
            stop.stop()
        return left

    async def handler(_: Any) -> None:
        count()

    async def send(to: str, body: str) -> int:  # noqa: ARG001 - the keys of the payload
        return count()

    if kind == "raw":
        app.handler(QUEUE)(handler)
        await fill(store.queue(QUEUE), jobs)
    else:
        task = app.task(send, keep_result=600 if kind == "kept-result" else None)
        for first in range(0, jobs, BATCH):
            async with store.transaction() as tx:
                for number in range(first, min(first + BATCH, jobs)):
                    key = number if kind == "unique" else None
                    await task.using(tx=tx, unique_key=key).enqueue(**PAYLOAD)
    gc.collect()  # Otherwise the garbage of the enqueues is collected during some of the drains.
    wall, cpu = time.perf_counter(), time.process_time()
    await app.run(stop=stop, signals=False, schedules=False)
    return jobs / (time.perf_counter() - wall), jobs / (time.process_time() - cpu)


@workload("tasks")
async def tasks(bench: Bench) -> AsyncIterator[Sample]:
    """Compare how fast tasks and a raw handler drain a backlog."""
    rates = {}
    for kind in ("raw", *TARGETS):
        with bench.database() as url:
            async with open_store(url) as store:
                await _drain(store, bench.count(SLOTS), kind)
                rates[kind] = await _drain(store, bench.count(10_000), kind)
    for kind, target in TARGETS.items():
        name = f"{kind} task / raw handler"
        yield Sample(name, "jobs/s", rates[kind][0], rates["raw"][0], at_least=target)
        yield Sample(f"{name}, by CPU time", "jobs/s", rates[kind][1], rates["raw"][1])


async def _idle(bench: Bench, count: int) -> float:
    """Return the CPU milliseconds per second of a worker with no jobs."""
    seconds = max(5 * bench.scale, 0.05)
    with bench.database() as url:
        app, stop = App(url), StopToken()
        for number in range(count):
            app.task(lambda: None, name=f"task{number}")
        worker = asyncio.create_task(app.run(stop=stop, signals=False))
        await asyncio.sleep(seconds)
        before = time.process_time()
        await asyncio.sleep(seconds)
        used = time.process_time() - before
        stop.stop()
        await worker
    return 1000 * used / seconds


@workload("idle-tasks", repeat=False)
async def idle_tasks(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the CPU time of an idle App with 300 tasks and with one."""
    one, many = await _idle(bench, 1), await _idle(bench, bench.count(300))
    yield Sample("idle CPU, 300 tasks / 1 task", "ms/s", many, one, at_most=2)
