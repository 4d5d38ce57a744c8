"""Track the checkpoints of one execution of a workflow's function, and decide how it ends."""

from __future__ import annotations

import asyncio
import contextlib
import json
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core._attempts.decision import Cause
from alkstore_core._attempts.exceptions import Fail, Parked, Suspended, Unhandled
from alkstore_core._attempts.outcomes import Outcome
from alkstore_core._state.flows import layout
from alkstore_core._state.flows.notices import with_death
from alkstore_core.worker._tasks.workflows.engine.checkpoint import FORMAT, Checkpoint
from alkstore_core.worker._tasks.workflows.engine.entry import check_entry
from alkstore_core.worker._tasks.workflows.engine.final_records import with_records
from alkstore_core.worker._tasks.workflows.engine.forks.checkpoints import pass_through
from alkstore_core.worker._tasks.workflows.engine.forks.strands import FORKS, Strand
from alkstore_core.worker._tasks.workflows.engine.redrive import Failures
from alkstore_core.worker._tasks.workflows.engine.run_state import PARTS, RunState
from alkstore_core.worker._tasks.workflows.lenient.asyncio_run import AsyncioRun
from alkstore_core.worker._tasks.workflows.lenient.branches import Branch, Branches, inside

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from alkstore_core._attempts.decision import Decision
    from alkstore_core._store.records import Records
    from alkstore_core.spi import Settlement, StoredRecord
    from alkstore_core.tasks._definition.definition import Definition
    from alkstore_core.tasks._running.job_context import JobContext
    from alkstore_core.worker._loop.state import Run
    from alkstore_core.worker._tasks.host import Host

T = TypeVar("T")


