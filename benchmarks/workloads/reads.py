"""The statements of everyday reads, and how they grow with a store's tasks and streams."""

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import partial
from typing import Any

import httpx

from alkstore_core import App, ManualClock, Store, open_store
from alkstore_core.fleet import Fleet
from alkstore_core.overview import overview
from alkstore_core.web import status_app
from benchmarks.harness import Bench, Sample, workload
from benchmarks.proxy import proxy

PAGES = ("/", "/jobs", "/errors", "/retries")


async def _work(value: int) -> None:
    """Do nothing."""


async def _statements(counter: Any, call: Callable[[], Awaitable[object]]) -> int:
    """Return the fewest statements of three calls, which leaves out those of new connections."""
    counts = []
    for _ in range(3):
        before = counter.value
        await call()
        counts.append(counter.value - before)
    return int(min(counts))


async def _page(store: Store, path: str) -> None:
    transport = httpx.ASGITransport(status_app(store, token=None, insecure_without_token=True))
    async with httpx.AsyncClient(transport=transport, base_url="http://test") as client:
        (await client.get(path)).raise_for_status()


@workload("statements", engines=["postgres"], repeat=False)
async def statements(bench: Bench) -> AsyncIterator[Sample]:
    """Count the statements of a job's calls, and of the pages, with 100 tasks."""
    with bench.database() as url, proxy(url) as (counted, counter):
        async with open_store(counted) as store:
            app = App(store)
            tasks = [app.task(_work, name=f"task{n}") for n in range(bench.count(100))]
            ref, *_ = await app.enqueue_many(task.bind(1) for task in tasks)

            async def cancel() -> None:
                await (await tasks[0].enqueue(1)).cancel()

            count = partial(_statements, counter)
            yield Sample(
                "status of a waiting job", "statements", await count(ref.status), at_most=2
            )
            yield Sample("enqueue and cancel", "statements", await count(cancel))
            for path in PAGES:
                yield Sample(f"GET {path}", "statements", await count(partial(_page, store, path)))


@workload("many-streams", engines=["postgres"], repeat=False)
async def many_streams(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the statements for 3,000 streams and for 300. Each has a consumer that lags."""
    from alkstore_core.prometheus import metrics_text  # noqa: PLC0415 - Only this one needs it.

    few, counts = bench.count(300), []
    with bench.database() as url, proxy(url) as (counted, counter):
        async with open_store(counted) as store:
            reads = {
                "metrics": partial(metrics_text, store),
                "overview": partial(overview, store),
                "consumers": Fleet(store).consumers,
            }
            for numbers in (range(few), range(few, 10 * few)):
                async with store.transaction() as tx:
                    for number in numbers:
                        await tx.publish_tx(f"tenant-{number}", {})
                        await tx.save_offset_tx(f"tenant-{number}", "ledger", 0)
                counts.append({name: await _statements(counter, reads[name]) for name in reads})
    for name, before in counts[0].items():
        yield Sample(f"{name}, ten times the streams", "statements", counts[1][name], before)


def _test_seconds(tasks: int, tests: int) -> float:
    """Return the CPU time of tests that each enqueue and drain one job."""
    from alkstore_mem import MemStore  # noqa: PLC0415 - The other workloads run without it.
    from alkstore_mem.testing import drain  # noqa: PLC0415

    app = App("mem:")
    *_, task = [app.task(_work, name=f"task{number}") for number in range(tasks)]

    async def test() -> None:
        async with MemStore(clock=ManualClock()) as store:
            with app.use_store(store):
                await task.enqueue(1)
                await drain(app)

    asyncio.run(test())
    start = time.process_time()
    for _ in range(tests):
        asyncio.run(test())
    return (time.process_time() - start) / tests


@workload("drain", engines=["sqlite"])
async def drain_time(bench: Bench) -> AsyncIterator[Sample]:
    """Compare a test's CPU time in an App with 200 tasks and in one with a single task."""
    many, one = [await asyncio.to_thread(_test_seconds, n, bench.count(30)) for n in (200, 1)]
    yield Sample("drain, 200 tasks / 1", "ms", 1000 * many, 1000 * one, at_most=5)
