"""Kill one worker at the worst moment: a job has committed its change but is not acknowledged."""

import os
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path

from alkstore_core import CurrentJob

finished = count(1)


@contextmanager
def kill_one_worker(job: CurrentJob) -> Iterator[None]:
    """Kill the first process that finishes CRASH_AFTER jobs, and record its last job's rerun."""
    yield
    if "CRASH_AFTER" not in os.environ:
        return
    killed = Path(os.environ["CRASH_DIRECTORY"], "killed")
    if killed.is_symlink():
        if killed.readlink().name == job.id:
            killed.with_name("repeated").touch()
    elif next(finished) >= int(os.environ["CRASH_AFTER"]):
        try:
            killed.symlink_to(job.id)  # atomic, so only one process succeeds
        except FileExistsError:
            return
        os.kill(os.getpid(), signal.SIGKILL)