class Workflow(RunState):
    """One execution of a task function, created at its first checkpoint."""

    def __init__(self, context: JobContext, task: Definition, run: Run, host: Host) -> None:
        super().__init__(context, task, run, host)
        self._root = Branch(None, None)
        self._asyncio: AsyncioRun | None = None
        self._owner: Any = None
        self._loading = asyncio.Lock()
        self._failures = Failures()
        self._resets: list[Checkpoint] = []
        self._dead_end: str | None = None
        """The checkpoint whose error ends the run, if a redrive would not run it again."""
        self._open: set[Checkpoint] = set()
        """The checkpoints that the function is at, apart from those in strands."""
        self._is_forked = False

    async def checkpoint(
        self, kind: str, name: str, work: Callable[..., Awaitable[T]], *args: Any, blocks: bool
    ) -> T:
        """Return `await work(checkpoint, *args)`. `blocks` is true for a synchronous caller."""
        if isinstance(strand := inside.get(), Strand) and strand.workflow is self:
            self._check(kind, name, strand, blocks=blocks)
            point = Checkpoint(self, strand, kind, f"{strand.name}/{name}", blocks=blocks)
            return await self._in_strand(strand, point, lambda: work(point, *args))
        try:
            if kind in FORKS and self._asyncio is not None and inside.get() is None:
                await self._asyncio.join_cancelled()
            return await self._enter(kind, name, work, args, blocks=blocks)
        except Suspended:
            if self._asyncio is not None and not blocks:
                self._asyncio.watch_unwinding()
            raise

    async def _enter(
        self, kind: str, name: str, work: Callable[..., Awaitable[T]], args: Any, *, blocks: bool
    ) -> T:
        self._check(kind, name, None, blocks=blocks)
        tasks = None if blocks else self._asyncio_run()
        branch = self._root if tasks is None else tasks.branches.current()
        point = Checkpoint(self, branch, kind, name, blocks=blocks)
        point.check_claim()
        self.entered[name] = point.prefix
        self._failures.entered(branch)
        token = inside.set(point)
        self._open.add(point)
        self._is_forked = kind in FORKS
        try:
            if tasks is None:
                return await self._work(point, work, args)
            if kind in FORKS:
                tasks.branches.note_fork()
                return await self._work(point, work, args)
            return await tasks.sequencer.run(point, lambda: self._work(point, work, args))
        finally:
            self._is_forked = False
            self._open.remove(point)
            self._failures.left(point)
            # `reset` raises if the garbage collector closes this coroutine in another context.
            with contextlib.suppress(ValueError):
                inside.reset(token)

    async def _in_strand(
        self, strand: Strand, point: Checkpoint, work: Callable[[], Awaitable[T]]
    ) -> T:
        point.check_claim()
        self.entered[point.name] = point.prefix
        token = inside.set(point)
        try:
            value: T = await pass_through(strand, point, work)
            return value
        finally:
            self._failures.raised += [point] if point.error is not None else []
            with contextlib.suppress(ValueError):
                inside.reset(token)

    async def close(self, *, abort: bool) -> None:
        """End the branches of a function that has ended. Unless `abort`, save their steps first."""
        self.is_over, self._owner = True, asyncio.current_task()
        if (tasks := self._asyncio) is None:
            return
        try:
            await tasks.release(abort=abort)
        finally:
            self._is_aborted = True
            await tasks.cancel_rest()

    def finish(self, error: BaseException | None) -> None:
        """Raise the exception that must end the attempt, if any.

        `error` is what the task function raised. If this method returns normally, the attempt ends
        with the function's own result or error.
        """
        # A thread that waits does not hold up a failure in another one. A branch does, if a
        # `TaskGroup` that has failed is still waiting for it.
        tasks = self._asyncio
        may_fail = self.ending is None or (isinstance(self.ending, Parked) and not tasks)
        self.is_over, self._asyncio, self._owner = True, None, None
        if tasks is not None:
            tasks.close()
        is_unwound = tasks is not None and tasks.has_cancelled and not self.run.cause
        failures, self._failures = self._failures, Failures()
        unhandled = [point for point in failures.raised if _contains(error, point.error)]
        # A run that ended before it caught up with the earlier ones does not know what they did.
        if (resets := failures.to_reset(unhandled)) and (unhandled or self.has_reached(PARTS)):
            self._resets = [each for point in resets for each in (point, *point.inner)]
        if isinstance(error, asyncio.CancelledError) and not is_unwound:
            if self.run.cause is not Cause.TIMEOUT:
                self._resets = []  # The attempt has not failed.
            return
        first = unhandled[0].error if unhandled else None
        # If a clean-up step has failed too, a redrive retries that, so it is not in vain.
        causes = unhandled or [each for each in failures.raised if _wraps(error, each.error)]
        self._dead_end = next((p.name for p in causes if may_fail and p not in self._resets), None)
        for point in failures.raised:
            if point.error is not None and point.original is not None:
                point.error.__cause__ = point.original  # For logs and error trackers.
            point.error = point.original = None  # Their tracebacks refer to the checkpoint.
        if first is not None and may_fail:
            self.ending = None
            raise Unhandled(first) from first
        # A failed deploy check leaves the job as it was, so a typo must not slow it down for good.
        is_excused = error is not None and not self.has_advanced and self.is_deploy_check
        if (self.ending is None and not is_excused) or isinstance(self.ending, Parked):
            self.check_pace()
        if (ending := self.ending) is not None:
            # Store a new exception in place of the one that is about to be raised. The raised
            # exception's traceback refers to this object, so keeping it would create a reference
            # cycle.
            self.ending = Parked(0) if isinstance(ending, Parked) else Fail()
            try:
                raise ending from ending.__cause__
            finally:
                del ending

    def with_writes(self, decision: Decision, settlement: Settlement) -> Settlement:
        """Return `settlement` with the checkpoint records that have not been saved yet.

        If the job is being suspended, also add its delay and what it is waiting for.
        """
        resets, self._resets = self._resets, []
        if decision.outcome is Outcome.DEAD:
            settlement = with_death(settlement, self.run.job, self._dead_end)
        return with_records(self, resets, decision, settlement)

    def _asyncio_run(self) -> AsyncioRun | None:
        """Return what runs the function's asyncio tasks, or `None` if it has only its own."""
        context, task = self.context, asyncio.current_task()
        if context.root is None:
            if self.task.is_async:
                return None  # The caller is an `around` function.
        elif (
            task is None
            or task.get_loop() is not context.root.get_loop()
            or (task is context.root and context.branches is None)
        ):
            return None
        if self._asyncio is None:
            context.branches = context.branches or Branches(context.root)
            self._asyncio = AsyncioRun(self, context.branches, self._failures)
            # Failures from before the first branch belong to the function's own task.
            self._root.parent = self._root = context.branches.root
        self._asyncio.track_loop()
        return self._asyncio

    async def _work(
        self, point: Checkpoint, work: Callable[..., Awaitable[T]], args: Sequence[Any]
    ) -> T:
        if not self.is_loaded:
            async with self._loading if point.sequencer else contextlib.nullcontext():
                if not self.is_loaded:
                    self._load(await point.on_store(self._read))
        return await work(point, *args)

    async def _read(self, records: Records) -> list[StoredRecord]:
        return [stored async for stored in records.scan(layout.steps(self.context.ref))]

    def _load(self, records: Sequence[StoredRecord]) -> None:
        self.remember(records)
        self.is_unordered = any(
            each.key.endswith(PARTS) and not each.value.startswith(FORMAT) for each in records
        )
        self.is_loaded = True
        if self.is_deploy_check:
            self.checked_waits = json.loads(self.saved[layout.wait(self.context.ref)].value)["for"]
        self.read_order()
        self.void = (
            json.loads(self.saved[self.void_key].value) if self.void_key in self.saved else []
        )
        for token in self.void:
            self.history.pop(token, None)

    def _check(self, kind: str, name: object, strand: Strand | None, *, blocks: bool) -> None:
        context = self.context
        if strand is not None and (strand.is_stopped or self.ending is not None):
            strand.stop()
        if self.ending is not None or (
            # An `around` function may call checkpoints after the task function has ended.
            self.is_over and (blocks or asyncio.current_task() is not self._owner)
        ):
            raise Suspended
        if context.cancel_requested or context.overdue or self.run.cause:
            self.stop(Parked(0))
        check_entry(self, kind, name, strand, is_mixed=self._is_mixed(kind, strand, blocks=blocks))

    def _is_mixed(self, kind: str, strand: Strand | None, *, blocks: bool) -> bool:
        """Return whether a fork would overlap a thread or an asyncio task that has checkpoints."""
        if strand is not None:
            return blocks or asyncio.current_task() is not strand.runner
        branches: Branches | None = self.context.branches
        if kind in FORKS:
            is_branch = self.context.root not in {None, asyncio.current_task()}
            return bool(is_branch or self._open or (branches and branches.others()))
        if self._is_forked or blocks or branches is None:
            return self._is_forked
        return branches.current().spans_fork


def _wraps(outer: BaseException | None, error: BaseException | None) -> bool:
    """Return whether `outer` was raised from `error`, or while that was being handled."""
    seen = set()
    while outer is not None and id(outer) not in seen:
        if _contains(outer, error):
            return True
        seen.add(id(outer))
        outer = outer.__cause__ or outer.__context__
    return False


def _contains(outer: BaseException | None, error: BaseException | None) -> bool:
    if isinstance(outer, BaseExceptionGroup):
        return any(_contains(inner, error) for inner in outer.exceptions)
    return outer is error
