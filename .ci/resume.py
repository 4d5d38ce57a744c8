"""A pytest plugin that records each test's outcome, and leaves out the tests that have passed.

It is active only if `release_tests.py` has named a folder in ALKSTORE_TEST_RECORDS. Each pytest run
of a tox environment appends to its own log there as soon as a test ends, so a killed run loses
only the tests that were in progress.
"""

import os
from pathlib import Path
from typing import Any

import pytest

VARIABLE = "ALKSTORE_TEST_RECORDS"
PASSED = pytest.StashKey[set[str]]()


def read_log(path: Path) -> dict[str, list[str]]:
    """Map each test of a log to its outcomes, oldest first."""
    outcomes: dict[str, list[str]] = {}
    for line in path.read_text(encoding="utf-8").splitlines():
        outcome, _, test = line.partition(" ")
        outcomes.setdefault(test, []).append(outcome)
    return outcomes


def log_of(run: str) -> Path | None:
    """Return the log of a pytest run in this tox environment, if results are being recorded."""
    folder = os.environ.get(VARIABLE)
    return Path(folder, os.environ["TOX_ENV_NAME"], f"{run}.log") if folder else None


def forget_passes(run: str) -> None:
    """Make all tests of a pytest run run again."""
    if (log := log_of(run)) and log.exists():
        lines = log.read_text(encoding="utf-8").splitlines(keepends=True)
        kept = (line for line in lines if not line.startswith("passed "))
        log.write_text("".join(kept), encoding="utf-8")


class Recorder:
    """Appends the outcomes of one pytest run to its log."""

    def __init__(self, log: Path) -> None:
        self._log = log
        self._passed_call: set[str] = set()

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Record a failure or a skip at once, and a pass when the fixtures have ended too."""
        if not report.passed:
            self._append(report)
        elif report.when == "call":
            self._passed_call.add(report.nodeid)
        elif report.when == "teardown" and report.nodeid in self._passed_call:
            self._append(report)

    def _append(self, report: pytest.TestReport) -> None:
        with self._log.open("a", encoding="utf-8") as log:
            log.write(f"{report.outcome} {report.nodeid}\n")


def pytest_configure(config: pytest.Config) -> None:
    """Read the log, and start to record. A worker of xdist gets the list from its controller."""
    log = log_of(Path(config.option.xmlpath or "").stem)
    # Tests that run pytest themselves must not write to these records.
    os.environ.pop(VARIABLE, None)
    config.stash[PASSED] = set(getattr(config, "workerinput", {}).get("passed", ()))
    if log:
        log.parent.mkdir(exist_ok=True)
        log.touch()
        config.stash[PASSED] = {
            test for test, outcomes in read_log(log).items() if outcomes[-1] == "passed"
        }
        config.pluginmanager.register(Recorder(log))


@pytest.hookimpl(optionalhook=True)
def pytest_configure_node(node: Any) -> None:
    """Give every worker the same list, also one that replaces a crashed worker later."""
    node.workerinput["passed"] = list(node.config.stash[PASSED])


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Deselect the tests that have passed."""
    passed = config.stash[PASSED]
    config.hook.pytest_deselected(items=[item for item in items if item.nodeid in passed])
    items[:] = [item for item in items if item.nodeid not in passed]


def pytest_sessionfinish(session: pytest.Session) -> None:
    """Succeed if no test was left to run."""
    if session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and session.config.stash[PASSED]:
        session.exitstatus = pytest.ExitCode.OK
