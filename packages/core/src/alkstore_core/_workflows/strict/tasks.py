"""Apply the rules of a workflow to an `App.task`, from its first checkpoint on.

A retried task repeats its code, so a task may await anything between its steps, and call them from
other asyncio tasks or threads, as agent frameworks do. Nothing about their timing is saved. That is
sound because a replay must make every saved call again, with the same arguments, before any new
one starts. It is then a run that could have had the effects of the earlier ones.

A wait repeats the function although nothing has failed. So a task that has done any of those things
is held instead of suspended, and a replay is held before it repeats an enqueue or a write.
"""

from __future__ import annotations

import asyncio
import functools
import time
from itertools import accumulate, count
from typing import TYPE_CHECKING, Any, Final, TypeVar

from alkstore_core._attempts.exceptions import Parked, Suspended, TaskFailed
from alkstore_core._worker.uncommitted import write_in
from alkstore_core._workflows.engine.advice import MOVED_STEPS
from alkstore_core._workflows.engine.current import caller, inside
from alkstore_core._workflows.engine.forks.branches import CALLS, FORKS
from alkstore_core._workflows.strict.dropped_calls import DroppedCalls
from alkstore_core._workflows.strict.guard import DROPS, MAY_REPEAT
from alkstore_core._workflows.strict.locations import origin
from alkstore_core._workflows.strict.workflow import StrictWorkflow
from alkstore_core._workflows.strict.writes import is_logging
from alkstore_core.support.coroutines import run_blocking
from alkstore_core.support.job_calls import Calls
from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core._attempts.decision import Decision
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.running.job_context import JobContext
    from alkstore_core._worker.host import Host
    from alkstore_core._worker.state import Run
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core._workflows.engine.forks.branches import ForkBranch
    from alkstore_core.spi import Settlement

T = TypeVar("T")

PATIENCE_S: Final = 30
"""Seconds for which a new step waits for a replay that reaches no further checkpoint."""
MANUAL_PATIENCE_S: Final = 1
FAILURE_PATIENCE_S: Final = 0.1
"""The same for a saved failure. It is short, because saved steps may also follow that failure."""

_STEPS_ASIDE: Final = "runs steps in other asyncio tasks or threads, beside code that is not saved"
_MOVE_INTO_STEP: Final = (
    "move that into job.step, name the step in job.changed, and skip it for the jobs that must not "
    "run it again; @app.workflow shows the line"
)
_REMEDIES: Final = {
    _STEPS_ASIDE: f"call them one after another, or use job.map; {MOVED_STEPS}",
    "starts an asyncio timeout outside steps": (
        "limit a checkpoint with its own timeout or job.using(timeout=...); if a library has "
        f"started it, {_MOVE_INTO_STEP}"
    ),
}


