"""Threads for handlers that are plain functions."""

from __future__ import annotations

import asyncio
import contextvars
import logging
import queue
import threading
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core.support.job_thread import JOB_THREAD
from alkstore_core.support.logs import event
from alkstore_core.support.native_threads import (
    AROUND_CALL,
    HANDLER_THREAD,
    SPAWN,
    adopt_locals,
    native,
)

if TYPE_CHECKING:
    from collections.abc import Callable

T = TypeVar("T")

_log = logging.getLogger("alkstore_core.worker._threads")

_Call = tuple["asyncio.Future[Any]", "Callable[[], Any]"]
_Answer = tuple["asyncio.Future[Any]", Any, "BaseException | None"]


class Threads:
    """A pool that starts a thread whenever all its threads are busy.

    Unlike those of `ThreadPoolExecutor`, they are daemon threads, so a handler that never returns
    cannot prevent the process from exiting. Its claim expires and another worker runs the job.

    Any event loop may call `run`, since a synchronous task can start a loop of its own.
    """

    def __init__(self, name: str) -> None:
        self._name = name
        self._calls: queue.SimpleQueue[_Call | None] = queue.SimpleQueue()
        self._started = 0
        self._busy = 0
        self._answers: dict[asyncio.AbstractEventLoop, list[_Answer]] = {}
        """The finished calls of each loop that has been woken and has not taken them yet."""
        self._lock = native("allocate_lock")()

    @property
    def busy(self) -> int:
        """The number of calls that have not returned, including abandoned ones."""
        return self._busy

    async def run(self, function: Callable[..., T], *args: Any, **kwargs: Any) -> T:
        """Call a function in a thread, with the caller's context variables.

        Cancellation abandons the call, which keeps running in its thread.
        """
        loop = asyncio.get_running_loop()
        context = contextvars.copy_context()
        future: asyncio.Future[T] = loop.create_future()

        home = threading.get_ident()

        def work() -> T:
            if (thread := threading.get_ident()) != home:
                HANDLER_THREAD.set(thread)
                adopt_locals()
            with AROUND_CALL.get()():
                return function(*args, **kwargs)

        self._submit((future, lambda: context.run(work)))
        try:
            return await future
        finally:
            # The future holds the error, whose traceback holds this frame. That cycle would keep
            # the handler's local variables alive until the next garbage collection.
            del future

    def close(self) -> None:
        """Stop the idle threads now, and the busy ones when their call returns."""
        for _ in range(self._started):
            self._calls.put(None)

    def _submit(self, call: _Call) -> None:
        # Pass the call in a list that `execute` empties. If `execute` held the call itself, an
        # error's traceback would refer to the call's future, which holds the error: a cycle that
        # keeps them all in memory.
        calls = [call]

        def execute() -> None:
            self._execute(calls.pop())

        with self._lock:
            self._busy += 1
        try:
            if (in_job_thread := JOB_THREAD.get()) is not None and in_job_thread(execute):
                return
            if (spawn := SPAWN.get()) is not None:
                spawn(execute)
                return
            if self._busy > self._started:
                self._start()
            self._calls.put(call)
        except RuntimeError:  # No thread could be started.
            with self._lock:
                self._busy -= 1
            raise

    def _start(self) -> None:
        name = f"{self._name}-{self._started + 1}"
        threading.Thread(target=self._serve, name=name, daemon=True).start()
        with self._lock:
            self._started += 1

    def _serve(self) -> None:
        while (call := self._calls.get()) is not None:
            self._execute(call)
            del call

    def _execute(self, call: _Call) -> None:
        future, work = call
        value: Any = None
        error: BaseException | None = None
        try:
            value = work()
        except (StopIteration, KeyboardInterrupt) as caught:
            # A future cannot hold `StopIteration`, and the awaiting task would mistake
            # `KeyboardInterrupt` for Ctrl-C.
            error = RuntimeError(f"the handler raised {type(caught).__name__}")
            error.__cause__ = caught
        except BaseException as caught:  # noqa: BLE001 - raised in the awaiting task.
            error = caught
        loop = future.get_loop()
        with self._lock:
            self._busy -= 1
            is_woken = loop in self._answers
            self._answers.setdefault(loop, []).append((future, value, error))
        del call, future, work, value, error
        # Waking the event loop is costly because it releases the GIL. Skip it if a wake-up is
        # already pending, since `_deliver` handles every finished call.
        if not is_woken:
            try:
                loop.call_soon_threadsafe(self._deliver, loop)
            except RuntimeError:  # The loop has closed, so no task is waiting for the result.
                del self._answers[loop]

    def _deliver(self, loop: asyncio.AbstractEventLoop) -> None:
        with self._lock:
            answers = self._answers.pop(loop)
        for answer in answers:
            self._answer(*answer)

    def _answer(self, future: asyncio.Future[Any], value: Any, error: BaseException | None) -> None:
        if future.done():
            if error is not None:
                _log.warning(
                    "%s: a handler raised after its thread was abandoned",
                    self._name,
                    exc_info=error,
                    extra=event("thread.raised_late"),
                )
            return
        if error is None:
            future.set_result(value)
        else:
            future.set_exception(error)
