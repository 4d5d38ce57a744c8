"""The App that the supervisor workloads run. Jobs print their measurements."""

import contextlib
import os
import time
from collections.abc import AsyncIterator

import psutil

from alkstore_core import Store
from alkstore_core.worker import App


@contextlib.asynccontextmanager
async def _lifespan(_: Store) -> AsyncIterator[None]:
    os.write(1, b"ready\n")
    yield


app = App(lifespan=_lifespan)


@app.task(name="compute", concurrency=2)
def compute() -> None:
    """Use 20 ms of CPU time while holding the GIL."""
    end = time.thread_time() + 0.02
    while time.thread_time() < end:
        sum(range(1000))
    os.write(1, b"done\n")


@app.task(name="empty")
async def empty(*, measure: bool = False) -> None:
    """Print the resident memory in bytes, or do nothing."""
    if measure:
        os.write(1, b"%d\n" % psutil.Process().memory_info().rss)
