"""Show how far the tests are, since tox hides the output of environments that run in parallel.

    python .ci/progress.py COMMAND...

As a pytest plugin, this module keeps a run's counts in a file beside its JUnit file. As a program,
it runs a command and prints those counts until the command ends.
"""

import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from total import RESULTS

INTERVAL_S = 15


class Counter:
    """Counts the finished and the failed tests of one pytest run."""

    def __init__(self, session: pytest.Session, path: Path) -> None:
        self._session = session
        self._path = path
        self._finished = 0
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("starting")

    def pytest_runtest_logfinish(self) -> None:
        """Count a test."""
        self._finished += 1
        failed = f" ({self._session.testsfailed} FAILED)" if self._session.testsfailed else ""
        self._path.write_text(f"{self._finished}/{self._session.testscollected}{failed}")

    def pytest_unconfigure(self) -> None:
        """Stop showing this run."""
        self._path.unlink(missing_ok=True)


def pytest_sessionstart(session: pytest.Session) -> None:
    """Count in the process that gets every result, and not in the workers of xdist."""
    config = session.config
    if config.option.xmlpath and not hasattr(config, "workerinput"):
        path = Path(config.option.xmlpath).absolute().with_suffix(".progress")
        config.pluginmanager.register(Counter(session, path))


def describe() -> str:
    """Return the counts of the runs that are in progress."""
    runs = []
    for path in sorted(RESULTS.glob("*.progress")):
        try:
            runs.append(f"{path.stem} {path.read_text()}")
        except FileNotFoundError:  # The run has just ended.
            continue
    return ", ".join(runs) or "installing, or running checks other than pytest"


def follow(process: subprocess.Popen[bytes]) -> int:
    """Print the progress until a process ends, and return its exit status."""
    began = time.monotonic()
    while True:
        try:
            return process.wait(INTERVAL_S)
        except subprocess.TimeoutExpired:
            minutes, seconds = divmod(round(time.monotonic() - began), 60)
            print(f"[{minutes}:{seconds:02}] {describe()}", flush=True)


def run(command: list[str], environment: dict[str, str] | None = None) -> int:
    """Run a command, print the progress until it ends, and return its exit status."""
    process = subprocess.Popen(command, env=environment)
    # Ctrl-C reaches the command too, which needs time to stop its servers.
    handler = signal.signal(signal.SIGINT, signal.SIG_IGN)
    try:
        return follow(process)
    finally:
        signal.signal(signal.SIGINT, handler)


if __name__ == "__main__":
    sys.exit(run(sys.argv[1:]))
