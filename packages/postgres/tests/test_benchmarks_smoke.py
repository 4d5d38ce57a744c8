"""The benchmarks run at a tiny size. Their speed is not checked."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.repeat]

# These unpack and compile the last release, which is slow.
AGAINST_RELEASE = {"checkpoints", "last-release"}

# One launches a separate tool, and the other starts the workers of two releases at any scale.
LEFT_OUT = {"contract", "default-worker"}


def _bench(*arguments, engine="postgres"):
    command = [sys.executable, "-m", "benchmarks", engine, *arguments]
    root = Path(__file__).parents[3]
    return subprocess.run(command, cwd=root, stdout=subprocess.PIPE, text=True, check=True).stdout


def _workloads(engine):
    return {line.split()[0] for line in _bench("--list", engine=engine).splitlines()}


@pytest.mark.timeout(900)
@pytest.mark.parametrize("part", ["own", "shared", "against_release"])
def test_benchmark_workloads_report_measurements_in_a_tiny_run(
    tmp_path, server_url, monkeypatch, part
):
    """The benchmark script runs a list of its workloads on Postgres, at a tiny scale. Every
    workload in the list reports a measurement above zero.
    """
    monkeypatch.setenv("ALKSTORE_TEST_POSTGRES", server_url)
    every, shared = _workloads("postgres") - LEFT_OUT, _workloads("sqlite")
    own = every - shared - AGAINST_RELEASE
    names = {"own": own, "shared": every & shared, "against_release": AGAINST_RELEASE}[part]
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
