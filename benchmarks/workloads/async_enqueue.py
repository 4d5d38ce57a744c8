"""The cost of the background event loop to an enqueue from async code."""

from collections.abc import AsyncIterator

from benchmarks.harness import Bench, Sample, workload
from benchmarks.releases import ROOT, run_module


@workload("async-enqueue", engines=["postgres"], default=False)
async def async_enqueue(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the enqueue rate of `App(open_store(url))` with that of `App(url)`."""
    with bench.database() as url:
        rates = run_module(ROOT, "everyday_calls", "async_enqueues", url, bench.count(100))
    yield Sample("App(open_store(url)) / App(url)", "jobs/s", *rates)
