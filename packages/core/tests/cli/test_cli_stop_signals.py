"""SIGINT and SIGTERM stop a running command."""

import signal
import subprocess
import sys
import time

import pytest

from alkstore_core._store.process.os_signals import DUPLICATE_S

HANGING = """
import asyncio, sys
from alkstore_core.cli._shutdown import run_until_stopped
from alkstore_core.cli._errors import status_of

async def work(stop):
    try:
        print("running", flush=True)
        await asyncio.Event().wait()
    finally:
        print("closing", flush=True)
        await asyncio.Event().wait()

sys.exit(status_of(lambda: run_until_stopped(work)))
"""


UNNOTICED = """
import asyncio, signal, threading
from alkstore_core.cli._shutdown import run_until_stopped

async def work(stop):
    threading.Timer(0.1, signal.raise_signal, [signal.SIGTERM]).start()
    await asyncio.Event().wait()

run_until_stopped(work)
"""


@pytest.mark.slow
def test_a_signal_that_does_not_wake_the_event_loop_stops_a_command():
    """An `alkstore` command is waiting in its event loop when a SIGTERM is delivered to another of
    its threads. Such a signal does not itself wake the loop, but the command still stops.
    """
    assert (
        0 == subprocess.run([sys.executable, "-c", UNNOTICED], timeout=60, check=False).returncode
    )


@pytest.mark.slow
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_second_signal_ends_a_cleanup_that_hangs(number):
    """An `alkstore` command receives SIGINT or SIGTERM, and then hangs while it cleans up. Sending
    the signal again makes the process exit with status 130.
    """
    process = subprocess.Popen(
        [sys.executable, "-c", HANGING], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    )
    with process:
        try:
            for line in ("running\n", "closing\n"):
                assert line == process.stdout.readline()
                time.sleep(DUPLICATE_S if line == "closing\n" else 0)  # avoid deduplication
                process.send_signal(number)
            _, err = process.communicate(timeout=20)
        finally:
            process.kill()

    assert (130, "") == (process.returncode, err)
