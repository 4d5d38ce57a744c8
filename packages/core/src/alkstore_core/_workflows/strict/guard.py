"""Hold a job whose own code awaits, starts or enqueues anything outside its checkpoints.

A library may start an asyncio task or timer for a client that other jobs share, and an exception
there could leave that client unusable. So the guard lets such a call return, and cancels the
function at its next `await`, which libraries expect.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
import itertools
import threading
import traceback
import types
import weakref
from typing import TYPE_CHECKING, Any, Final, NoReturn

from attrs import Factory, define

from alkstore_core._attempts.exceptions import Parked, Suspended
from alkstore_core._attempts.stacks import watch_coroutine
from alkstore_core._workflows.engine.checkpoint import Checkpoint
from alkstore_core._workflows.engine.current import caller, inside, is_collecting
from alkstore_core._workflows.strict.locations import (
    is_called_by_application,
    origin,
    place,
)
from alkstore_core.support.frames import waiting_frames

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Coroutine, Generator, Iterator

    from alkstore_core._workflows.engine.run_state import RunState

MAY_REPEAT: Final = (
    "; it may already have had an effect, so a deploy does not retry this job: correct the code, "
    "then use Run now"
)
_AWAITS: Final = "this awaits something other than a checkpoint; move it into job.step"
_STARTS_TASK: Final = (
    "this starts an asyncio task, itself or in a library; move it into job.step, or use job.map or "
    "job.race"
)
_STARTS_TIMEOUT: Final = (
    "this starts an asyncio timeout, itself or in a library; move it into job.step, or use "
    "job.race or job.using(timeout=...)"
)
DROPS: Final = (
    "a checkpoint was never awaited, so it has not run; await it, or in a plain function use its "
    "_sync method"
)


@define
class _Call:
    """One call of the task's function, or of a branch's."""

    function: Callable[[], Any]
    may_yield: bool = False
    """Whether the function's next `await` comes from `job.progress`, and so is allowed."""
    is_sleeping: bool = False
    """Whether the function's next `await` comes from `asyncio.sleep`."""
    must_cancel: bool = False
    is_cancelled: bool = False
    unawaited: weakref.WeakSet[Callable[[], None]] = Factory(weakref.WeakSet)
    """A callback for each checkpoint coroutine that has been created but not yet awaited."""
    failures: int = 0
    """How many of the function's checkpoints have raised."""


