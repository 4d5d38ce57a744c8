"""The rate of healthy stream consumers."""

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import AsyncIterator
from pathlib import Path

from benchmarks.harness import Bench, Sample, workload

ROOT = Path(__file__).parents[2]
BASELINE = "79606609"
"""Release 0.7, whose consumers store no state."""


def rates(bench: Bench, source: Path) -> dict[str, float]:
    """Measure the packages under `source`, in a process of their own."""
    path = os.pathsep.join(map(str, source.glob("packages/*/src")))
    with bench.database() as url:
        command = [sys.executable, "-m", "benchmarks.consumer_rate", url, str(bench.count(10))]
        output = subprocess.check_output(command, cwd=ROOT, env=os.environ | {"PYTHONPATH": path})
    return dict(json.loads(output))


def baseline_rates(bench: Bench) -> dict[str, float]:
    """Measure the packages of the baseline."""
    archive = subprocess.check_output(["git", "archive", BASELINE, "packages/*/src/*"], cwd=ROOT)
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
        return rates(bench, Path(folder))


@workload("consumers", default=False)
async def consumers(bench: Bench) -> AsyncIterator[Sample]:
    """Compare async, plain and transactional consumers with those of release 0.7."""
    reference = baseline_rates(bench)
    for kind, value in rates(bench, ROOT).items():
        yield Sample(f"{kind} consumer / 0.7", "events/s", value, reference[kind], at_least=0.95)