class TaskWorkflow(StrictWorkflow):
    """One execution of an `App.task`, created at its first checkpoint."""

    def __init__(self, context: JobContext, task: Definition, run: Run, host: Host) -> None:
        super().__init__(context, task, run, host)
        self._loading = asyncio.Lock()
        self._open: dict[Checkpoint, Any] = {}
        """The caller of each checkpoint that is in progress outside branches."""
        self._has_cancelled = self._is_aborted = False
        self._cancelled: set[Checkpoint] = set()
        """The running steps whose callers were cancelled. A clean-up must not overtake them."""
        self._arriving: set[Checkpoint] = set()
        """The checkpoints that are waiting for their turn."""
        self._saved_waits: list[str] = []
        """The waits that earlier runs have reached, and the forks with one in a branch."""
        self._closed_by: Any = None
        """The thread of a plain function that has ended."""
        self.dropped_calls: DroppedCalls = DroppedCalls(self)

    def check_caller(
        self, kind: str, name: str, branch: ForkBranch | None, *, blocks: bool
    ) -> None:
        super().check_caller(kind, name, branch, blocks=blocks)
        if branch is not None:
            return
        if (self._closed_by and self._closed_by is not caller()) or self._hold_if_dropped():
            raise Suspended
        if is_stranger := self._is_stranger():
            self.context.stray = _STEPS_ASIDE
        if kind not in CALLS and (is_stranger or (kind in FORKS and self._open)):
            self.guard.refuse(
                f"{kind} {name!r} is in another asyncio task or thread, or beside one, where only "
                "steps and transactions can be; call the checkpoints one after another under their "
                f"names, and name them in job.changed, or use job.map or job.race; {MOVED_STEPS}"
            )

    async def checkpoint(
        self, kind: str, name: str, work: Callable[..., Awaitable[T]], *args: Any, blocks: bool
    ) -> T:
        if inside.get() is not None:
            return await super().checkpoint(kind, name, work, *args, blocks=blocks)
        try:
            if blocks:
                return await super().checkpoint(kind, name, work, *args, blocks=True)
            with self.context.may_await():
                return await super().checkpoint(kind, name, work, *args, blocks=False)
        except Suspended:
            # Unwinding would cancel the other steps, and the next run would repeat them.
            await self._wait_until(lambda: not self._open, blocks=blocks)
            self._stop_function()
            raise

    async def run_checkpoint(self, point: Checkpoint, work: Callable[[], Awaitable[T]]) -> T:
        if point.fork_branch is not None:
            return await super().run_checkpoint(point, work)
        if not self.is_loaded:
            await self._load(point)
        if self.host.checkpointing.is_stored(name := self.context.task_name or ""):
            return await self._run_in_order(point, work)
        store = functools.partial(self.host.checkpointing.store, name)
        if point.kind not in CALLS:
            await point.on_store(store)
            return await self._run_in_order(point, work)
        # Until a step has returned, the function's own transaction may hold the write lock.
        value = await self._run_in_order(point, work)
        await point.on_store(store)
        return value

    async def _run_in_order(self, point: Checkpoint, work: Callable[[], Awaitable[T]]) -> T:
        if self.context.stray and point.kind in CALLS and point.has("value"):
            return await self._replay(point, work)
        if self.context.stray and not point.has("value"):
            self._arriving.add(point)
            try:
                await self._await_turn(point)
            finally:
                self._arriving.discard(point)
        if point.blocks or not point.stranger or point.has("value"):
            self._open[point] = caller()
            return await self._run_open(point, work)
        # Like the loser of a race, a task that the function cancels finishes its running step.
        self._open[point] = task = start_task(self._run_open(point, work))
        task.add_done_callback(functools.partial(self._forget, point))
        try:
            await asyncio.wait([task])
        except asyncio.CancelledError:
            if not task.done():
                self._cancelled.add(point)
            await self._wait_until(lambda: task.done() or self.is_interrupted(), blocks=False)
            await _cancel([task])
            raise
        return task.result()

    async def _run_open(self, point: Checkpoint, work: Callable[[], Awaitable[T]]) -> T:
        calls = Calls()
        try:
            with calls:
                return await super().run_checkpoint(point, work)
        except asyncio.CancelledError:
            # The function's own timeout cannot stop a thread, which a later step must not overtake.
            if not self.is_interrupted():
                calls.is_overdue = True
                with self.run.giving_up(point.store.mark()):
                    await calls.ended()
            raise
        finally:
            self._open.pop(point, None)

    async def let_others_start(self, *, blocks: bool) -> None:
        def have_started() -> bool:
            # After a cancel, or during the replay, they may be waiting for this very step.
            return bool(not self._arriving or self._cancelled or self.past.is_behind(""))

        await self._wait_until(have_started, blocks=blocks)

    def _forget(self, point: Checkpoint, task: asyncio.Task[Any]) -> None:
        self._open.pop(point, None)  # It may have been cancelled before it started.
        self._cancelled.discard(point)
        _ignore_error(task)

    def read_history(self) -> None:
        super().read_history()
        kinds = self.past.kinds
        waits = [name for name, kind in kinds.items() if kind not in CALLS and kind not in FORKS]
        paths = {path for name in waits for path in accumulate(name.split("/"), "{}/{}".format)}
        self._saved_waits = [name for name in self.past.ahead("") if name in paths]

    def check_enqueue(self) -> None:
        super().check_enqueue()
        self._check_repeat("an enqueue, signal or message", "job.step")

    def note_statement(self, statement: str) -> None:
        super().note_statement(statement)
        if self._saved_waits and not self._may_write and (write := write_in(statement)):
            self._check_repeat(write, "job.transaction")

    def _check_repeat(self, effect: str, remedy: str) -> None:
        """Hold a replay before an effect that precedes a saved wait. A retry may repeat others."""
        if inside.get() or self.context.root is None or self.has_advanced or self.ending:
            return
        ahead = (name for name in self._saved_waits if name not in self.entered)
        if (wait := next(ahead, None)) and not (self.past.is_declared(wait) or is_logging()):
            self.guard.refuse(
                f"this replay would repeat {effect}, which is outside steps and before {wait!r}; "
                f"move it into {remedy}, and skip it for the jobs that have already run it"
            )

    def is_interrupted(self) -> bool:
        return self._is_aborted or super().is_interrupted()

    async def close(self, *, abort: bool) -> None:
        """Let the steps that are still running finish, or if `abort`, cancel them."""
        await super().close(abort=abort)
        if self._has_cancelled:
            abort = bool(self._owner.uncancel())
        try:
            await self._wait_until(lambda: abort or not self._open, blocks=False)
        finally:
            callers = self._open.copy().values()
            if tasks := [each for each in callers if isinstance(each, asyncio.Task)]:
                self._is_aborted = True
                await _cancel(tasks)

    def close_sync(self) -> None:
        """Let the steps in other threads finish, after a plain function has ended."""
        self._closed_by = caller()
        run_blocking(self._wait_until(lambda: not self._open, blocks=True))

    def finish(self, error: BaseException | None) -> None:
        is_ours = self._has_cancelled and not self.is_interrupted()
        super().finish(Suspended() if is_ours and type(error) is asyncio.CancelledError else error)

    def check_end(self, error: BaseException | None) -> None:
        is_stopped = self._is_aborted or self.is_cut_short or self.context.cancellation
        if error is None and not (self.ending or is_stopped):
            self._hold_if_dropped()
        super().check_end(error)
        waits = [each for each in self.waits.checkpoints if each[0] not in CALLS]
        if waits and self.context.stray and isinstance(self.ending, Parked):
            stray, (kind, name) = self.context.stray, waits[0]
            self.hold(
                f"{origin(self.task.function)}the task {stray}, which it would repeat after {kind} "
                f"{name!r}; {_REMEDIES.get(stray, _MOVE_INTO_STEP)}{MAY_REPEAT}",
                ends_with_deploy=False,
            )

    def with_writes(self, decision: Decision, settlement: Settlement) -> Settlement:
        settlement = super().with_writes(decision, settlement)
        if not self.entered:
            return settlement
        # The first step's value or failure may be saved, although the step has not returned.
        writes = self.host.checkpointing.writes_for(self.context.task_name or "", self.run.handle)
        return settlement._replace(records=[*settlement.records, *writes]) if writes else settlement

    def _hold_if_dropped(self) -> bool:
        """Hold the job only once it goes on, because an exception may have skipped the `await`."""
        if place := self.dropped_calls.place:
            self.hold(f"{place}: {DROPS}{MAY_REPEAT}", ends_with_deploy=False)
        return bool(place)

    def _is_stranger(self) -> bool:
        return self.context.root is not None and self.context.root is not caller()

    async def _load(self, point: Checkpoint) -> None:
        if point.blocks:
            return await self.load(point)
        async with self._loading:
            return None if self.is_loaded else await self.load(point)

    async def _replay(self, point: Checkpoint, work: Callable[[], Awaitable[T]]) -> T:
        """Return or raise a step's saved outcome, without overtaking the other callers."""
        self._open[point] = caller()
        try:
            return await self._run_open(point, work)
        except TaskFailed:
            if (
                point.stranger
            ):  # The failure may cancel them, so they must replay their steps first.
                await self._wait_for_others(point, FAILURE_PATIENCE_S)
            raise
        finally:
            if not (point.blocks or self.ending):
                await asyncio.sleep(0)  # Let the other tasks start, as the step's first run did.

    async def _await_turn(self, point: Checkpoint) -> None:
        """Wait for other callers to reach the saved checkpoints, and for cancelled steps to end.

        If they do not reach them, `Past` holds the job.
        """
        if point.kind in CALLS:
            self.past.reach("", point.name)
            patience = PATIENCE_S if self.host.has_real_clock else MANUAL_PATIENCE_S
            await self._wait_for_others(point, patience)
            if self.past.kinds and not (self.has_advanced or point.blocks):
                await asyncio.sleep(0.01)  # A replayed outcome may make the function cancel it.
        await self._wait_until(lambda: not self._cancelled, blocks=point.blocks)
        if self.ending is not None or (self.is_over and point.stranger):
            raise Suspended

    async def _wait_for_others(self, point: Checkpoint, patience: float) -> None:
        """Wait until the replay has ended, or has entered no checkpoint for `patience` seconds."""
        deadlines: dict[int, float] = {}

        def may_go_on() -> bool:
            deadline = deadlines.setdefault(len(self.entered), time.monotonic() + patience)
            is_replayed = not self.past.is_behind("") or self.past.is_declared(point.name)
            return bool(is_replayed or self.ending or self.is_over or time.monotonic() > deadline)

        await self._wait_until(may_go_on, blocks=point.blocks)

    async def _wait_until(self, condition: Callable[[], bool], *, blocks: bool) -> None:
        """Poll, because the callers can be in any thread, and on the function's own event loop."""
        if blocks and isinstance(caller(), asyncio.Task):
            return  # Nothing can change while the event loop is blocked.
        for polls in count():
            if condition():
                return
            if blocks:
                time.sleep(min(polls, 50) / 1000)  # noqa: ASYNC251 - there is no event loop.
            else:
                await asyncio.sleep(min(polls, 50) / 1000)

    def _stop_function(self) -> None:
        """Cancel the function, because `Suspended` may never get there from another task."""
        root, own = self.context.root, caller()
        if root is own or not isinstance(own, asyncio.Task):
            return
        own.add_done_callback(_ignore_error)
        if isinstance(root, asyncio.Task) and not (self.is_over or self._has_cancelled):
            self._has_cancelled = root.cancel()


async def _cancel(tasks: list[asyncio.Task[Any]]) -> None:
    """Cancel steps and wait for them. A second cancellation would lose the value of a thread."""
    for task in tasks:
        if not task.cancelling():
            task.cancel()
    await asyncio.wait(tasks)


def _ignore_error(task: asyncio.Task[Any]) -> None:
    """Keep asyncio from logging a task's exception."""
    if not task.cancelled():
        task.exception()
