"""`make test` shows how far each suite is."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

SCRIPTS = Path(__file__).parents[1]
sys.path.insert(0, str(SCRIPTS))

import progress  # noqa: E402 - found through the line above

pytestmark = pytest.mark.slow

CASES = """
import os, time

def test_passes(): ...

def test_fails():
    assert False

def test_waits_until_shown():
    deadline = time.monotonic() + 60
    while not os.path.exists("shown") and time.monotonic() < deadline:
        time.sleep(0.01)
"""


@pytest.mark.parametrize("processes", ["-n0", "-n1"])
def test_counts_appear_while_tests_run(processes, tmp_path, monkeypatch):
    """While the last of three tests runs, a line gives the counts so far. Afterwards the run is no
    longer shown, and its exit status is passed on.
    """

    def show(line, **_):
        if line.endswith("] suite 2/3 (1 FAILED)"):
            (tmp_path / "shown").touch()

    monkeypatch.setattr(progress, "RESULTS", tmp_path / "results")
    monkeypatch.setattr(progress, "INTERVAL_S", 0.02)
    monkeypatch.setattr(progress, "print", show, raising=False)
    (tmp_path / "test_cases.py").write_text(CASES)
    (tmp_path / "pytest.ini").touch()
    options = ["-p", "xdist", "-p", "progress", processes, "--junitxml=results/suite.xml"]
    env = os.environ | {"PYTHONPATH": str(SCRIPTS), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    with subprocess.Popen([sys.executable, "-m", "pytest", *options], cwd=tmp_path, env=env) as run:
        assert progress.follow(run) == 1
    assert (tmp_path / "shown").exists()
    assert "suite" not in progress.describe()


def test_the_program_exits_like_its_command():
    """A failure of tox reaches `make`."""
    assert subprocess.call([sys.executable, progress.__file__, "sh", "-c", "exit 7"]) == 7
