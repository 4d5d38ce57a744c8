"""The benchmarks run at a tiny size. Their speed is not checked."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.repeat]


def _bench(*arguments):
    command = [sys.executable, "-m", "benchmarks", "localstores", *arguments]
    root = Path(__file__).parents[3]
    return subprocess.run(command, cwd=root, stdout=subprocess.PIPE, text=True, check=True).stdout


@pytest.mark.timeout(300)
def test_every_workload_is_measured(tmp_path):
    """The benchmark command is asked to list its workloads, and then to run all of them at a tiny
    scale. Its results have a positive measurement for each workload.
    """
    names = {line.split()[0] for line in _bench("--list").splitlines()}
    output = tmp_path / "bench.json"

    printed = _bench(
        "--scale=0.002",
        "--rounds=1",
        f"--json={output}",
        *(f"--only={name}" for name in sorted(names)),
    )

    rows = json.loads(output.read_text())["rows"]
    assert rows
    assert {row["workload"] for row in rows if row["value"] > 0} == names
    assert all(row["name"] in printed for row in rows)
