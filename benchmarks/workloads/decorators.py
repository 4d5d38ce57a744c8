"""Compare `App.workflow` with `App.task`, on the same functions."""

import asyncio
import time
from collections.abc import AsyncIterator, Callable
from contextlib import nullcontext
from dataclasses import dataclass
from decimal import Decimal
from typing import Any

from alkstore_core import App, StopToken, current_job
from benchmarks.harness import Bench, Sample, workload
from benchmarks.proxy import hosted

JOBS = 300
STEPS = 5
ITEMS = 20
ORDER = ("workflow", "task", "task", "workflow")
"""In this order, a drift of the machine or a growing database affects both alike."""


@dataclass
class Line:
    """An argument of a step."""

    sku: str
    price: Decimal


LINES = [Line(f"sku-{n}", Decimal(n)) for n in range(ITEMS)]


def _price(lines: list[Line]) -> Decimal:
    time.sleep(0.002)
    return sum((line.price for line in lines), Decimal(0))


async def _steps() -> None:
    for n in range(STEPS):
        await current_job().step(f"step-{n}", _price, LINES[:3])


def _plain_steps() -> None:
    for n in range(STEPS):
        current_job().step_sync(f"step-{n}", _price, LINES[:3])


async def _batch() -> None:
    job = current_job()
    await job.map("lines", lambda line: job.step("price", _price, [line]), LINES)


async def _rate(url: str, decorator: str, function: Callable[[], Any], count: int) -> float:
    """Return the jobs per second of a worker with default settings."""
    app, stop = App(url), StopToken()
    task = getattr(app, decorator)(function, name=decorator, keep_result=60)
    worker = asyncio.create_task(app.run(stop=stop, signals=False))
    try:
        await (await task.enqueue()).result()
        start = time.perf_counter()
        refs = await app.enqueue_many([task.bind()] * count)
        for ref in reversed(refs[-20:]):
            await ref.result()
        return count / (time.perf_counter() - start)
    finally:
        stop.stop()
        await worker
        await app.close()


@workload("decorators", engines=["sqlite", "postgres"])
async def decorators(bench: Bench) -> AsyncIterator[Sample]:
    """Run workflows with steps of 2 ms under both decorators."""
    reach = hosted if bench.engine == "postgres" else nullcontext
    shapes: dict[str, tuple[Callable[[], Any], int]] = {
        "five steps, async": (_steps, bench.count(JOBS)),
        "five steps, plain": (_plain_steps, bench.count(JOBS)),
        "a map of 20 steps": (_batch, bench.count(JOBS // 3)),
    }
    for shape, (function, count) in shapes.items():
        rates = {"workflow": 0.0, "task": 0.0}
        with bench.database() as direct, reach(direct) as url:
            for decorator in ORDER:
                rates[decorator] += await _rate(url, decorator, function, count) * 2 / len(ORDER)
        name = f"@app.workflow / @app.task, {shape}"
        yield Sample(name, "jobs/s", rates["workflow"], reference=rates["task"], at_least=0.9)
