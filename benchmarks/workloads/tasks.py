"""The cost of the task layer, compared with raw handlers."""

import gc
import time
from collections.abc import AsyncIterator
from typing import Any

from alkstore_core import StopToken, Store, open_store
from alkstore_core.worker import App
from benchmarks import shapes
from benchmarks.harness import BATCH, PAYLOAD, QUEUE, Bench, Sample, fill, workload
from benchmarks.shapes import Shape

SLOTS = 100
TARGETS = {"plain": 0.8, "unique": 0.5, "kept-result": 0.5}
SHAPES = {
    "100 tasks": (Shape(100), 0.8),
    "100 tasks in one named queue": (Shape(100, {"queue": "q"}), 0.6),
    "unreached global_concurrency": (Shape(1, {"global_concurrency": 1000}), 0.6),
    "unreached rate_limit": (Shape(1, {"rate_limit": "1000000/h"}), 0.6),
    "a free lock per job": (Shape(1, locked=True), 0.6),
}
"""Each shape, and the lowest acceptable ratio of its rate to that of one task."""


async def _drain(store: Store, jobs: int, kind: str) -> tuple[float, float]:
    """Return the jobs per second, and per second of this process's CPU time."""
    keep = "7d" if kind == "kept" else None
    app, stop, left = App(store, concurrency=SLOTS, keep_finished=keep), StopToken(), jobs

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


@workload("keep-finished")
async def keep_finished(bench: Bench) -> AsyncIterator[Sample]:
    """Compare drains with `keep_finished` on and off: at default settings, and at the top rate."""
    usual = []
    for keep in ("7d", None):
        with bench.database() as url:
            async with open_store(url) as store:
                shape, jobs = Shape(100, {"keep_finished": keep}), bench.count(6000, minimum=20)
                usual.append(await shapes.drain(store, shape, jobs, 3 * bench.scale, plain=True))
    yield Sample("on / off: 100 def tasks, 10 slots", "jobs/s", *usual, at_least=0.8)
    rates = {}
    for kind in ("plain", "kept"):
        with bench.database() as url:
            async with open_store(url) as store:
                await _drain(store, bench.count(SLOTS), kind)
                rates[kind] = await _drain(store, bench.count(10_000), kind)
    on, off = rates["kept"], rates["plain"]
    yield Sample("on / off: one async task, 100 slots", "jobs/s", on[0], off[0], at_least=0.8)


async def _shapes(bench: Bench, *, plain: bool) -> AsyncIterator[Sample]:
    async def measure(shape: Shape) -> float:
        with bench.database() as url:
            async with open_store(url) as store:
                jobs = bench.count(10_000, minimum=20)
                return await shapes.drain(store, shape, jobs, 2 * bench.scale, plain=plain)

    one = await measure(Shape())
    for name, (shape, target) in SHAPES.items():
        label = f"{'def' if plain else 'async def'}: {name} / one task"
        yield Sample(label, "jobs/s", await measure(shape), one, at_least=target)


@workload("plain-shapes")
def plain_shapes(bench: Bench) -> AsyncIterator[Sample]:
    """Compare many `def` tasks, unreached limits and free locks with one task, on 10 slots."""
    return _shapes(bench, plain=True)


@workload("async-shapes")
def async_shapes(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the same shapes for `async def` tasks."""
    return _shapes(bench, plain=False)


async def _idle(bench: Bench, count: int) -> float:
    """Return the CPU milliseconds per second of a worker with no jobs."""
    with bench.database() as url:
        async with open_store(url) as store:
            return 1000 * await shapes.idle(store, Shape(count), max(5 * bench.scale, 0.05))


@workload("idle-tasks")
async def idle_tasks(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the CPU time of an idle App with 300 tasks and with one."""
    one, many = await _idle(bench, 1), await _idle(bench, bench.count(300))
    yield Sample("idle CPU, 300 tasks / 1 task", "ms/s", many, one, at_most=2)
