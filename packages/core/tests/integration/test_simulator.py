"""Run the simulator on fixed seeds. It replaces the process's clocks, so it gets its own."""

import os
import subprocess
import sys
from pathlib import Path

import pytest


def simulate(*arguments, **environment):
    """Run the simulator, and return what it printed."""
    done = subprocess.run(
        [sys.executable, "-m", "simulator", *map(str, arguments)],
        cwd=Path(__file__).parent,
        env=os.environ | {"PYTHONHASHSEED": "0", **environment},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    ("engine", "seed", "count"), [("mem", 0, 120), ("sqlite", 200, 12), ("postgres", 300, 12)]
)
def test_promises_hold(engine, seed, count, request):
    """Generated applications keep the guides' promises through generated faults."""
    server = request.getfixturevalue("server_url") if engine == "postgres" else ""
    arguments = ("--engine", engine, "--seed", seed, "--count", count, "--no-shrink")
    assert f"{count} of {count}" in simulate(*arguments, ALKSTORE_TEST_POSTGRES=server)


@pytest.mark.timeout(600)
def test_a_seed_repeats():
    """Two processes give the same log for the same seeds."""
    arguments = ("--seed", 100, "--count", 5, "--verbose", "--no-shrink")
    first, second = (simulate(*arguments).splitlines()[:-1] for _ in range(2))
    assert first == second
