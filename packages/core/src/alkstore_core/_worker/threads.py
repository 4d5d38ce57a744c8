"""Threads for handlers that are plain functions."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import logging
import queue
import threading
import time
from collections import deque
from typing import TYPE_CHECKING, Any, Final, TypeVar, cast

from alkstore_core._attempts.stacks import STACK_SOURCES, StackSources, current_thread
from alkstore_core.support.job_calls import begin_thread, end_thread
from alkstore_core.support.logs import event
from alkstore_core.support.native_threads import (
    AROUND_CALL,
    HANDLER_THREAD,
    JOB_THREAD,
    SPAWN,
    adopt_locals,
)
from alkstore_core.support.pool_threads import (
    PoolThread,
    close_sessions,
    is_retiring,
    retire_thread,
)

if TYPE_CHECKING:
    from collections.abc import Callable

T = TypeVar("T")

_log = logging.getLogger("alkstore_core.worker")

RETRY_S: Final = 1.0
"""Seconds before a job or event that got no thread is tried again."""

POLL_S: Final = 0.02
WAIT_S: Final = 60
"""The most seconds that a step or event waits for a thread, and a job for one that is stuck."""

_UNWATCHED: Final = StackSources()
"""Collects the threads whose stacks are never sampled, such as those of consumers."""

_Call = tuple["asyncio.Future[Any]", "_Work"]
_Answer = tuple["asyncio.Future[Any]", Any, "BaseException | None"]


class _Work:
    """A call to make in a thread, with the context of the code that has asked for it."""

    __slots__ = ("_args", "_blocks", "_function", "_home", "_key", "context")

    def __init__(self, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        self.context = contextvars.copy_context()
        self._function, self._args = function, args
        self._home = threading.get_ident()
        self._key = object()
        self._blocks = begin_thread(self._key, is_own=True)

    def run(self, pool_thread: PoolThread | None) -> Any:
        sources = STACK_SOURCES.get(_UNWATCHED)
        sources.add(caller := current_thread())
        try:
            if (thread := threading.get_ident()) != self._home:
                HANDLER_THREAD.set(thread)
                adopt_locals()
            with AROUND_CALL.get()():
                try:
                    return self._function(*self._args)
                except BaseException:
                    retire_thread()  # Now, so that `AROUND_CALL` closes the thread's connections.
                    raise
        finally:
            if pool_thread.is_retiring if pool_thread else is_retiring():
                close_sessions()
            sources.discard(caller)
            self.end()

    def end(self) -> None:
        end_thread(self._blocks, self._key)


class Threads:
    """A pool that starts a thread whenever all its threads are busy.

    Unlike those of `ThreadPoolExecutor`, they are daemon threads, so a handler that never returns
    cannot prevent the process from exiting. A thread whose call has failed is replaced.

    Any event loop may call `run`, since a synchronous task can start a loop of its own.

    The system can refuse a thread. So a caller reserves one first, and only then checks its claim
    and starts its timeout. `run` itself never waits.
    """

    def __init__(self, name: str) -> None:
        self._name = name
        self._calls: queue.SimpleQueue[_Call | None] = queue.SimpleQueue()
        self._started = self._serving = 0
        self._needed = threading.Semaphore(0)
        """A thread takes no calls until it is needed, since each may keep a connection open."""
        self._busy: set[asyncio.Future[Any]] = set()
        """The futures of the running calls. Unlike a counter, a set needs no lock."""
        self._loop: asyncio.AbstractEventLoop | None = None
        """The worker's event loop, which is the first to call `run`. It gets results in batches."""
        self._answers: deque[_Answer] = deque()
        self._loop_woken = False
        self.holders: dict[object, object] = {}
        """Maps each attempt or step that has reserved a thread to its job.

        A cancelled call that is still running also holds a thread, and maps to `None`.
        """
        self.waiting: dict[object, int | None] = {}
        """The steps that wait for a thread, each with the thread that its job already has."""
        self._has_warned = False

    def has_spare(self) -> bool:
        """Return whether an unreserved thread is idle. If none is, try to start one."""
        if len(self.holders) < self._started or SPAWN.get() is not None:
            return True
        try:
            self._start()
        except RuntimeError as error:
            if not self._has_warned:
                self._has_warned = True
                text = "%s: %s, so calls wait for its %d threads; raise the limit on processes"
                _log.warning(text, self._name, error, self._started, extra=event("thread.refused"))
            return False
        return True

    async def reserve(self, step: object, job: object) -> None:
        """Wait for a spare thread and add a job's `step` to `holders`, or raise `RuntimeError`."""
        deadline = time.monotonic() + WAIT_S
        try:
            while not self.has_spare():
                self.waiting[step] = HANDLER_THREAD.get()
                blocked = set(self.waiting.copy().values()) - {None}
                if len(blocked) >= self._started or time.monotonic() >= deadline:
                    raise RuntimeError("can't start new thread, and none has become free")
                await asyncio.sleep(POLL_S)
            self.holders[step] = job
        finally:
            self.waiting.pop(step, None)

    async def run(self, function: Callable[..., T], *args: Any) -> T:
        """Call a function in a thread, with the caller's context variables.

        Cancellation abandons the call, which keeps running in its thread.
        """
        future = self.start(function, *args)
        try:
            return await future
        except asyncio.CancelledError:
            self.abandon(future)
            raise
        finally:
            # The future holds the error, whose traceback holds this frame. That cycle would keep
            # the handler's local variables alive until the next garbage collection.
            del future

    def start(self, function: Callable[..., T], *args: Any) -> asyncio.Future[T]:
        """Like `run`, but return a future. Await it, or pass it to `abandon`."""
        loop = asyncio.get_running_loop()
        self._loop = self._loop or loop
        future: asyncio.Future[T] = loop.create_future()
        work = _Work(function, args)
        try:
            self._submit((future, work))
        except RuntimeError:
            work.end()
            raise
        return future

    def abandon(self, future: asyncio.Future[Any]) -> None:
        """Stop waiting for a call, but count its thread as taken until it returns."""
        future.cancel()
        self.holders[future] = None
        if future not in self._busy:  # Its thread has just returned.
            self.holders.pop(future, None)

    def close(self) -> None:
        """Stop the idle threads now, and the busy ones when their call returns."""
        for _ in range(self._started):
            self._calls.put(None)
            self._needed.release()

    def _submit(self, call: _Call) -> None:
        self._busy.add(call[0])
        in_job_thread, spawn = JOB_THREAD.get(), SPAWN.get()
        try:
            if in_job_thread is not None and in_job_thread(self._deferred([call])):
                return
            if spawn is not None:
                spawn(self._deferred([call]))
                return
            if len(self._busy) > self._started:
                self._start()
            if len(self._busy) > self._serving:
                self._serving += 1
                self._needed.release()
            self._calls.put(call)
        except RuntimeError:  # No thread could be started.
            self._busy.discard(call[0])
            raise

    def _deferred(self, held: list[_Call]) -> Callable[[], None]:
        # If the lambda held the call itself, an error's traceback would refer to the call's future,
        # which holds the error: a cycle that keeps them all in memory.
        return lambda: self._execute(held.pop())

    def _start(self) -> None:
        name = f"{self._name}-{self._started + 1}"
        PoolThread(target=self._serve_when_needed, name=name, daemon=True).start()
        self._started += 1

    def _serve_when_needed(self) -> None:
        self._needed.acquire()
        self._serve()

    def _serve(self) -> None:
        thread = cast("PoolThread", threading.current_thread())
        while not thread.is_retiring and (call := self._calls.get()) is not None:
            self._execute(call, thread)
            del call

    def _replace(self, thread: PoolThread) -> None:
        try:
            PoolThread(target=self._serve, name=thread.name, daemon=True).start()
        except RuntimeError:  # `has_spare` starts another once this one has ended.
            self._started -= 1
            self._serving -= 1

    def _execute(self, call: _Call, thread: PoolThread | None = None) -> None:
        future, work = call
        value: Any = None
        error: BaseException | None = None
        try:
            value = work.context.run(work.run, thread)
        except (StopIteration, KeyboardInterrupt) as caught:
            # A future cannot hold `StopIteration`, and the awaiting task would mistake
            # `KeyboardInterrupt` for Ctrl-C.
            error = RuntimeError(f"the handler raised {type(caught).__name__}")
            error.__cause__ = caught
        except BaseException as caught:  # noqa: BLE001 - raised in the awaiting task.
            error = caught
        if thread is not None and thread.is_retiring:
            self._replace(thread)
        self._busy.discard(future)
        self.holders.pop(future, None)
        if (loop := future.get_loop()) is self._loop:
            self._answers.append((future, value, error))
        else:
            with contextlib.suppress(RuntimeError):
                loop.call_soon_threadsafe(self._answer, future, value, error)
        del call, future, work, value, error
        # Waking the event loop is costly because it releases the GIL. Skip it if a wake-up is
        # already pending, since `_deliver` handles every finished call.
        if loop is self._loop and not self._loop_woken:
            self._loop_woken = True
            # If the loop has closed, no task is waiting for the result.
            with contextlib.suppress(RuntimeError):
                loop.call_soon_threadsafe(self._deliver)

    def _deliver(self) -> None:
        self._loop_woken = False
        while self._answers:
            self._answer(*self._answers.popleft())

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
