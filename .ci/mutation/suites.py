"""Collect a test suite once, and run a few of its tests in a fork for each mutant.

Each suite has its own process, because the suites' `conftest` modules clash.
"""

import contextlib
import gc
import multiprocessing
import os
import shlex
import sys
import tempfile
import time
from collections.abc import Iterator
from multiprocessing.connection import Connection
from pathlib import Path
from types import CodeType, FunctionType

import coverage
import psutil
import pytest
from mutants import Mutant

ROOT = Path(__file__).resolve().parents[2]


class Suite:
    """A process that has collected the tests that these pytest arguments select."""

    def __init__(self, arguments: list[str]) -> None:
        self._pipe, theirs = multiprocessing.Pipe()
        context = multiprocessing.get_context("spawn")
        self._process = context.Process(target=_serve, args=(arguments, theirs))
        self._process.start()
        theirs.close()
        try:
            self.tests: list[str] = self._pipe.recv()
        except EOFError:
            sys.exit(f"Collecting failed. To see why, run: pytest {shlex.join(arguments)}")

    def run(
        self, limits: dict[str, float], mutant: Mutant | None = None, measure: Path | None = None
    ) -> dict[str, float]:
        """Run tests in order until one fails.

        Args:
            limits: The tests, each with the seconds after which it counts as failed.
            mutant: The change to make first.
            measure: A configuration file of coverage.py, to record each test's lines.

        Returns:
            The seconds that each test took, for those that passed.
        """
        with mutant.written() if mutant else contextlib.nullcontext():
            self._pipe.send((limits, mutant, measure))
            return self._pipe.recv()

    def close(self) -> None:
        """End the process."""
        self._pipe.close()
        self._process.join()


def _serve(arguments: list[str], pipe: Connection) -> None:
    with Path(os.devnull).open("w") as output:
        os.dup2(output.fileno(), sys.stdout.fileno())
        os.dup2(output.fileno(), sys.stderr.fileno())
    # Tests start processes of their own, and expect the platform's default method.
    multiprocessing.set_start_method(None, force=True)
    pytest.main(arguments, plugins=[_Server(pipe)])


class _Server:
    """A pytest plugin that runs the tests that it is asked for, instead of all."""

    def __init__(self, pipe: Connection) -> None:
        self._pipe = pipe
        self._failed = False

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._failed |= report.failed

    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        if session.testsfailed:
            return True
        self._items = {item.nodeid: item for item in session.items}
        self._functions = [found for found in gc.get_objects() if type(found) is FunctionType]
        gc.freeze()
        self._pipe.send(list(self._items))
        with contextlib.suppress(EOFError):
            while True:
                self._pipe.send(self._fork(*self._pipe.recv()))
        return True

    def _fork(
        self, limits: dict[str, float], mutant: Mutant | None, measure: Path | None
    ) -> dict[str, float]:
        reader, writer = multiprocessing.Pipe(duplex=False)
        passed = {}
        with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as scratch, reader:
            if not (pid := os.fork()):
                try:
                    Path(scratch).chmod(0o1777)  # Under root, Postgres runs as another user.
                    tempfile.tempdir = os.environ["TMPDIR"] = scratch
                    if mutant:
                        self._replace_code(mutant)
                    self._run(list(limits), _coverage(measure) if measure else None, writer)
                    writer.close()
                    # Wait to be killed. After an exit, a fixture's servers could not be found.
                    time.sleep(60)
                finally:
                    os._exit(0)
            writer.close()
            with contextlib.suppress(EOFError):
                for test, limit in limits.items():
                    if not reader.poll(limit):
                        break
                    passed[test] = reader.recv()
            for process in psutil.Process().children(recursive=True):
                with contextlib.suppress(psutil.NoSuchProcess):
                    process.kill()
            os.waitpid(pid, 0)
        return passed

    def _run(
        self, tests: list[str], measuring: coverage.Coverage | None, writer: Connection
    ) -> None:
        items = [self._items[test] for test in tests]
        for item, following in zip(items, [*items[1:], None], strict=True):
            if measuring:
                os.environ["MUTATION_TEST"] = item.nodeid
                measuring.start()  # For each test, because some replace the trace function.
                measuring.switch_context(item.nodeid)
            started = time.monotonic()
            item.ihook.pytest_runtest_protocol(item=item, nextitem=following)
            seconds = time.monotonic() - started
            if measuring:
                measuring.stop()
                measuring.save()
            if self._failed:
                return
            writer.send(seconds)

    def _replace_code(self, mutant: Mutant) -> None:
        """Change the function if it is imported. Otherwise, it will be read from the file."""
        module = compile(mutant.source, str(mutant.path), "exec", dont_inherit=True)
        new = next(c for c in _codes(module) if c.co_firstlineno == mutant.function.start)
        for function in self._functions:
            if _location(function.__code__) == _location(new):
                function.__code__ = new


def _coverage(settings: Path) -> coverage.Coverage:
    """Prepare to measure this process and the Python processes that it starts."""
    os.environ["COVERAGE_PROCESS_START"] = str(settings)
    return coverage.Coverage(config_file=settings)


def _codes(code: CodeType) -> Iterator[CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from _codes(constant)


def _location(code: CodeType) -> tuple[str, str, int]:
    return code.co_filename, code.co_qualname, code.co_firstlineno
