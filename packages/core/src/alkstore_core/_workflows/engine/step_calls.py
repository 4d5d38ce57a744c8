"""Call a step's function with a time limit, in a thread if the function is not async."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import threading
import time
import warnings
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any, Final

from attrs import Factory, define

from alkstore_core._attempts.decision import ONE_START, Cause
from alkstore_core._workflows.engine.current import is_collecting
from alkstore_core.support.job_calls import Calls, call_unless_cancelled

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Awaitable, Callable, Generator

    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core._workflows.engine.run_state import RunState

_UNAWAITED: Final = "was never awaited"


@define(eq=False)
class StepCall:
    """One attempt of a step, with a time limit of `seconds`.

    If no outcome may ever be saved, a marker in the step's `tries` record makes the attempt count.
    That is committed before the only attempt of a step, and when a function outlasts its timeout.
    """

    _point: Checkpoint
    _seconds: float | None
    _is_only: bool
    calls: Calls = Factory(Calls)
    interruption: asyncio.CancelledError | None = None
    """The job's timeout or shutdown, if the function has returned its value after that."""

    async def run(self, call: Callable[[], Any]) -> Any:
        """Return the value of a plain or async function. Waiting for a free thread is not timed."""
        point, workflow = self._point, self._point.workflow
        self._raise_marked()
        if point.blocks:
            await self._mark_if_only()
            return call()
        if inspect.iscoroutinefunction(call):
            await self._confirm()
            if self._seconds is None:
                return await call()
            async with time_limit(self._seconds):
                return await call()
        async with workflow.host.thread_limit.hold(workflow, workflow.run):
            await self._confirm()
            began_at = time.monotonic()
            value = await self._in_thread(call)
        if not inspect.isawaitable(value):
            return value
        async with time_limit(self._seconds, used=time.monotonic() - began_at):
            return await value

    def _raise_marked(self) -> None:
        """Raise the failure of an earlier attempt that has left only its marker."""
        tries = self._point.get("tries") or {}
        # A redrive gives the job a new `created_at`, and so allows another start. A copy keeps it.
        if tries.get("started") != self._point.workflow.context.job.created_at:
            return
        if seconds := tries.get("timed_out"):
            raise StepTimeout(f"timed out after {seconds:g} s")
        raise InterruptedError(f"a crash, shutdown or timeout ended it, and {ONE_START}")

    async def _confirm(self) -> None:
        await self._point.confirm_call()
        await self._mark_if_only()

    async def _mark_if_only(self) -> None:
        if self._is_only:
            await self._mark()
            await self._point.check_claim()

    async def _mark(self, **fields: Any) -> None:
        point = self._point
        before = point.get("tries") or {"count": 0}
        kept = {key: before[key] for key in ("count", "error") if key in before}
        started = point.workflow.context.job.created_at
        await point.put([point.write("tries", **kept, started=started, **fields)])

    async def _in_thread(self, call: Callable[[], Any]) -> Any:
        workflow = self._point.workflow
        returned: Future[None] = Future()
        future = workflow.host.threads.start(call_unless_cancelled, returned, call)
        try:
            await self._until_returned(future)
        except asyncio.CancelledError as cancellation:
            self.calls.is_overdue = True
            if returned.cancel() or workflow.run.cause not in {Cause.TIMEOUT, Cause.SHUTDOWN}:
                raise
            # The job waits for the thread in any case, and its next run can use the value.
            await asyncio.wait((future,))
            if future.exception() or self.calls.was_told or _is_unfinished(future.result()):
                raise
            self.interruption = cancellation
        finally:
            if not future.done():
                _abandon(workflow, future, returned)
        try:
            return future.result()
        finally:
            del future  # It holds the error, whose traceback holds this frame.

    async def _until_returned(self, future: asyncio.Future[Any]) -> None:
        """Wait for a function in a thread. It times out only if it then fails or stops early."""
        point, seconds = self._point, self._seconds
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await asyncio.wait((future,))
        if seconds is None or future.done():
            return
        self.calls.is_overdue = True
        with point.workflow.run.giving_up(point.store.mark()):
            await self._mark(timed_out=seconds)
            await asyncio.wait((future,))
        if future.exception() or self.calls.was_told or _is_unfinished(future.result()):
            raise StepTimeout(f"timed out after {seconds:g} s") from future.exception()


def _is_unfinished(value: object) -> bool:
    """Return whether a function has left its work to a coroutine, and if so discard that."""
    if inspect.iscoroutine(value):
        value.close()
    return inspect.isawaitable(value)


def _abandon(workflow: RunState, future: asyncio.Future[Any], returned: Future[None]) -> None:
    """Stop waiting for a call in a thread. The end of the attempt waits for it instead."""
    workflow.host.threads.abandon(future)
    if not returned.cancel():  # It has started.
        workflow.host.thread_limit.abandon(returned)


async def in_thread(
    workflow: RunState, call: Callable[[], Any], confirm: Callable[[], Awaitable[None]]
) -> Any:
    """Call a plain function as soon as a thread is free, unless `confirm` then raises."""
    async with workflow.host.thread_limit.hold(workflow, workflow.run):
        await confirm()
        returned: Future[None] = Future()
        future = workflow.host.threads.start(call_unless_cancelled, returned, call)
        try:
            return await future
        except asyncio.CancelledError:
            _abandon(workflow, future, returned)
            raise
        finally:
            del future  # It holds the error, whose traceback holds this frame.


@contextlib.asynccontextmanager
async def time_limit(seconds: float | None, used: float = 0) -> AsyncGenerator[None]:
    """Cancel the block after what is left of `seconds`, and raise `StepTimeout`."""
    limit = asyncio.timeout(None if seconds is None else seconds - used)
    try:
        async with limit:
            yield
    except TimeoutError:
        if not limit.expired():
            raise
    # Like a task, a step that swallows its cancellation has not succeeded.
    if limit.expired():
        raise StepTimeout(f"timed out after {seconds:g} s")


class StepTimeout(TimeoutError):  # noqa: N818 - users see it as `TimeoutError`.
    """A step has exceeded its `timeout`. It is retried whatever `retry_on` says."""


@contextlib.contextmanager
def dropped_coroutines() -> Generator[list[str]]:
    """Collect Python's warnings about the coroutines that a synchronous block has dropped.

    The block must not await, because the filters of warnings belong to the whole process.
    """
    dropped: list[str] = []
    thread, show = threading.get_ident(), warnings.showwarning

    def note(message: Warning | str, *details: Any, **options: Any) -> None:
        if threading.get_ident() == thread and _UNAWAITED in str(message) and not is_collecting():
            dropped.append(str(message).splitlines()[0])
        else:
            show(message, *details, **options)

    with warnings.catch_warnings():
        warnings.filterwarnings("always", f"coroutine .* {_UNAWAITED}", RuntimeWarning)
        warnings.showwarning = note
        try:
            yield dropped
        finally:
            thread = 0  # Disable `note`, because another thread's `catch_warnings` may restore it.
