"""A program exits promptly, whether or not it closes its store."""

import asyncio
import signal
import time

import pytest

from alkstore_sqlite import SqliteStore

pytestmark = pytest.mark.slow


@pytest.mark.alone
@pytest.mark.parametrize(
    ("how", "status", "complaint"),
    [
        ("forgets", 0, ""),
        ("raises", 1, "ZeroDivisionError: the program's own"),
        ("raises_inside", 1, "ZeroDivisionError: the program's own"),
        ("exits", 7, ""),
    ],
)
@pytest.mark.realtime
async def test_a_program_that_forgets_to_close_ends(path, spawn, how, status, complaint):
    """A script that never closes its store exits within 5 s, whether it returns, raises or calls
    `sys.exit`. Its exit status and error message are the usual ones for that ending.
    """
    child = spawn("endings.py", path, how)
    await child.expect("ending")
    began = time.monotonic()
    await child.rest(within=10)

    assert time.monotonic() - began < 5
    assert status == child.process.returncode
    assert complaint in child.stderr
    async with SqliteStore(path) as store:
        assert len(await store.queue("x").jobs()) in {0, 3}


@pytest.mark.alone
@pytest.mark.parametrize("how", ["waits", "waits_inside", "writes"])
@pytest.mark.realtime
async def test_an_interrupted_program_ends(path, spawn, how):
    """A script with an open store receives SIGINT, and exits with KeyboardInterrupt within 5 s.
    Another store can then write to the same database file.
    """
    child = spawn("endings.py", path, how)
    await child.expect("ending")
    await asyncio.sleep(0.05)
    child.process.send_signal(signal.SIGINT)
    began = time.monotonic()
    await child.rest(within=10)

    assert time.monotonic() - began < 5
    assert child.process.returncode in {1, 130, -signal.SIGINT}
    assert "KeyboardInterrupt" in child.stderr
    async with SqliteStore(path) as store:
        await store.queue("x").enqueue("the next")


@pytest.mark.parametrize("how", ["closes", "closes_at_once"])
async def test_a_proper_close_leaves_nothing(path, spawn, how):
    """A script opens a store and closes it, with Python's warnings turned into errors (`-X dev -W
    error`). After `close`, only the main thread is running. The script exits successfully and
    prints nothing to stderr.
    """
    child = spawn("endings.py", path, how, flags=["-X", "dev", "-W", "error"])
    await child.expect("ending")

    assert "MainThread" == await child.expect("threads")
    assert [] == await child.succeed()
    assert "" == child.stderr
