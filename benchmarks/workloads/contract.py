"""The conformance suite's benchmarks, included so that one command measures everything."""

import asyncio
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import AsyncIterator
from pathlib import Path

from benchmarks.databases import SERVER
from benchmarks.harness import Bench, Sample, workload

MAIN = "from alkstore_contract.cli import main; raise SystemExit(main())"


@workload("contract", repeat=False)
async def contract(bench: Bench) -> AsyncIterator[Sample]:
    """Run `alkstore-contract bench`: basic operations against the plain driver."""
    with bench.database() as url, tempfile.TemporaryDirectory() as directory:
        output = Path(directory) / "bench.json"
        command = [sys.executable, "-c", MAIN, "bench", bench.engine, "--json", str(output)]
        command += ["--quick"] if bench.scale < 1 else []
        env = os.environ | {SERVER: url, "TMPDIR": directory}
        await asyncio.to_thread(subprocess.run, command, env=env, stdout=sys.stderr, check=True)
        for row in json.loads(output.read_text())["workloads"]:
            yield Sample(row["name"], row["unit"], row["engine"], row["raw"])
