"""Track the threads and subprocesses that an attempt, step or event has started.

Cancelling an `await` does not stop them, so a claim or lease lasts until they have ended.
"""

from __future__ import annotations

import asyncio
from concurrent.futures import Future
from contextvars import Context, ContextVar, copy_context
from functools import partial
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Final, Protocol

from alkstore_core.support.loop_patches import LoopPatch
from alkstore_core.support.pool_threads import close_sessions

if TYPE_CHECKING:
    from collections.abc import Callable
    from contextlib import AbstractContextManager

POLL_S: Final = 0.02


class Process(Protocol):
    """A subprocess that a job has started."""

    def kill(self) -> None:
        """Kill it, unless it has ended."""

    def is_ending(self) -> bool:
        """Return whether it has been killed, and has yet to end."""


class Calls:
    """The unfinished calls of one attempt, step or event. Any thread may use it.

    As a context manager, it adds itself to `CALLS`.
    """

    __slots__ = (
        "_token",
        "has_ended",
        "is_overdue",
        "is_retried",
        "log_context",
        "lost_write",
        "processes",
        "threads",
        "was_told",
    )

    def __init__(self) -> None:
        self.threads: dict[object, bool] = {}
        """The calls in threads. The value is true if alkstore has made one, as for a step."""
        self.processes: dict[Process, None] = {}
        """The subprocesses whose last wait was cancelled."""
        self.has_ended: bool = False
        """Whether the function has ended. Later calls are those of tasks that it has left."""
        self.is_overdue: bool = False
        """Whether the calls should stop, because they have timed out or are no longer awaited."""
        self.is_retried: bool = False
        """Whether the step has failed and will be called again, which may happen in this run."""
        self.was_told: bool = False
        """Whether the step has seen that, so that its value may be incomplete."""
        self.lost_write: str | None = None
        """Describes a write that the function has dropped without awaiting it."""
        self.log_context: Context | None = None
        """The context variables of the attempt's own log records; see `keep_log_context`."""

    def log(self, method: Callable[..., None], *args: object, **options: object) -> None:
        """Call a logger's method with the context variables that the attempt's code has left."""
        if (context := self.log_context) is None:
            method(*args, stacklevel=2, **options)
        else:
            context.run(method, *args, stacklevel=2, **options)

    def __enter__(self) -> None:
        self._token = CALLS.set((*CALLS.get(), self))

    def __exit__(self, *_: object) -> None:
        # `reset` raises if the garbage collector closes a coroutine in another context.
        try:  # noqa: SIM105 - `suppress` would slow down every step.
            CALLS.reset(self._token)
        except ValueError:
            pass
        del self._token  # It refers to the whole context.

    def are_running(self) -> bool:
        """Return whether a thread, or a subprocess that has been killed, has yet to end."""
        return bool(self.threads) or any(each.is_ending() for each in self.processes.copy())

    async def ended(self) -> None:
        """Wait until `are_running` is false."""
        while self.are_running():  # noqa: ASYNC110 - other threads and processes end the calls.
            await asyncio.sleep(POLL_S)

    def kill_processes(self) -> None:
        """Kill the subprocesses for which failed or interrupted code was waiting."""
        self.has_ended = True
        for each in self.processes.copy():
            each.kill()

    def disown(self) -> None:
        """Stop tracking what successful code has left running on purpose, in outer blocks too."""
        self.has_ended = True
        threads = [call for call, is_own in self.threads.copy().items() if not is_own]
        processes = list(self.processes)
        for calls in (self, *CALLS.get()):
            for call in threads:
                calls.threads.pop(call, None)
            for process in processes:
                calls.processes.pop(process, None)


CALLS: Final[ContextVar[tuple[Calls, ...]]] = ContextVar("alkstore_calls", default=())
"""The calls of the current attempt or event, followed by those of its current step."""


def keep_log_context() -> None:
    """Save the caller's context variables, such as a request id, for the records of a failure.

    Those records are logged after hooks and middlewares have reset their variables, and outside the
    function's thread. Each layer calls this as it ends, and the innermost one counts.
    """
    if (calls := CALLS.get()) and calls[0].log_context is None:
        calls[0].log_context = copy_context()


def drop_log_context() -> None:
    """Undo `keep_log_context`, because a middleware may call the function again."""
    if calls := CALLS.get():
        calls[0].log_context = None


def check_writes() -> None:
    """Raise if the attempt, step or event that has just returned has dropped one of its writes."""
    if (blocks := CALLS.get()) and (problem := blocks[-1].lost_write):
        blocks[-1].lost_write = None
        raise RuntimeError(f"{problem}; await it, or call its synchronous form")


def is_running(task: asyncio.Task[Any] | None) -> bool:
    """Return whether a task can still do anything. Any thread may ask."""
    return task is not None and not task.done() and task.get_loop().is_running()


def begin_thread(key: object, *, is_own: bool) -> tuple[Calls, ...]:
    """Track a call in a thread under a unique key, and return the blocks that wait for it."""
    blocks = CALLS.get()
    if not is_own and any(calls.has_ended for calls in blocks):
        return ()  # The caller may be a background task that later jobs share.
    for calls in blocks:
        calls.threads[key] = is_own
    return blocks


def end_thread(blocks: tuple[Calls, ...], key: object) -> None:
    """Report the end of a call that `begin_thread` has tracked."""
    for calls in blocks:
        calls.threads.pop(key, None)


def call_unless_cancelled(returned: Future[None], call: Callable[[], Any]) -> Any:
    """Call a function unless `returned` is cancelled, and complete that future when it ends."""
    if not returned.set_running_or_notify_cancel():
        return None
    try:
        return call()
    finally:
        returned.set_result(None)


def _in_default_executor(call: Callable[[], Any]) -> Any:
    try:
        return call()
    except BaseException:
        close_sessions()  # Other jobs will use this thread, and only its executor can end it.
        raise


def _tracking(start: Callable[..., Any]) -> Callable[..., Any]:
    def track(call: Future[Any]) -> Future[Any]:
        call.add_done_callback(partial(end_thread, begin_thread(call, is_own=False)))
        return call

    def run_in_executor(executor: Any, func: Any, *args: Any) -> Any:
        if not CALLS.get():
            return start(executor, func, *args)
        if executor is not None:  # Leave the function as it is, because a process pool pickles it.
            tracked = SimpleNamespace(submit=lambda *given: track(executor.submit(*given)))
            return start(tracked, func, *args)
        # The default executor is private, so the call must report its own end.
        returned: Future[None] = Future()
        call = partial(_in_default_executor, partial(func, *args))
        future = start(None, call_unless_cancelled, returned, call)
        future.add_done_callback(lambda _: returned.cancel())  # It may never start.
        track(returned)
        return future

    return run_in_executor


class _ExecutorPatch(LoopPatch):
    attribute = "alkstore_calls"

    def install(self) -> None:
        self.wrap("run_in_executor", _tracking)


def tracking_threads(loop: asyncio.AbstractEventLoop) -> AbstractContextManager[object]:
    """Track the calls of `to_thread`, `sync_to_async` and `run_in_executor` during the block."""
    return _ExecutorPatch.applied(loop)
