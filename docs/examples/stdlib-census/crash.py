"""Kill one worker at the worst moment: a job has committed its change but is not acknowledged."""

import asyncio
import os
import signal
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from itertools import count
from pathlib import Path

from alkstore_core import CurrentJob
from alkstore_core.fleet import Fleet

finished = count(1)


@asynccontextmanager
async def kill_one_worker(job: CurrentJob) -> AsyncIterator[None]:
    """Kill the first process that finishes CRASH_AFTER jobs."""
    yield
    if "CRASH_AFTER" in os.environ and is_victim(job):
        await wait_for_log(job)
        os.kill(os.getpid(), signal.SIGKILL)


async def wait_for_log(job: CurrentJob) -> None:
    """Hang until the job's two lines are stored, which takes a running job two or three seconds."""
    for _ in range(100):
        if any(len(run.lines) > 1 for run in await Fleet(job.store).logs(job.id)):
            return
        await asyncio.sleep(0.1)


def is_victim(job: CurrentJob) -> bool:
    """Return true for one job of all processes, and record when that job runs again."""
    killed = Path(os.environ["CRASH_DIRECTORY"], "killed")
    if killed.is_symlink():
        if killed.readlink().name == job.id:
            killed.with_name("repeated").touch()
    elif next(finished) >= int(os.environ["CRASH_AFTER"]):
        try:
            killed.symlink_to(job.id)  # atomic, so only one process succeeds
        except FileExistsError:
            return False
        return True
    return False
