"""Limit the threads of steps that run side by side, since each can hold a database connection."""

from __future__ import annotations

import asyncio
import contextlib
import threading
from collections import Counter, deque
from concurrent.futures import Future
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator

    from alkstore_core._worker.state import Run
    from alkstore_core._worker.threads import Threads

MAX_THREADS: Final = 20


class ThreadLimit:
    """Limits a worker's steps to `MAX_THREADS` threads, but always allows each job one.

    It is thread-safe, because a plain task can run steps on an event loop of its own.
    """

    def __init__(self) -> None:
        self.pool: Threads | None = None
        """A worker's pool, in which each step also reserves its thread."""
        self._lock = threading.RLock()
        self._running: Counter[object] = Counter()
        self._waiting: dict[object, deque[Future[None]]] = {}

    @contextlib.asynccontextmanager
    async def hold(self, job: object, run: Run) -> AsyncGenerator[None]:
        """Wait until `job` may use another thread, and count that until the block ends.

        `run` is the worker's record of that job, by which the pool knows it.
        """
        granted: Future[None] = Future()
        with self._lock:
            self._waiting.setdefault(job, deque()).append(granted)
            self._change(job, 0)
        try:
            with run.counting_steps(-1):  # Hung steps may have all the threads.
                if not granted.done():
                    await asyncio.wrap_future(granted)
                if self.pool is not None:
                    await self.pool.reserve(granted, run)
            yield
        finally:
            if self.pool is not None:  # The pool itself counts the thread of an abandoned call.
                self.pool.holders.pop(granted, None)
            if not granted.cancel():
                self._change(job, -1)

    def abandon(self, returned: Future[None]) -> None:
        """Count a thread that its job no longer waits for, until it has returned."""
        self._change(None, 1)
        returned.add_done_callback(lambda _: self._change(None, -1))

    def _change(self, job: object, count: int) -> None:
        with self._lock:
            self._running[job] += count
            if not self._running[job]:
                del self._running[job]
            for each in sorted(self._waiting, key=self._running.__getitem__):
                waiting = self._waiting[each]
                while waiting and (self._running.total() < MAX_THREADS or not self._running[each]):
                    if (granted := waiting.popleft()).set_running_or_notify_cancel():
                        self._running[each] += 1
                        granted.set_result(None)
                if not waiting:
                    del self._waiting[each]
