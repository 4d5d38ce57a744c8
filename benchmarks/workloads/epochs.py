"""The cost of the check for lost commits."""

from collections.abc import AsyncIterator
from pathlib import Path

from benchmarks.harness import Bench, Sample, workload
from benchmarks.proxy import hosted
from benchmarks.releases import RELEASE_0_8, ROOT, baseline, run_module


def rates(bench: Bench, source: Path) -> dict[str, float]:
    """Measure the packages under `source`, in a process of their own."""
    with bench.database() as direct, hosted(direct) as url:
        return dict(run_module(source, "checked_rate", url, bench.count(300)))


@workload("epochs", engines=["postgres"], default=False)
async def epochs(bench: Bench) -> AsyncIterator[Sample]:
    """Compare jobs with `once`, steps, transactions or a message with those of release 0.8."""
    with baseline(RELEASE_0_8) as source:
        reference = rates(bench, source)
    for kind, value in rates(bench, ROOT).items():
        yield Sample(f"jobs with {kind} / 0.8", "jobs/s", value, reference[kind], at_least=0.9)
