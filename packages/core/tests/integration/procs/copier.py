"""Copy one SQLite store to another and print the counts.

Usage: `copier.py SOURCE TARGET BATCH [STEP COUNT DELAY]`. With the last three arguments, the
process kills itself DELAY seconds after STEP has reported its progress COUNT times.
"""

import asyncio
import os
import signal
import sys
import threading

from wire import say

from alkstore_core import copy_store
from alkstore_sqlite import SqliteStore


def killer(step, count, delay):
    """Return a progress callback that kills the process `delay` s after `count`
    reports of `step`.
    """
    left = int(count)

    def told(at) -> None:
        nonlocal left
        left -= at.step == step
        if left == 0:
            threading.Timer(float(delay), os.kill, (os.getpid(), signal.SIGKILL)).start()
            left = -1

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
