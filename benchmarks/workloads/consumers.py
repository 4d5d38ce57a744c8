"""The rate of healthy stream consumers."""

from collections.abc import AsyncIterator
from pathlib import Path

from benchmarks.harness import Bench, Sample, workload
from benchmarks.releases import ROOT, baseline, run_module


def rates(bench: Bench, source: Path) -> dict[str, float]:
    """Measure the packages under `source`, in a process of their own."""
    with bench.database() as url:
        return dict(run_module(source, "consumer_rate", url, bench.count(10)))


@workload("consumers", default=False)
async def consumers(bench: Bench) -> AsyncIterator[Sample]:
    """Compare async, plain and transactional consumers with those of the last release."""
    with baseline() as source:
        reference = rates(bench, source)
    for kind, value in rates(bench, ROOT).items():
        yield Sample(f"{kind} consumer / 1.0", "events/s", value, reference[kind], at_least=0.95)
