"""Compare the children of `job.batch` with plain jobs, and time their counts and their cancel."""

import time
from collections.abc import AsyncIterator, Awaitable, Iterator

from alkstore_core import App, Call, current_job
from benchmarks.harness import Bench, Sample, workload

CHILDREN = 50_000
PAGE = 1000


async def _cpu_seconds(work: Awaitable[object]) -> float:
    start = time.process_time()
    await work
    return time.process_time() - start


@workload("batches", engines=["sqlite", "postgres"])
async def batches(bench: Bench) -> AsyncIterator[Sample]:
    """Run 50,000 empty jobs as a batch and on their own, from the enqueue to the end."""
    count = bench.count(CHILDREN)
    with bench.database() as url:
        app = App(url, concurrency=100)

        @app.task(name="row")
        async def row(number: int) -> None:
            pass

        def rows(delay: int) -> Iterator[Call[None]]:
            return map((row.using(delay=delay) if delay else row).bind, range(count))

        @app.workflow(name="parent")
        async def parent(delay: int) -> None:
            await current_job().batch("rows", rows, delay)

        async def run_plain() -> None:
            for start in range(0, count, PAGE):
                await app.enqueue_many(map(row.bind, range(start, min(start + PAGE, count))))
            await app.run(burst=True)

        try:
            await row.enqueue(0)
            await app.run(burst=True)
            plain = count / await _cpu_seconds(run_plain())
            await parent.enqueue(0)
            ours = count / await _cpu_seconds(app.run(burst=True))
            yield Sample(
                "children / plain jobs", "jobs/CPU s", ours, reference=plain, at_least=0.285
            )

            ref = await parent.enqueue(3600)
            await app.run(burst=True)
            await ref.status()
            start = time.perf_counter()
            await ref.status()
            yield Sample("children counted", "jobs/s", count / (time.perf_counter() - start))
            cancelled = count / await _cpu_seconds(ref.cancel())
            yield Sample(
                "cancelled children / plain jobs", "jobs/CPU s", cancelled, reference=plain
            )
        finally:
            await app.close()
