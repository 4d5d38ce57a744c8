"""Keep `drain` going while a job waits for the result of another."""

from __future__ import annotations

import asyncio
from collections import Counter
from typing import TYPE_CHECKING, Final

from alkstore_core.support.native_threads import SPAWN
from alkstore_core.support.spawning import start_task
from alkstore_core.testing_support import fail_waiters

if TYPE_CHECKING:
    from alkstore_core.testing_support import Run
    from alkstore_mem.testing._draining import Draining, Report

POLL_S: Final = 0.01


class Waits:
    """Tracks which of a drain's running jobs are waiting for another job's result."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._counts: Counter[Run] = Counter()
        self._changes = 0

    def count(self, run: Run, _task: str, change: int) -> None:
        """Record that a job starts (`change` is 1) or stops (-1) waiting. Safe in any thread."""
        self._changes += 1
        if not self._loop.is_closed():
            self._loop.call_soon_threadsafe(self._counts.update, {run: change})

    async def drain(self, draining: Draining) -> Report:
        """Run jobs, and start one more concurrently whenever all running jobs wait for results."""

        def progress() -> tuple[int, int]:
            return self._changes, len(draining.handled)

        before_poll = progress()
        draining.stalled = lambda: progress() == before_poll
        loops = {start_task(draining.run())}
        # A synchronous task that waits for a result blocks the test's thread. So the loops started
        # after the first must run synchronous tasks in other threads.
        SPAWN.set(None)
        try:
            while loops:
                started = progress()
                done, loops = await asyncio.wait(loops, timeout=POLL_S)
                for loop in done:
                    loop.result()
                if done or len(+self._counts) < len(loops):
                    continue
                if draining.error is None:
                    before_poll = started
                    loops.add(start_task(draining.run()))
                else:
                    fail_waiters(draining.store, RuntimeError("drain has stopped at an error"))
        finally:
            if loops:
                fail_waiters(draining.store, RuntimeError("drain has stopped"))
            for loop in loops:
                loop.cancel()
        return draining.handled, draining.error
