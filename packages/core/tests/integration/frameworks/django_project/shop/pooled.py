"""Run jobs on Django's own connection pool, while the test restarts the server."""

import asyncio
import logging
import os
import sys

import django
from asgiref.sync import sync_to_async
from django.conf import settings
from django.db import connections

from alkstore_core import StopToken, open_store

# The jobs are stored elsewhere, so that only the pools notice the restart.
pooled = settings.DATABASES["default"] | {"OPTIONS": {"pool": {"min_size": 6, "timeout": 20}}}
settings.DATABASES = {
    "default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "jobs.db"},
    "plain": pooled,
    "async": pooled | {"CONN_HEALTH_CHECKS": True},
}
django.setup()

from alkstore_core.django import app  # noqa: E402


@app.task(keep_result=60, max_attempts=1)
def plain(alias: str = "plain") -> None:
    """Wait until the pool is full, and run a query."""
    connections[alias].pool.open(wait=True)
    with connections[alias].cursor() as cursor:
        cursor.execute("SELECT 1")


@app.task(keep_result=60, max_attempts=1)
async def in_loop() -> None:
    """Run a query in a new thread."""
    await sync_to_async(plain)("async")


async def run_jobs():
    """Run a job of each kind."""
    for ref in await plain.enqueue(), await in_loop.enqueue():
        await ref.result(60)


async def main():
    """Run jobs before and after the restart."""
    async with open_store("sqlite:///jobs.db") as store:
        worker = asyncio.create_task(app.run(store, stop=(stop := StopToken()), signals=False))
        try:
            await run_jobs()
            os.write(1, b"restart\n")
            await asyncio.to_thread(sys.stdin.readline)
            await run_jobs()
        finally:
            stop.stop()
            await worker
    for alias in "plain", "async":
        connections[alias].close_pool()


if __name__ == "__main__":
    logging.disable(logging.WARNING)
    asyncio.run(main())
