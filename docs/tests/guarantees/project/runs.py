"""Record each run of a probe, and hold its first run until the test gives a signal."""

import asyncio
import contextlib
import fcntl
import time
from pathlib import Path

from guarantees.journal import Journal

POLL_S = 0.2
journal = Journal(Path.cwd())


class Run:
    """One call of a probe's function."""

    def __init__(self, name):
        self._name = name
        self._is_first = journal.signal(f"started-{name}")

    def hold(self):
        """In the first run, wait for the signal to return or to raise."""
        for _ in self._polls():
            time.sleep(POLL_S)

    async def hold_async(self):
        for _ in self._polls():
            await asyncio.sleep(POLL_S)

    async def hold_despite_cancellation(self):
        for _ in self._polls():
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.sleep(POLL_S)

    def _polls(self):
        if not self._is_first:
            return
        journal.write("hold", self._name)
        while not journal.has_signal(f"return-{self._name}"):
            if journal.has_signal("raise"):
                raise RuntimeError("the probe was told to raise")
            yield


@contextlib.contextmanager
def running(name, job=None):
    """Record the start and end of a run, and whether an earlier run of the probe is still going on.

    A file lock shows that without comparing times. It stays taken while a process is frozen, and
    the operating system releases it when a process dies.
    """
    with Path(f"{name}.lock").open("wb") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            overlaps = True
        else:
            overlaps = False
        journal.write("start", name, job=job, overlaps=overlaps)
        try:
            yield Run(name)
        except BaseException as error:
            journal.write("end", name, error=type(error).__name__)
            raise
        journal.write("end", name, error=None)


def effect(name, job=None):
    """Record a run, which stands for an effect outside the database, and hold."""
    with running(name, job) as run:
        run.hold()


async def effect_async(name, job=None):
    """Do the same as `effect` in an async function."""
    with running(name, job) as run:
        await run.hold_async()
