"""Hold a job whose own code awaits, starts or enqueues anything outside its checkpoints."""

from __future__ import annotations

import asyncio
import inspect
import itertools
import threading
import traceback
import types
import weakref
from typing import TYPE_CHECKING, Any, Final, NoReturn

from alkstore_core._attempts.exceptions import Parked, Suspended
from alkstore_core.worker._tasks.workflows.engine.checkpoint import Checkpoint
from alkstore_core.worker._tasks.workflows.engine.current import inside
from alkstore_core.worker._tasks.workflows.strict.locations import place, waiting_frames

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Generator

    from alkstore_core.worker._tasks.workflows.engine.run_state import RunState

AWAITS: Final = "this awaits something other than a checkpoint; move it into job.step"
MAY_REPEAT: Final = (
    "; it may already have had an effect, so a deploy does not retry this job: correct the code, "
    "then use Run now"
)


class Guard:
    """Watches one run's function and its branches, but not its steps or `around` hooks."""

    def __init__(self, workflow: RunState) -> None:
        self._workflow: RunState = weakref.proxy(workflow)
        self._functions: dict[object, Callable[[], Any]] = {}
        """The function that each watched thread or asyncio task is running."""
        self._may_yield = False

    def is_watching(self) -> bool:
        """Return whether the caller is workflow code. A run that has failed may clean up."""
        return (
            not isinstance(inside.get(), Checkpoint)
            and _caller() in self._functions
            and isinstance(self._workflow.ending, Parked | None)
            and not self._workflow.is_interrupted()
        )

    def is_stranger(self) -> bool:
        """Return whether the caller is a thread or asyncio task that runs beside the function."""
        return bool(self._functions) and _caller() not in self._functions

    def allow_yield(self) -> None:
        """Accept the caller's next `await`, which is that of `job.progress`."""
        self._may_yield = self.is_watching()

    def refuse(self, problem: str) -> NoReturn:
        """Hold the job, and name the line that the application is at."""
        function = self._functions.get(_caller(), self._workflow.task.function)
        frames = (frame for frame, _ in traceback.walk_stack(inspect.currentframe()))
        # Stop at the call of the function, or the worker's own caller could be named.
        inner = itertools.takewhile(lambda frame: frame.f_code not in _ENTRIES, frames)
        self._workflow.hold(place(inner, function) + problem)
        raise Suspended

    def call(self, function: Callable[[], Any]) -> Any:
        """Call a function. If it returns a coroutine, return one that is watched as well."""
        self._functions[caller := _caller()] = function
        try:
            value = function()
        finally:
            del self._functions[caller]
        return self._awaited(value, function) if inspect.isawaitable(value) else value

    async def _awaited(self, work: Awaitable[Any], function: Callable[[], Any]) -> Any:
        self._functions[task := _caller()] = function
        cancelled: list[bool] = []
        try:
            return await self._drive(work, function, cancelled)
        except asyncio.CancelledError:
            if cancelled and not self._workflow.is_interrupted():
                raise Suspended from None
            raise
        finally:
            del self._functions[task]
            if cancelled:
                task.uncancel()

    @types.coroutine
    def _drive(
        self, work: Any, function: Callable[[], Any], cancelled: list[bool]
    ) -> Generator[Any, Any, Any]:
        """Await `work`. If it blocks outside a checkpoint, cancel it and append to `cancelled`."""
        steps = work if inspect.isgenerator(work) else work.__await__()
        thrown: list[BaseException] = []
        while True:
            try:
                awaited = steps.throw(thrown.pop()) if thrown else steps.send(None)
            except StopIteration as stop:
                return stop.value
            if self._may_yield:
                self._may_yield = False
            elif self.is_watching():
                # A future may stand for a request that has been sent, or a call in a thread.
                has_begun = awaited is not None
                reason = place(waiting_frames(work), function) + AWAITS + MAY_REPEAT * has_begun
                self._workflow.hold(reason, ends_with_deploy=not has_begun)
                cancelled.append(_caller().cancel())
            try:
                yield awaited
            except BaseException as error:  # noqa: BLE001 - raised in `work`.
                thrown.append(error)


_ENTRIES: Final = {Guard.call.__code__, Guard._drive.__code__}  # noqa: SLF001


def _caller() -> Any:
    loop = asyncio._get_running_loop()  # noqa: SLF001 - documented, and does not raise.
    return (loop and asyncio.current_task(loop)) or threading.current_thread()
