"""An App that waits at the stage named in STAGE until the file `go` exists."""

import asyncio
import contextlib
import multiprocessing
import os
import subprocess
import time
from pathlib import Path

from alkstore_core._store.process import shutdown as _shutdown
from alkstore_core.worker import App

_shutdown.STARTUP_S = float(os.environ.get("STARTUP_S", "600"))


def held(stage):
    """Record a stage, and return whether to wait in it."""
    Path(stage).touch()
    return stage == os.environ.get("STAGE") and not Path("go").exists()


def block(stage):
    """Wait without the event loop."""
    while held(stage):
        time.sleep(0.01)


async def wait(stage):
    """Wait on the event loop."""
    while held(stage):  # noqa: ASYNC110 - the test creates the file.
        await asyncio.sleep(0.01)


@contextlib.asynccontextmanager
async def lifespan(_):
    """Record each stage."""
    block("blocked")
    try:
        await wait("entering")
        yield
    finally:
        await wait("leaving")
        held("left")


block("importing")
app = App(lifespan=lifespan)


@app.task(name="job")
async def job() -> None:
    """Start an orphaned subprocess, and wait in the stage `running`."""
    subprocess.run(["/bin/sh", "-c", "(sleep 0.01 &); exit 0"], check=True)  # noqa: ASYNC221
    await wait("running")
    held("finished")


@app.task(name="forks", keep_result=60, max_attempts=1)
def forks() -> int:
    """Enqueue from a forked child, and return its exit status."""
    child = multiprocessing.get_context("fork").Process(target=job.enqueue_sync)
    child.start()
    child.join()
    return child.exitcode


if __name__ == "__main__":
    asyncio.run(app.run())
