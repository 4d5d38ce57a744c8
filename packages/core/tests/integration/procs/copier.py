"""Copy one SQLite store to another and print the counts.

Usage: `copier.py SOURCE TARGET BATCH [STEP COUNT FRACTION]`. With the last three arguments, the
process waits until STEP has reported its progress COUNT times, and kills itself about FRACTION of
the way through the next batch.
"""

import asyncio
import os
import signal
import sys
import threading
import time

from wire import say

from alkstore_core import copy_store
from alkstore_sqlite import SqliteStore


def killer(step, count, fraction):
    """Return a progress callback that kills the process in the batch after `count` reports."""
    left, last = int(count), time.monotonic()

    def told(at) -> None:
        nonlocal left, last
        if left == 0:  # The timer is late, and the copy must not run further ahead.
            os.kill(os.getpid(), signal.SIGKILL)
        left -= at.step == step
        if left == 0:
            delay = float(fraction) * (time.monotonic() - last)
            threading.Timer(delay, os.kill, (os.getpid(), signal.SIGKILL)).start()
        last = time.monotonic()

    return told


async def main(source, target, batch, *kill) -> None:
    """Copy the store, and print the counts unless the process is killed first."""
    moved = []
    progress = killer(*kill) if kill else None
    async with SqliteStore(source) as before, SqliteStore(target) as after:
        report = await copy_store(
            before, after, map_to=moved.append, progress=progress, batch=int(batch)
        )
    say("whole", report.jobs, report.dead_jobs, report.events, len(moved))


asyncio.run(main(*sys.argv[1:]))
