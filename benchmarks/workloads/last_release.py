"""Start-up and workflow steps against the last release, which a new one must keep up with."""

import itertools
import tempfile
from collections.abc import AsyncIterator
from pathlib import Path
from statistics import median

from benchmarks.harness import Bench, Sample, workload
from benchmarks.releases import RELEASE_0_9, ROOT, baseline
from benchmarks.workloads.everyday import COMMANDS, cpu_ms, measure, write_project

_orders = itertools.cycle([1, -1])
"""The two releases take turns at going first, because the machine's speed drifts."""


@workload("last-release", engines=["postgres"], default=False)
async def last_release(bench: Bench) -> AsyncIterator[Sample]:
    """Compare start-up and workflows of five steps with those of release 0.9."""
    with baseline(RELEASE_0_9) as old, bench.database() as url, tempfile.TemporaryDirectory() as at:
        write_project(Path(at), url)
        sources = [old, ROOT][:: next(_orders)]
        for name, (arguments, _) in COMMANDS.items():
            turns = [
                {each: cpu_ms(each, at, arguments) for each in sources}
                for _ in range(bench.count(4, minimum=2))
            ]
            # The first turn writes the bytecode and creates the tables.
            value, reference = (median(turn[each] for turn in turns[1:]) for each in (ROOT, old))
            yield Sample(f"{name} / 0.9", "ms of CPU", value, reference, at_most=1.05)
        rates = {each: measure(bench, each, "steps", 600) for each in sources}
    yield Sample("workflows of five steps / 0.9", "jobs/s", rates[ROOT], rates[old], at_least=0.95)
