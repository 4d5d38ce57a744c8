"""One blocking call: a task on the event loop, and a thread that waits for it."""

from __future__ import annotations

import asyncio
import contextvars
import logging
import threading
from threading import Lock
from typing import TYPE_CHECKING, Generic, TypeAlias, TypeVar

from alkstore_core._blocking.async_advice import explain_lock
from alkstore_core.errors import Closed
from alkstore_core.slot import Thread, act_for
from alkstore_core.support.native_threads import Latch, is_patched
from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

T = TypeVar("T")

_log = logging.getLogger("alkstore_core")

# Keeps clean-up tasks alive. asyncio holds tasks weakly, and their caller may have stopped waiting.
_endings: set[asyncio.Task[None]] = set()

Submit: TypeAlias = "Callable[[Callable[[], None], contextvars.Context], None]"
"""Schedules a callback on the background event loop, or raises `Closed`."""

# One thread-local object per `threading.local` class, because gevent may replace that class after
# this module is imported.
_locals: dict[type, threading.local] = {}


def _caller(*, renew: bool = False) -> Thread:
    """Return the object that identifies this thread or greenlet as a holder of the write lock.

    With `renew`, replace it with a new one.
    """
    kind = threading.local
    local = _locals.get(kind) or _locals.setdefault(kind, kind())
    caller: Thread | None = getattr(local, "caller", None)
    if caller is None or renew:
        caller = local.caller = Thread(threading.current_thread().name)
    return caller


def _held_lock() -> Lock | Latch:
    if is_patched():
        return Latch()
    lock = Lock()
    lock.acquire()
    return lock


class Call(Generic[T]):
    """Runs `work` as a task, in the caller's context, while the calling thread waits.

    If the thread is interrupted and `work` has produced a result, `unseen` is called to release
    that result. After any interruption `after` runs too, even if `work` had not started.
    """

    def __init__(
        self,
        work: Callable[[], Awaitable[T]],
        unseen: Callable[[T], Awaitable[object]] | None = None,
        after: Callable[[], Awaitable[object]] | None = None,
    ) -> None:
        self.begun: bool = False
        self._work: Callable[[], Awaitable[T]] | None = work
        self._unseen = unseen
        self._after = after
        self._thread = _caller()
        self._task: asyncio.Task[None] | None = None
        self._value: list[T] = []
        self._error: BaseException | None = None
        # This lock is held until the work ends, and the calling thread waits on it. That costs half
        # as much as an `Event`, and a signal can interrupt the wait just as well.
        self._running = _held_lock()

    def make(self, submit: Submit) -> T:
        """Run the work and wait for it. Return its result or raise its error.

        An interruption, such as a `KeyboardInterrupt`, cancels the work and is raised once the work
        has ended. A second interruption is raised at once.

        Raises:
            Closed: the loop has ended.

        """
        try:
            # Set the flag inside the `try`, so that once it is true, any `KeyboardInterrupt`
            # reaches the `except` clause below.
            self.begun = True
            submit(self._start, contextvars.copy_context())
            # Wait with a timeout so that signal handlers get to run. A signal that arrives just
            # before the wait, or in another thread, does not interrupt the wait.
            while not self._running.acquire(timeout=0.25):
                pass
            if self._value:
                return self._value[0]
        except BaseException:
            self._interrupted(submit)
            raise
        # Keep no reference to the error, whose traceback holds this frame and its callers. The
        # cycle would delay the rollback of a dropped transaction until the next garbage collection.
        error, self._error = self._error, None
        try:
            if error is None:
                raise Closed("this call was cancelled because the store was closed")
            explain_lock(error)
            raise error
        finally:
            del error

    def _start(self) -> None:
        self._task = start_task(self._run())
        self._task.set_name(self._thread.get_name())

    async def _run(self) -> None:
        work, self._work = self._work, None
        act_for(self._thread)
        try:
            if work is not None:
                self._value.append(await work())
        except asyncio.CancelledError as error:
            # If the task itself was cancelled, `make` raises `Closed`. A `CancelledError` that only
            # the work raised is passed on like any other error.
            if self._task is None or not self._task.cancelling():
                self._error = error
        except BaseException as error:  # noqa: BLE001 - raised in the waiting thread.
            self._error = error
        finally:
            del work
            self._running.release()

    def _interrupted(self, submit: Submit) -> None:
        # Use a lock, because an interruption inside `Event.wait` can corrupt the event's state.
        over = _held_lock()
        try:
            submit(lambda: self._abandon(over), contextvars.copy_context())
            while not over.acquire(timeout=0.25):
                pass
        except Closed:
            return
        except BaseException:
            # A second interruption: the clean-up continues without this thread, and may still hold
            # the write lock in its name. Give the thread a new identity, so that its next call
            # waits for the lock instead of reporting a deadlock.
            _caller(renew=True)
            raise

    def _abandon(self, over: Lock | Latch) -> None:
        # If the task has not started, or is created later, it must not run the work.
        self._work = None
        if self._task is not None:
            self._task.cancel()
        ending = start_task(self._end())
        _endings.add(ending)
        ending.add_done_callback(_endings.discard)
        ending.add_done_callback(lambda _: over.release())

    async def _end(self) -> None:
        act_for(self._thread)
        if self._task is not None:
            await asyncio.wait((self._task,))
        self._error = None
        try:
            if self._value and self._unseen is not None:
                await self._unseen(self._value[0])
            if self._after is not None:
                await self._after()
        except Exception as error:  # noqa: BLE001 - must not hide the interruption.
            _log.warning("clean-up after an interrupted call failed: %s", error)
