"""Threads for handlers that are plain functions."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import logging
import queue
import threading
from collections import deque
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core.support.native_threads import SPAWN
from alkstore_core.worker._logs import event

if TYPE_CHECKING:
    from collections.abc import Callable

T = TypeVar("T")

_log = logging.getLogger(__name__)

_Call = tuple["asyncio.Future[Any]", "Callable[[], Any]"]

AROUND_CALL: contextvars.ContextVar[Callable[[], contextlib.AbstractContextManager[object]]] = (
    contextvars.ContextVar("alkstore_around_call", default=contextlib.nullcontext)
)
"""Entered in the thread around each call, for frameworks that keep per-thread connections."""


class Threads:
    """As many threads as were ever needed at once; daemons, unlike those of an executor.

    A handler that never returns must not keep the process from ending: its claim lapses, and
    somebody else does the job.
    """

    def __init__(self, name: str) -> None:
        self._name = name
        self._calls: queue.SimpleQueue[_Call | None] = queue.SimpleQueue()
        self._started = 0
        self._busy = 0
        self._answers: deque[tuple[asyncio.Future[Any], Any, BaseException | None]] = deque()
        self._loop_woken = False

    @property
    def busy(self) -> int:
        """How many calls have not returned, whether or not somebody still waits for them."""
        return self._busy

    async def run(self, function: Callable[..., T], *args: Any, **kwargs: Any) -> T:
        """Call a function in a thread, with the caller's context variables.

        Cancelling this ends the waiting, not the call.
        """
        loop = asyncio.get_running_loop()
        context = contextvars.copy_context()
        future: asyncio.Future[T] = loop.create_future()

        def work() -> T:
            with AROUND_CALL.get()():
                return function(*args, **kwargs)

        call = (future, lambda: context.run(work))
        if (spawn := SPAWN.get()) is not None:
            spawn(lambda: self._execute(loop, call))
        else:
            if self._busy == self._started:
                self._start(loop)
            self._calls.put(call)
        self._busy += 1
        return await future

    def close(self) -> None:
        """Idle threads end, busy ones once their call returns."""
        for _ in range(self._started):
            self._calls.put(None)

    def _start(self, loop: asyncio.AbstractEventLoop) -> None:
        name = f"{self._name}-{self._started + 1}"
        threading.Thread(target=self._serve, args=(loop,), name=name, daemon=True).start()
        self._started += 1

    def _serve(self, loop: asyncio.AbstractEventLoop) -> None:
        while (call := self._calls.get()) is not None:
            self._execute(loop, call)
            del call

    def _execute(self, loop: asyncio.AbstractEventLoop, call: _Call) -> None:
        future, work = call
        value: Any = None
        error: BaseException | None = None
        try:
            value = work()
        except (StopIteration, KeyboardInterrupt) as caught:
            # No future carries the first: it would end the coroutine that awaits it. The
            # other one is no Ctrl-C in a thread, for which the waiter would take it.
            error = RuntimeError(f"the handler raised {type(caught).__name__}")
            error.__cause__ = caught
        except BaseException as caught:  # noqa: BLE001 - it is the waiter's to judge.
            error = caught
        self._answers.append((future, value, error))
        del call, future, work, value, error
        # Waking the loop releases the GIL, so calls that end together share one wake.
        if not self._loop_woken:
            self._loop_woken = True
            # The loop may be gone; then nobody waits for the answer.
            with contextlib.suppress(RuntimeError):
                loop.call_soon_threadsafe(self._deliver)

    def _deliver(self) -> None:
        self._loop_woken = False
        while self._answers:
            self._answer(*self._answers.popleft())

    def _answer(self, future: asyncio.Future[Any], value: Any, error: BaseException | None) -> None:
        self._busy -= 1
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
