"""Detect calls by which the library would block an event loop.

Timing is unreliable on a busy machine, so the detector checks the caller instead. It reports a call
of `sqlite3` or `time.sleep` from an alkstore module in a thread with a running event loop. It
ignores a test's own calls and those of synchronous joined transactions, which the caller chose.
"""

import asyncio
import functools
import sqlite3
import sys
import time
import traceback

import pytest

OTHERS = ("aiosqlite", "sqlalchemy", "sqlite3", "contextlib", "threading")
BLOCKING_KINDS = {("alkstore_sqlite._prepare", "_begin_immediate")}


def _blame(frame):
    """Return the nearest stack frame that belongs neither to a driver nor to this module."""
    while frame is not None:
        module = frame.f_globals.get("__name__", "")
        if module.split(".")[0] not in OTHERS and module != __name__:
            return frame
        frame = frame.f_back
    return None


class Detector:
    """Collects a description of each blocking call."""

    def __init__(self) -> None:
        self.offences = []

    def look(self, call) -> None:
        """Record `call` if an alkstore module makes it while this thread's event loop
        is running.
        """
        if asyncio._get_running_loop() is None:
            return
        frame = _blame(sys._getframe(1))
        if frame is None:
            return
        module = frame.f_globals.get("__name__", "")
        if module.startswith("alkstore_") and not self._chosen(module, frame):
            where = "".join(traceback.format_stack(frame, limit=4))
            self.offences.append(f"{call} on the event loop:\n{where}")

    @staticmethod
    def _chosen(module, frame) -> bool:
        if module == "alkstore_sqlite._joining":
            return not frame.f_locals["self"].is_async
        if (module, frame.f_code.co_name) not in BLOCKING_KINDS:
            return False
        return not frame.f_locals["connection"].dialect.is_async


def _watched(detector, factory):
    class Cursor(sqlite3.Cursor):
        pass

    class Connection(factory):
        def cursor(self, factory=Cursor):
            return super().cursor(factory)

    def watch(owner, base, name):
        plain = getattr(base, name)

        def call(self, *args, **kwargs):
            detector.look(f"{base.__name__}.{name}")
            return plain(self, *args, **kwargs)

        setattr(owner, name, call)

    for name in ("execute", "executemany", "executescript", "commit", "rollback", "close"):
        watch(Connection, factory, name)
    for name in ("execute", "executemany", "executescript", "fetchone", "fetchmany", "fetchall"):
        watch(Cursor, sqlite3.Cursor, name)
    return Connection


@pytest.fixture
def blocking_calls(monkeypatch):
    """Fail the test if the library blocks an event loop."""
    detector = Detector()
    watched = functools.cache(functools.partial(_watched, detector))
    connect, sleep = sqlite3.connect, time.sleep

    def watched_connect(*args, **kwargs):
        detector.look("sqlite3.connect")
        kwargs["factory"] = watched(kwargs.get("factory", sqlite3.Connection))
        return connect(*args, **kwargs)

    def watched_sleep(seconds):
        detector.look("time.sleep")
        sleep(seconds)

    monkeypatch.setattr(sqlite3, "connect", watched_connect)
    monkeypatch.setattr(time, "sleep", watched_sleep)
    yield detector.offences
    if detector.offences:
        pytest.fail("\n".join(detector.offences[:3]), pytrace=False)
