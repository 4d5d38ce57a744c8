"""The `blocking_calls` fixture reports only the library's blocking calls on an event loop."""

import asyncio
import sqlite3
import time

import pytest

_connections = []


def _once(path):
    _connections.append(sqlite3.connect(path))
    return _connections[-1]


@pytest.fixture(autouse=True)
def _closing():
    yield
    while _connections:
        _connections.pop().close()


def in_the_library(path):
    """Return functions that make blocking calls from a module named like one of alkstore's."""
    source = """
def connect(path): kept.append(sqlite3.connect(path))
def execute(path): once(path).execute("SELECT 1")
def cursor(path): once(path).cursor().execute("SELECT 1")
def sleep(path): time.sleep(0)
"""
    module = {
        "__name__": "alkstore_pretended",
        "sqlite3": sqlite3,
        "time": time,
        "once": _once,
        "kept": _connections,
    }
    exec(source, module)
    return module


@pytest.mark.parametrize(
    ("name", "call"),
    [
        ("connect", "sqlite3.connect"),
        ("execute", "Connection.execute"),
        ("cursor", "Cursor.execute"),
        ("sleep", "time.sleep"),
    ],
)
async def test_the_detector_reports_a_library_call_on_the_event_loop(
    path, blocking_calls, name, call
):
    """When an alkstore module calls sqlite3 or `time.sleep` on a running event loop, the
    `blocking_calls` fixture records that call by name.
    """
    in_the_library(path)[name](path)

    [offence] = blocking_calls
    assert offence.startswith(f"{call} on the event loop")
    blocking_calls.clear()


async def test_the_detector_ignores_calls_in_other_threads(path, blocking_calls):
    """When an alkstore module calls sqlite3 or `time.sleep` in a thread without an event loop, the
    `blocking_calls` fixture records nothing.
    """

    def work() -> None:
        module = in_the_library(path)
        connection = sqlite3.connect(path)
        module["once"] = lambda _: connection
        for name in ("connect", "execute", "cursor", "sleep"):
            module[name](path)
        for opened in (connection, _connections.pop()):
            opened.close()

    await asyncio.to_thread(work)

    assert [] == blocking_calls


async def test_the_detector_ignores_a_tests_own_calls(path, blocking_calls):
    """When a test, rather than alkstore, calls sqlite3 or `time.sleep` on the event loop, the
    `blocking_calls` fixture records nothing.
    """
    _once(path).execute("SELECT 1").fetchall()
    time.sleep(0)  # noqa: ASYNC251 - the test checks that this is allowed

    assert [] == blocking_calls
