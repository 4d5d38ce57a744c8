"""Run alkstore's `Worker` in a benchmark."""

import asyncio
import inspect
import itertools
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Any

from alkstore_core import StopToken, Store
from alkstore_core.worker import Worker
from benchmarks.harness import QUEUE


@asynccontextmanager
async def running(store: Store, handler: Any, **options: Any) -> AsyncIterator[None]:
    """Run a worker for the duration of the block."""
    stop = StopToken()
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(Worker(store, QUEUE, handler, **options).run(stop))
        yield
        stop.stop()


async def _nothing() -> None:
    pass


async def drain(
    store: Store, jobs: int, work: Callable[[], Any] = _nothing, **options: Any
) -> float:
    """Process at least `jobs` waiting jobs and return the rate, acknowledgements included."""
    loop, finished, counter = asyncio.get_running_loop(), asyncio.Event(), itertools.count(1)

    def sync_handler(_: dict[str, Any]) -> None:
        work()
        if next(counter) == jobs:
            loop.call_soon_threadsafe(finished.set)

    async def async_handler(_: dict[str, Any]) -> None:
        await work()
        if next(counter) == jobs:
            finished.set()

    handler = async_handler if inspect.iscoroutinefunction(work) else sync_handler
    start = time.perf_counter()
    async with asyncio.timeout(600), running(store, handler, **options):
        await finished.wait()
    return (next(counter) - 1) / (time.perf_counter() - start)
