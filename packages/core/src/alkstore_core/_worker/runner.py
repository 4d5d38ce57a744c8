"""The start-up and shutdown that workers and consumers share."""

from __future__ import annotations

import asyncio
import logging
import math
from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Final

from alkstore_core._attempts.validation import check_options
from alkstore_core._store.process.timers import Alarm
from alkstore_core._worker.subprocesses import track_subprocesses
from alkstore_core.completion import to_the_end
from alkstore_core.errors import Closed
from alkstore_core.stop import StopToken
from alkstore_core.support.durations import to_seconds
from alkstore_core.support.job_calls import tracking_threads
from alkstore_core.support.job_contexts import jobs_context
from alkstore_core.support.lazy import import_postponed
from alkstore_core.support.logs import enable_loggers, event
from alkstore_core.support.pool_threads import track_scoped_sessions
from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from collections.abc import Coroutine
    from datetime import timedelta
    from typing import Any

    from alkstore_core._store.store import Store

CLEANUP_S: Final = 5.0
"""Seconds after the grace period that a shutdown waits for cancelled handlers and the database."""

ANSWER_S: Final = 1.0
"""Seconds that a database call may still run after `CLEANUP_S` is over, before it is cancelled."""

_log = logging.getLogger("alkstore_core.worker")


class Runner(ABC):
    """The base class of workers and consumers: runs until stopped, then shuts down gracefully.

    `str()` names what it serves, such as `queue 'mails'`.
    """

    _label: str

    def __str__(self) -> str:
        return self._label

    def __init__(self, store: Store, grace: float | timedelta | str) -> None:
        check_options(grace=grace)
        self._store = store
        self._grace = to_seconds(grace)
        self._grace_ends_at = math.inf
        self._started = False
        self._stopping = False
        self._leaving = False
        self._broken: BaseException | None = None
        self._alarm = Alarm(store)
        self._abort = Alarm(store)
        self._helpers: set[asyncio.Task[None]] = set()
        self._working: asyncio.Task[None] | None = None

    @property
    def store(self) -> Store:
        """The store that this runner uses."""
        return self._store

    @property
    def grace(self) -> float:
        """The seconds that running handlers get to finish after a stop."""
        return self._grace

    async def run(self, stop: StopToken | None = None, *, abort: StopToken | None = None) -> None:
        """Run until `stop`, then shut down gracefully. Database outages are retried.

        Setting `abort` ends the grace period early. Cancelling this call stops the runner with no
        grace period.

        Raises:
            Closed: The store is not open, or its notifications have ended.
            DatabaseError: The caller is on another event loop or in a forked child.
            RuntimeError: This runner has already run.

        """
        if self._started:
            raise RuntimeError(f"a {type(self).__name__} runs once; create a new one")
        self._store.check()
        self._started = True
        import_postponed()
        enable_loggers()
        track_subprocesses()
        track_scoped_sessions()
        stop, abort = stop or StopToken(), abort or StopToken()
        serving = start_task(self._serve(stop, abort), context=jobs_context())
        try:
            await asyncio.shield(serving)
        except asyncio.CancelledError:
            if not serving.done():
                self._stop()
                self._abort.ring()
            await to_the_end(serving)
            raise

    @abstractmethod
    async def _work(self) -> None:
        """Do the runner's work until a stop is requested and all handlers have ended.

        Also return once `_leaving` is set, which means that the shutdown has timed out.
        """

    @abstractmethod
    def _halt(self) -> None:
        """Stop starting new work. Called once, when a stop is requested."""

    @abstractmethod
    def _cut_all(self) -> None:
        """Cancel the running handlers. Called when the grace period ends."""

    async def _serve(self, stop: StopToken, abort: StopToken) -> None:
        self._start_helper(self._stop_on(stop))
        self._start_helper(self._abort_on(abort))
        working = self._working = start_task(self._work())
        try:
            with tracking_threads(asyncio.get_running_loop()):
                await asyncio.wait((working,))
        finally:
            helpers = tuple(self._helpers)
            for task in (working, *helpers):
                task.cancel()
            await asyncio.wait(helpers)
        error = None if working.cancelled() else working.exception()
        if self._broken is not None:
            raise self._broken
        if error is not None:
            raise error
        if working.cancelled():
            if not self._leaving:
                raise RuntimeError(
                    f"the main task of a {type(self).__name__} was cancelled unexpectedly"
                )
            _log.warning(
                "a %s shut down while the database was not responding",
                type(self).__name__,
                extra=event("runner.unanswered"),
            )

    def _start_helper(
        self, work: Coroutine[Any, Any, None], *, may_return: bool = False
    ) -> asyncio.Task[None]:
        """Start a background task that ends with the runner. If it ends earlier, `run` fails.

        Pass `may_return` for a task that can run out of work, as on an engine without its feature.
        """
        task = start_task(work, name=getattr(work, "__qualname__", None))
        self._helpers.add(task)
        task.add_done_callback(lambda _: self._supervise(task, may_return=may_return))
        return task

    def _supervise(self, task: asyncio.Task[None], *, may_return: bool = True) -> None:
        """Fail if a background task has raised an error, or has ended while it is needed."""
        working = self._working
        is_needed = working and not (self._stopping or working.done() or working.cancelling())
        if not task.cancelled() and (error := task.exception()) is not None:
            self._break(error)
        elif is_needed and (task.cancelled() or not may_return):
            how = "was cancelled" if task.cancelled() else "returned"
            self._break(
                RuntimeError(f"{self}: the background task {task.get_name()!r} {how} unexpectedly")
            )

    def _break(self, error: BaseException) -> None:
        """Shut down without a grace period, and make `run` raise `error`."""
        self._broken = self._broken or error
        self._stop()
        self._abort.ring()

    def _stop(self) -> None:
        if not self._stopping:
            self._stopping = True
            self._halt()
            self._start_helper(self._end())
            self._alarm.ring()

    async def _stop_on(self, stop: StopToken) -> None:
        await stop.wait()
        self._stop()

    async def _abort_on(self, abort: StopToken) -> None:
        await abort.wait()
        self._stop()
        self._abort.ring()

    async def _end(self) -> None:
        self._grace_ends_at = self._store.mark() + self._grace
        await self._abort.wait(self._grace_ends_at)
        self._cut_all()
        self._alarm.ring()
        await self._store.sleep_until(self._store.mark() + CLEANUP_S)
        self._leaving = True
        self._alarm.ring()
        # A database call that never returns must not keep the process alive.
        while self._working is not None and not self._working.done():
            await self._store.sleep_until(self._store.mark() + ANSWER_S)
            self._working.cancel()


def wakes_ended(what: str) -> Closed:
    """Build the error to raise when a runner's notifications have stopped permanently."""
    return Closed(
        f"notifications for {what} have ended: the store was closed, or its database was replaced"
    )
