"""The benchmarks run at a tiny size. Their speed is not checked."""

import importlib.util
import json
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.repeat]


def _bench(*arguments):
    command = [sys.executable, "-m", "benchmarks", "sqlite", *arguments]
    root = Path(__file__).parents[3]
    return subprocess.run(command, cwd=root, stdout=subprocess.PIPE, text=True, check=True).stdout


@pytest.mark.timeout(900)
def test_every_workload_is_measured(tmp_path, monkeypatch):
    """The SQLite benchmark script is run at a tiny scale, and each workload reports a measurement
    above zero. The workload named `contract` is left out, because it launches a separate tool, and
    `default-worker`, because starting the workers of two releases is slow at any scale.
    """
    monkeypatch.setenv("TESTS_LAZY_GC", "1")  # See .ci/lazy_gc.py.
    names = {line.split()[0] for line in _bench("--list").splitlines()}
    names -= {"contract", "default-worker"}
    if importlib.util.find_spec("alkstore_mem") is None:
        names -= {"drain", "eager"}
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
