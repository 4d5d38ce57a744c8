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
    ("engine", "seed", "count", "flags"),
    [
        ("mem", 200, 8, ""),
        ("mem", 0, 15, "--branches"),
        pytest.param("mem", 208, 42, "", marks=pytest.mark.slow),
        pytest.param("mem", 15, 70, "--branches", marks=pytest.mark.slow),
        pytest.param("sqlite", 224, 8, "", marks=pytest.mark.slow),
        pytest.param("postgres", 236, 8, "", marks=pytest.mark.slow),
    ],
)
def test_promises_hold(engine, seed, count, flags, request):
    """Generated applications keep the guides' promises through generated faults."""
    server = request.getfixturevalue("server_url") if engine == "postgres" else ""
    arguments = (
        "--engine",
        engine,
        "--seed",
        seed,
        "--count",
        count,
        "--no-shrink",
        *flags.split(),
    )
    assert f"{count} of {count}" in simulate(*arguments, ALKSTORE_TEST_POSTGRES=server)


@pytest.mark.parametrize("takes", [2.5, 7])
def test_a_losing_step_keeps_the_limit(takes, tmp_path):
    """The next job waits for the thread of a step that lost a race and outlasts the timeout."""
    step = {"do": "step", "name": "step1", "takes": takes, "plain": True}
    race = {"do": "parallel", "name": "parallel2", "style": "race", "branches": [[step], []]}
    scenario = {
        "seed": 1,
        "tasks": {"t0": {"options": {"global_concurrency": 1, "timeout": 2}, "body": [race]}},
        "events": [{"do": "enqueue", "job": job, "task": "t0"} for job in ("j0", "j1")],
    }
    (path := tmp_path / "scenario.py").write_text(repr(scenario))
    assert "1 of 1" in simulate("--replay", path, "--no-shrink")


@pytest.mark.slow
def test_awaits_that_beat_a_checkpoint(tmp_path):
    """Polls, I/O and sleeps win on time, and stay the winner after a suspension or a lost claim."""
    wait, sleep = {"do": "wait", "name": "wait1"}, {"do": "sleep", "name": "sleep1", "seconds": 10}
    step = {"do": "step", "name": "step1", "takes": 5}
    cases = [
        ("against_io", 2, [wait], []),
        ("against_sleep", 6, [wait], []),
        ("against_sleep", 100, [wait], []),
        ("against_sleep", 13, [sleep, step], []),
        ("poll", 6, [sleep], []),
        ("poll_to_end", 6, [sleep], []),
        ("poll_to_end", 12, [sleep], [{"do": "outage", "after": 10, "seconds": 2}]),
        ("against_io", 0.05, [step], [{"do": "freeze", "after": 0.3, "seconds": 9}]),
    ]
    for n, (style, limit, branch, faults) in enumerate(cases):
        race = {"do": "parallel", "name": "parallel1", "style": style, "limit": limit}
        race |= {"branches": [branch], "otherwise": [step | {"name": "step2"}]}
        task = {"options": {"visibility_timeout": 6}, "body": [race, sleep | {"name": "sleep2"}]}
        events = [{"do": "enqueue", "job": "j0", "task": "t0"}, *faults]
        scenario = {"seed": n, "brief": True, "tasks": {"t0": task}, "events": events}
        (tmp_path / f"{n}.py").write_text(repr(scenario))
    log = simulate("--replay", *tmp_path.glob("*.py"), "--no-shrink", "--verbose")
    assert log.count("gets step2") == len(cases)
    assert "job.dead" not in log


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_a_seed_repeats():
    """Two processes give the same log for the same seeds."""
    arguments = ("--seed", 100, "--count", 5, "--verbose", "--no-shrink")
    first, second = (simulate(*arguments).splitlines()[:-1] for _ in range(2))
    assert first == second
