"""Run a `Worker` until it is signalled, and print when each handler begins and ends.

handling.py URL NAME
"""

import asyncio
import random
import sys
import time

from alkstore_core import JobHandle
from alkstore_core.worker import Worker, run
from alkstore_postgres import PostgresStore


def say(*words):
    """Print one line and flush it."""
    sys.stdout.write(f"{' '.join(map(str, words))}\n")
    sys.stdout.flush()


async def main(url, name):
    """Handle jobs that sleep for a random time, sometimes beyond their visibility timeout."""
    dice = random.Random(name)

    async def handler(handle: JobHandle):
        job = handle.job
        say("began", job.id, job.attempts, time.monotonic())
        try:
            await asyncio.sleep(dice.choices([0, 0.02, 0.2, 7], [40, 40, 18, 2])[0])
        finally:
            say("ended", job.id, job.attempts, time.monotonic())

    async with PostgresStore(url) as store:
        # `run` installs its signal handlers before it first yields to the event loop.
        asyncio.get_running_loop().call_soon(say, "ready")
        await run(Worker(store, "work", handler, concurrency=8, grace=0))
    say("over")


asyncio.run(main(*sys.argv[1:]))
