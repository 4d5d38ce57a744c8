"""The CPU time for each item of a `job.map` whose branches wait, in a long and a short list."""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator
from typing import Any

from alkstore_core import App, StopToken, current_job
from benchmarks.harness import Bench, Sample, workload

SHAPES = ("a child", "a child of 50 ms", "a message", "an inner map", "a child, with a hook")


async def _child(seconds: float) -> None:
    await asyncio.sleep(seconds)


async def cpu_ms(url: str, shape: str, count: int) -> float:
    """Return the milliseconds of CPU time for each item, on a worker with the default settings."""
    app = App(url, around=[contextlib.nullcontext] if "hook" in shape else [])
    child = app.task(name="child")(_child)

    async def call(_: int) -> None:
        await current_job().call("child", child.bind(0.05 if "50 ms" in shape else 0.0))

    async def ask(item: int) -> None:
        await asked.put(item)

    async def receive(item: int) -> None:
        await current_job().step("ask", ask, item)
        await current_job().receive(f"reply-{item}")

    async def nested(_: int) -> None:
        await current_job().map("inner", call, [0, 1])

    @app.workflow(name="parent", keep_result=60)
    async def parent(items: int) -> None:
        branch = {"a message": receive, "an inner map": nested}.get(shape, call)
        await current_job().map("items", branch, list(range(items)))

    async def run(items: int) -> None:
        ref: Any = await parent.enqueue(items)
        for _ in range(items if shape == "a message" else 0):
            await ref.send(f"reply-{await asked.get()}", None)
        await ref.result()

    asked, stop = asyncio.Queue[int](), StopToken()
    worker = asyncio.create_task(app.run(stop=stop, signals=False))
    try:
        await run(1)
        start = time.process_time()
        await run(count)
        return 1000 * (time.process_time() - start) / count
    finally:
        stop.stop()
        await worker
        await app.close()


@workload("waiting-branches", default=False)
async def waiting_branches(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the CPU time for each item of a `job.map` of 700 waiting branches with that of 70."""
    for shape in SHAPES[: bench.count(len(SHAPES))]:
        costs = []
        for count in (700, 70):
            with bench.database() as url:
                costs.append(await cpu_ms(url, shape, min(bench.count(count), count)))
        yield Sample(f"700 / 70 items that wait for {shape}", "ms of CPU", *costs, at_most=1.8)
