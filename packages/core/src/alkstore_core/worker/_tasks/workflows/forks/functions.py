"""Run the function of a strand, and note when it awaits something other than a checkpoint."""

from __future__ import annotations

import asyncio
import functools
import inspect
import time
import types
import weakref
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.support.exceptions import Fail, Retry, Snooze
from alkstore_core.worker._tasks.workflows.branches import inside
from alkstore_core.worker._tasks.workflows.forks import whole_branches
from alkstore_core.worker._tasks.workflows.forks.outcomes import check_failure
from alkstore_core.worker._tasks.workflows.forks.strands import State
from alkstore_core.worker._tasks.workflows.run_state import unknown_order
from alkstore_core.worker._tasks.workflows.step_calls import in_thread

if TYPE_CHECKING:
    from collections.abc import Callable, Generator

    from alkstore_core.worker._tasks.workflows.forks.strands import Strand

YIELD_S: Final = 0.1
"""Real seconds for which a strand keeps its turn over `asyncio.sleep(0)`, as in `job.progress`."""


class StrandFunction:
    """One call of a strand's function."""

    def __init__(self, strand: Strand, function: Callable[[], Any]) -> None:
        self._strand = strand
        self._function = function
        self._has_awaited = False

    async def run(self) -> None:
        """Give the strand its outcome, or stop it. This never raises."""
        strand, workflow = self._strand, self._strand.workflow
        # An eager task runs before `create_task` has returned it.
        strand.runner = asyncio.current_task() or strand.runner
        strand.task = weakref.ref(strand.runner)
        inside.set(strand)
        try:
            await self._finish()
        except BaseException as error:  # noqa: BLE001 - it ends the attempt.
            if not (strand.is_stopped or workflow.ending):
                is_error = isinstance(error, Exception)
                problem: Any = (
                    error if is_error else Fail(f"branch {strand.name!r} raised {error!r}")
                )
                workflow.end(problem)
            strand.is_stopped = True
        fork = strand.fork
        fork.alive -= 1
        if not strand.is_stopped:
            fork.finished.append(strand)
            fork.moment = max(fork.moment, strand.moment)
        strand.board.to_advance[fork] = None
        strand.become(State.DONE)

    async def _finish(self) -> None:
        strand = self._strand
        saved, started_at = whole_branches.saved_outcome(strand), strand.workflow.host.now()
        if not (saved or strand.has_checkpoints()) and strand.lost_races():
            strand.stop()
        if not (saved and whole_branches.restore(strand, saved)):
            try:
                strand.value = await self._call()
            except (Retry, Snooze):
                raise
            except Exception as error:  # noqa: BLE001 - the fork raises or returns it.
                if not strand.is_stopped:
                    check_failure(strand, error)
                strand.error = error
        is_whole = strand.point is strand.fork.point and not strand.is_stopped
        if is_whole and (saved or not strand.has_checkpoints()):
            await whole_branches.finish(strand, started_at, has_awaited=self._has_awaited)

    async def _call(self) -> Any:
        strand = self._strand
        if strand.has_checkpoints() or not _may_block(self._function):
            value = self._function()
        else:
            self._leave_turn(State.CALLING)
            value = await in_thread(strand.workflow, self._function)
            strand.become(State.RUNNING)
        return await self._observe(value) if inspect.isawaitable(value) else value

    @types.coroutine
    def _observe(self, work: Any) -> Generator[Any, Any, Any]:
        """Await `work`. If it blocks while the strand is `RUNNING`, that is not in a checkpoint."""
        strand, steps = self._strand, work if inspect.isgenerator(work) else work.__await__()
        thrown: list[BaseException] = []
        yielded_at = None
        while True:
            try:
                awaited = steps.throw(thrown.pop()) if thrown else steps.send(None)
            except StopIteration as stop:
                return stop.value
            yielded_at = yielded_at or time.monotonic() if awaited is None else None
            keeps_turn = yielded_at is not None and time.monotonic() < yielded_at + YIELD_S
            if strand.state is State.RUNNING and not keeps_turn:
                strand.is_at_lock = _awaits_lock(work)
                self._leave_turn(State.AWAITING)
            try:
                yield awaited
            except BaseException as error:  # noqa: BLE001 - raised in `work`.
                thrown.append(error)
            if strand.state is State.AWAITING and (awaited is not None or thrown):
                strand.become(State.RUNNING)

    def _leave_turn(self, state: State) -> None:
        """Let other strands go on. The code after this point runs in an order that is not saved."""
        strand, self._has_awaited = self._strand, True
        strand.fork.order = unknown_order()
        if strand.is_at_lock:
            strand.order = unknown_order()
        strand.become(state)


def _may_block(function: Callable[[], Any]) -> bool:
    """Return whether to call a function in a thread. A lambda usually returns a coroutine."""
    outer = functools.partial(function).func
    forms = outer, inspect.unwrap(outer), type(outer).__call__
    is_lambda = getattr(outer, "__name__", "") == "<lambda>"
    return not (is_lambda or any(map(inspect.iscoroutinefunction, forms)))


def _awaits_lock(work: object) -> bool:
    # Look at the function's own `await` only, because HTTP clients use events for their I/O.
    frame = getattr(getattr(work, "cr_await", None), "cr_frame", None)
    return frame is not None and frame.f_globals.get("__name__") in {
        "asyncio.locks",
        "asyncio.queues",
    }
