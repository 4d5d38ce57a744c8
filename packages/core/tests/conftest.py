"""Shared fixtures: a store on the dict engine with a manual clock, and ways to start workers."""

from __future__ import annotations

import asyncio
import signal
import threading
from functools import partialmethod
from importlib.metadata import distributions

import pytest
from dict_engine import DictEngine

from alkstore_core import ManualClock, StopToken, Store
from alkstore_core._store.process import os_signals
from alkstore_core.support.lazy import import_postponed
from alkstore_core.sync import SyncStore
from alkstore_core.worker import Worker

# A module that is imported during a test would keep the values that the test has patched.
import_postponed()

# These suites need the engines, a browser or Windows, so they run only when their path is given.
collect_ignore = ["agents", "browser", "compat", "integration", "windows"]

if any(found.version.startswith("8.1.") for found in distributions(name="click")):
    from click.testing import CliRunner, Result

    # From click 8.2 on, a result has each stream separately, and `output` has both.
    CliRunner.__init__ = partialmethod(CliRunner.__init__, mix_stderr=False)
    Result.output = property(lambda result: result.stdout + result.stderr)


@pytest.fixture
def clock():
    """A clock that starts at 1,000 and moves only when the test advances it."""
    return ManualClock(start=1_000)


@pytest.fixture
def engine(clock):
    """A dict engine that allows one writer at a time."""
    return DictEngine(clock)


@pytest.fixture
async def store(engine):
    """An open store."""
    async with Store(engine) as opened:
        yield opened
        # A gate that a failed test left closed would block `close` for ever.
        engine.gates.clear()
        for gate in engine.held:
            gate.open()


@pytest.fixture
def blocking(engine):
    """An open `SyncStore`."""
    with SyncStore(Store(engine)) as opened:
        yield opened
        engine.gates.clear()
        if opened.is_open:
            opened.call(_open_all, engine.held)


@pytest.fixture
def every_signal_counts(monkeypatch):
    """Treat signals as separate stop requests, however close together they are."""
    monkeypatch.setattr(os_signals, "DUPLICATE_S", 0)
    monkeypatch.setattr(os_signals, "LINGER_S", 0)


@pytest.fixture
def interrupt():
    """Return a function that interrupts the main thread like Ctrl-C and waits until it
    has noticed.
    """
    noticed = threading.Event()

    def handle(*_):
        if not noticed.is_set():
            noticed.set()
            raise KeyboardInterrupt

    # Install a handler, since the shell may have started the tests with SIGINT ignored.
    before = signal.signal(signal.SIGINT, handle)

    def send():
        noticed.clear()
        # Python notices a signal that arrives just before a wait only after it, so repeat it.
        for _ in range(50):
            signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)
            if noticed.wait(0.2):
                return
        raise AssertionError("nobody noticed the signal")

    yield send
    signal.signal(signal.SIGINT, before)


async def _open_all(gates):
    for gate in gates:
        gate.open()


class Running:
    """A worker, consumer or other runner that is running in a task."""

    def __init__(self, worker):
        self.worker = worker
        self.stop = StopToken()
        self.abort = StopToken()
        self.task = asyncio.create_task(worker.run(self.stop, abort=self.abort))

    async def end(self):
        """Stop the runner and wait for it to end."""
        self.stop.stop()
        return await self.task


@pytest.fixture
async def runs():
    """Return a function that starts a runner, which is stopped when the test ends."""
    started = []

    def start(worker):
        started.append(Running(worker))
        return started[-1]

    yield start
    for running in started:
        running.stop.stop()
        running.abort.stop()
    await asyncio.gather(*(running.task for running in started), return_exceptions=True)


@pytest.fixture
def work(store, runs):
    """Return a function that starts a worker on queue `q`, which is stopped when the test ends."""
    return lambda handler, **options: runs(Worker(store, "q", handler, **options))