class Guard:
    """Watches one run's function and its branches, but not its steps or `around` hooks."""

    def __init__(self, workflow: RunState) -> None:
        self._workflow: RunState = weakref.proxy(workflow)
        self._calls: dict[object, _Call] = {}
        """The call that each watched thread or asyncio task is in."""

    def is_watching(self) -> bool:
        """Return whether the rules apply to the caller. A run that has failed may clean up."""
        return self._own_call() is not None and isinstance(self._workflow.ending, Parked | None)

    def is_stranger(self) -> bool:
        """Return whether the caller is another thread or asyncio task than the watched ones."""
        return bool(self._calls) and caller() not in self._calls

    def allow_yield(self) -> None:
        """Allow the caller's next `await`, which comes from `job.progress`."""
        if call := self._own_call():
            call.may_yield = True

    def check_task(self, coro: Coroutine[Any, Any, Any]) -> None:
        """Hold the job if its own code is about to start an asyncio task."""
        if (call := self._own_call()) is None:
            return
        if self.is_watching() or self._workflow.waits.hold:
            if is_called_by_application(_frames(), call.function):
                with contextlib.closing(coro):
                    self.refuse(_STARTS_TASK)
            self._stop_later(call, _STARTS_TASK)
            self._require_operator()

    def note_timer(self, kind: str) -> None:
        """Hold the job if its own code is starting a timeout. A sleep is caught at its `await`."""
        if (call := self._own_call()) and kind == "sleep":
            call.is_sleeping = True
        elif call:
            self._stop_later(call, _STARTS_TIMEOUT)

    def drop_reporter(self) -> Callable[[], None] | None:
        """Return a callback that holds the job if the new checkpoint is never awaited."""
        if (call := self._own_call()) is None:
            return None
        call.unawaited.add(report := functools.partial(self._report_drop, call, call.failures))
        return report

    def note_failure(self) -> None:
        """Excuse the unawaited checkpoints, because an exception is skipping their `await`."""
        if call := self._calls.get(caller()):
            call.failures += 1
            call.unawaited.clear()

    def refuse(self, problem: str) -> NoReturn:
        """Hold the job, and unwind its function."""
        self._hold_here(problem)
        raise Suspended

    def call(self, function: Callable[[], Any]) -> Any:
        """Call a function. If it returns a coroutine, return one that is watched as well."""
        self._calls[own := caller()] = call = _Call(function)
        try:
            if inspect.isawaitable(value := function()):
                return self._awaited(value, call)
            self._check_return(call)
            return value
        finally:
            del self._calls[own]

    async def _awaited(self, work: Awaitable[Any], call: _Call) -> Any:
        self._calls[task := caller()] = call
        watch_coroutine(work)
        try:
            value = await self._drive(work, call)
        except asyncio.CancelledError:
            is_held = call.must_cancel or call.is_cancelled
            if is_held and not self._workflow.is_interrupted():
                raise Suspended from None
            raise
        else:
            self._check_return(call)
            return value
        finally:
            del self._calls[task]
            if call.is_cancelled:
                task.uncancel()

    @types.coroutine
    def _drive(self, work: Any, call: _Call) -> Generator[Any, Any, Any]:
        """Await `work`, and notice each time that it blocks outside a checkpoint."""
        steps = work if inspect.isgenerator(work) else work.__await__()
        thrown: list[BaseException] = []
        while True:
            try:
                awaited = steps.throw(thrown.pop()) if thrown else steps.send(None)
            except StopIteration as stop:
                return stop.value
            if self._own_call():
                self._blocked(call, work, awaited)
            try:
                yield awaited
            except BaseException as error:  # noqa: BLE001 - raised in `work`.
                thrown.append(error)

    def _blocked(self, call: _Call, work: Any, awaited: object) -> None:
        if self.is_watching() and not call.may_yield:
            advice = ", or use job.sleep" if call.is_sleeping else ""
            self._workflow.hold(place(waiting_frames(work), call.function) + _AWAITS + advice)
            call.must_cancel = True
        # An awaited future may mean that a request has been sent or a thread has started.
        if not (awaited is None or call.is_sleeping):
            self._require_operator()
        if call.must_cancel and not call.is_cancelled:
            call.is_cancelled = caller().cancel()
        call.may_yield = call.is_sleeping = False

    def _report_drop(self, call: _Call, failures: int) -> None:
        if self._own_call() and call.failures == failures and self._workflow.ending is None:
            self._hold_here(DROPS)

    def _check_return(self, call: _Call) -> None:
        """Report an unawaited checkpoint that a closure or a traceback still refers to."""
        if call.unawaited and self._own_call() and self._workflow.ending is None:
            self._workflow.hold(origin(call.function) + DROPS)

    def _own_call(self) -> _Call | None:
        """Return the watched call whose own code is running, unless the worker is stopping it."""
        if isinstance(inside.get(), Checkpoint) or is_collecting():
            return None
        if (call := self._calls.get(own := caller())) is None:
            return None
        if isinstance(own, threading.Thread):
            # A thread outlives a timeout, a shutdown or a lost claim, and the job is then replayed.
            return None if self._workflow.context.cancellation else call
        return None if self._workflow.is_interrupted() else call

    def _stop_later(self, call: _Call, problem: str) -> None:
        if self.is_watching():
            self._hold_here(problem)
            call.must_cancel = True

    def _hold_here(self, problem: str) -> None:
        """Hold the job, and name the line that the application is at."""
        call = self._calls.get(caller())
        function = call.function if call else self._workflow.task.function
        self._workflow.hold(place(_frames(), function) + problem)

    def _require_operator(self) -> None:
        """If the job is held, keep deploys from retrying it, as it may have had an effect."""
        workflow = self._workflow
        if (hold := workflow.waits.hold) is not None and hold.ends_with_deploy:
            workflow.ending = None
            workflow.hold(hold.reason + MAY_REPEAT, ends_with_deploy=False)


_ENTRIES: Final = {Guard.call.__code__, Guard._drive.__code__}  # noqa: SLF001


def _frames() -> Iterator[types.FrameType]:
    """Return the caller's frames from the innermost one to that of the watched function."""
    frames = (frame for frame, _ in traceback.walk_stack(inspect.currentframe()))
    return itertools.takewhile(lambda frame: frame.f_code not in _ENTRIES, frames)
