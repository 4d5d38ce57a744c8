"""Throughput with large payloads and large backlogs."""

from collections.abc import AsyncIterator

from alkstore_core import open_store
from benchmarks.harness import QUEUE, Bench, Sample, fill, payload, workload
from benchmarks.workers import drain


async def _rates(bench: Bench, size: int, backlog: int) -> tuple[float, float]:
    with bench.database() as url:
        async with open_store(url) as store:
            enqueued = await fill(store.queue(QUEUE), bench.count(backlog), payload(size))
            return enqueued, await drain(store, bench.count(20_000), concurrency=100)


@workload("tenfold", default=False)
async def tenfold(bench: Bench) -> AsyncIterator[Sample]:
    """Compare ten times the payload, and ten times the backlog, with 20,000 jobs of 1 KB."""
    usual = await _rates(bench, 1000, 20_000)
    for name, size, backlog in (("payload", 10_000, 20_000), ("backlog", 1000, 200_000)):
        rates = await _rates(bench, size, backlog)
        for step, value, reference in zip(("bulk enqueue", "drain"), rates, usual, strict=True):
            yield Sample(f"{step}: 10x {name} / usual", "jobs/s", value, reference)
