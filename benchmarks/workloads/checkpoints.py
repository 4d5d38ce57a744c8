"""The rate of jobs that save checkpoints, on hosted Postgres."""

from collections.abc import AsyncIterator
from pathlib import Path

from benchmarks.harness import Bench, Sample, workload
from benchmarks.proxy import hosted
from benchmarks.releases import ROOT, baseline, run_module


def rates(bench: Bench, source: Path) -> dict[str, float]:
    """Measure the packages under `source`, in a process of their own."""
    with bench.database() as direct, hosted(direct) as url:
        return dict(run_module(source, "checked_rate", url, bench.count(300)))


@workload("checkpoints", engines=["postgres"], default=False)
async def checkpoints(bench: Bench) -> AsyncIterator[Sample]:
    """Compare jobs with `once`, steps, transactions or a message with the last release."""
    with baseline() as source:
        reference = rates(bench, source)
    for kind, value in rates(bench, ROOT).items():
        yield Sample(f"jobs with {kind} / 1.0", "jobs/s", value, reference[kind], at_least=0.9)
