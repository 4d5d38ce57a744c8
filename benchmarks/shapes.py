"""Drain an App's tasks in this process."""

import asyncio
import gc
import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from alkstore_core import App, StopToken, Store

SLOTS = 10
TIMEOUT = 30


@dataclass(frozen=True)
class Shape:
    """How many tasks there are, their options, and whether each job has a lock of its own."""

    tasks: int = 1
    options: Mapping[str, Any] = field(default_factory=dict)
    locked: bool = False

    @property
    def names(self) -> list[str]:
        """The names of the tasks."""
        return [f"task{number}" for number in range(self.tasks)]


async def drain(store: Store, shape: Shape, jobs: int, seconds: float, *, plain: bool) -> float:
    """Return the job starts per second, until `jobs` have started or `seconds` have passed."""
    app, stop, loop = App(store, concurrency=SLOTS), StopToken(), asyncio.get_running_loop()
    starts: list[float] = []

    def work(number: int) -> None:  # noqa: ARG001 - the payload
        starts.append(now := time.perf_counter())
        if len(starts) >= jobs or (len(starts) > SLOTS and now - starts[0] > seconds):
            loop.call_soon_threadsafe(stop.stop)

    async def async_work(number: int) -> None:
        work(number)

    function = work if plain else async_work
    tasks = [app.task(function, name=name, **shape.options) for name in shape.names]
    for first in range(0, jobs, 500):
        await asyncio.gather(
            *(
                tasks[n % shape.tasks].using(lock=n if shape.locked else None).enqueue(n)
                for n in range(first, min(first + 500, jobs))
            )
        )
    gc.collect()  # Otherwise the garbage of the enqueues is collected during some of the drains.
    async with asyncio.timeout(TIMEOUT + seconds):
        await app.run(stop=stop, signals=False)
    # The first jobs wait for threads, connections and compiled statements.
    timed = starts[len(starts) // 10 :]
    return (len(timed) - 1) / (max(timed) - min(timed))


async def idle(store: Store, shape: Shape, seconds: float) -> float:
    """Return the share of a core that a worker with no jobs uses, after its start."""
    app, stop, started = App(store), StopToken(), asyncio.Event()

    async def work() -> None:
        started.set()

    tasks = [app.task(work, name=name) for name in shape.names]
    async with asyncio.timeout(TIMEOUT + 2 * seconds), asyncio.TaskGroup() as group:
        group.create_task(app.run(stop=stop, signals=False))
        await tasks[-1].enqueue()
        await started.wait()
        await asyncio.sleep(seconds / 2)
        cpu, start = time.process_time(), time.monotonic()
        await asyncio.sleep(seconds)
        share = (time.process_time() - cpu) / (time.monotonic() - start)
        stop.stop()
    return share
