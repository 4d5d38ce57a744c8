"""Track the checkpoints of one execution of a workflow's function, and decide how it ends."""

from __future__ import annotations

import asyncio
from abc import abstractmethod
from typing import TYPE_CHECKING, Any, Final, TypeVar

from alkstore_core._attempts.decision import Cause
from alkstore_core._attempts.deliberate import imposed_failure
from alkstore_core._attempts.exceptions import Fail, Parked, Suspended, Unhandled
from alkstore_core._attempts.outcomes import Outcome
from alkstore_core._state.flows.notices import with_death
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.clean_ups import clean_up_key
from alkstore_core._store.job_records.conversations import published_prefix
from alkstore_core._store.job_records.layout import MAX_CHECKPOINTS, MAX_NAME
from alkstore_core._tasks.running.factories import in_atomic_block
from alkstore_core._workflows.engine.advice import EARLIER_SUCCESSOR
from alkstore_core._workflows.engine.checkpoint import Checkpoint
from alkstore_core._workflows.engine.current import caller, inside
from alkstore_core._workflows.engine.error_chains import contains, wraps
from alkstore_core._workflows.engine.final_records import with_records
from alkstore_core._workflows.engine.forks.branches import ForkBranch
from alkstore_core._workflows.engine.forks.checkpoints import pass_through
from alkstore_core._workflows.engine.redrive import Failures
from alkstore_core._workflows.engine.run_state import PARTS, RunState
from alkstore_core.support.stored_names import TURN_PART

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from alkstore_core._attempts.decision import Decision
    from alkstore_core._store.records import Records
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.running.job_context import JobContext
    from alkstore_core._worker.host import Host
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import Settlement, StoredRecord

T = TypeVar("T")

_RELIED_ON: Final = (".signal", ".value", ".items", ".children", ".completed", ".until", ".tries")
"""The key suffixes of the records that a run depends on, which are checked for lost commits.

A valid claim does not prove that they still exist. A sender or an overlapping delivery may have
written them after the claim, and one worker's two claims of a job in the same second look alike.
"""


class Workflow(RunState):
    """One execution of a task function. `StrictWorkflow` adds the rules for its code."""

    has_left_branch = False
    """Whether the run has ended in a branch whose code an earlier run had passed."""
    earlier: Sequence[StoredRecord] = ()
    """The records that were loaded at the start of the run."""

    def __init__(self, context: JobContext, task: Definition, run: Run, host: Host) -> None:
        super().__init__(context, task, run, host)
        self.failures = Failures()
        self.uncaught: list[Checkpoint] = []
        """During `check_end`, the checkpoints whose failure the function has not caught."""
        self._owner: Any = None
        self._resets: list[Checkpoint] = []
        self._dead_end: str | None = None
        """The checkpoint whose error ends the run, if a redrive would not run it again."""

    async def checkpoint(
        self, kind: str, name: str, work: Callable[..., Awaitable[T]], *args: Any, blocks: bool
    ) -> T:
        """Return `await work(checkpoint, *args)`. `blocks` is true for a synchronous caller."""
        branch = self.current_fork_branch()
        self._check(kind, name, branch, blocks=blocks)
        is_plain_step = kind == "step" and branch is None and not self.open_steps
        if is_plain_step and (saved := self.replay_step(name, args[0])):
            value: T = saved[0]
            self.received.add(value)
            return value
        path = f"{branch.name}/{name}" if branch else name
        point = Checkpoint(self, branch, kind, path, blocks=blocks)
        self.entered[path] = point.prefix
        self.counts[branch.name if branch else ""] += 1
        if self.context.sets is not None:
            self.context.sets.enter(point, len(self.entered))
        if branch is None:
            point.stranger = None if self.context.root in {None, caller()} else caller()
            self.failures.entered(point)
        token = inside.set(point)
        try:
            await point.check_claim()  # It may await, which a workflow can only do in a checkpoint.
            value = await self.run_checkpoint(point, lambda: self._work(point, work, args))
            self.received.add(value)
            return value
        finally:
            if branch is None:
                self.failures.left(point)
                point.count_size()
            elif point.error is not None:
                self.failures.raised.append(point)
            # `reset` raises if the garbage collector closes this coroutine in another context.
            try:  # noqa: SIM105 - `suppress` would slow down every replayed checkpoint.
                inside.reset(token)
            except ValueError:
                pass

    def current_fork_branch(self) -> ForkBranch | None:
        """Return the branch whose own code is running, if any."""
        branch = inside.get()
        return branch if isinstance(branch, ForkBranch) and branch.workflow is self else None

    async def load(self, point: Checkpoint) -> None:
        """Read the job's records at its first checkpoint."""
        records = await point.on_store(self.read_records)
        # Do this first, while other branches still wait for the records.
        await self._save_sets(point)
        if self.is_loaded:
            return  # Another thread was faster.
        self.set_records(records)

    async def read_records(self, records: Records) -> list[StoredRecord]:
        """Return all that earlier runs and the senders of signals have saved."""
        return await records.read_all(layout.steps(self.context.ref))

    def set_records(self, records: Sequence[StoredRecord]) -> None:
        """Cache and index the result of `read_records`."""
        self.cache(records)
        if self.basis is not None:
            ref = self.context.ref
            own = clean_up_key(ref), published_prefix(ref), layout.steps(ref) + TURN_PART
            self.basis.add_records(
                r for r in records if r.key.endswith(_RELIED_ON) or r.key.startswith(own)
            )
        self.open_steps.find(records)
        self.conversation.load(records)
        self.earlier = records
        if self.is_deploy_check:
            self.checked_waits = self.last_wait()["for"]
        self.read_history()
        self.is_loaded = True

    @abstractmethod
    def read_history(self) -> None:
        """Index the saved records, which have just been loaded."""

    @abstractmethod
    def is_behind(self, branch: str) -> bool:
        """Return whether a branch has yet to enter the last checkpoint of the earlier runs."""

    @abstractmethod
    def check_caller(
        self, kind: str, name: str, branch: ForkBranch | None, *, blocks: bool
    ) -> None:
        """End the run if this thread or asyncio task must not enter a checkpoint."""

    @abstractmethod
    def report_loser(self, problem: str) -> None:
        """Report that a branch has called a checkpoint while it unwinds from a lost race."""

    @abstractmethod
    def replay_step(self, name: str, call: Callable[..., Any]) -> tuple[Any] | None:
        """Return `(value,)` if a fast path can replay this step outside a fork, else `None`."""

    @abstractmethod
    async def run_checkpoint(self, point: Checkpoint, work: Callable[[], Awaitable[T]]) -> T:
        """Return `await work()`, which produces the checkpoint's outcome."""

    @abstractmethod
    def check_end(self, error: BaseException | None) -> None:
        """Set or replace `ending`, now that the task function has returned or raised `error`."""

    async def close(self, *, abort: bool) -> None:  # noqa: ARG002
        """Note that an async function has ended. `abort` is true if the worker has cancelled it."""
        self.is_over, self._owner = True, asyncio.current_task()

    def finish(self, error: BaseException | None) -> None:
        """Raise the exception that must end the attempt, if any.

        `error` is what the task function raised. If this method returns normally, the attempt ends
        with the function's own result or error. An uncaught failure takes the place of a
        suspension.
        """
        may_fail = self.ending is None or isinstance(self.ending, Parked)
        self.is_over, self._owner = True, None
        self.conversation.finish(error)
        failures, self.failures = self.failures, Failures()
        unhandled = [point for point in failures.raised if contains(error, point.error)]
        self.uncaught = unhandled
        # A run that ended during its replay does not know which failures earlier runs acted on.
        if (resets := failures.to_reset(unhandled)) and (unhandled or self.has_reached(PARTS)):
            self._resets = [each for point in resets for each in (point, *point.inner)]
        if isinstance(error, asyncio.CancelledError):
            if self.run.cause is not Cause.TIMEOUT:
                self._resets = []  # The attempt has not failed.
            return
        if unhandled and may_fail:
            self.ending = Unhandled(unhandled[0].error)
            self.ending.__cause__ = unhandled[0].error
        # If a later step that handles the error has failed too, a redrive retries that step, so the
        # job is not at a dead end.
        causes = unhandled or [each for each in failures.raised if wraps(error, each.error)]
        self._dead_end = next((p.name for p in causes if may_fail and p not in self._resets), None)
        for point in failures.raised:
            if point.error is not None and point.original is not None:
                point.error.__cause__ = point.original  # For logs and error trackers.
            point.error = point.original = None  # Their tracebacks refer to the checkpoint.
        self.check_end(error)
        self.uncaught = []  # These checkpoints refer to this object, which would form a cycle.
        self.check_commits(may_commit=self.run.route.executor.has_middlewares)
        if (ending := self.ending) is not None:
            # Store a new exception in place of the one that is about to be raised. The raised
            # exception's traceback refers to this object, so keeping it would create a reference
            # cycle.
            self.ending = Parked(0) if isinstance(ending, Parked) else Fail()
            try:
                raise ending from ending.__cause__
            finally:
                del ending

    def check_commits(self, *, may_commit: bool = False) -> None:
        """Fail the job, however it would have ended, if the writes of a step are not committed."""
        if not self.open_steps or self.is_cut_short or self.context.cancel_seen:
            return  # After an interruption, the next run finds the `uncommitted` flag and fails.
        if failure := self.open_steps.failure(may_commit=may_commit):
            if self.waits.hold is not None:
                failure = imposed_failure(
                    f"{failure}; it was stopped because {self.waits.hold.reason}"
                )
            self.ending, self.waits.hold, self.run.counts_as = Fail(), None, None
            raise failure

    def with_writes(self, decision: Decision, settlement: Settlement) -> Settlement:
        """Return `settlement` with the checkpoint records that have not been saved yet.

        If the job is being suspended, also add its delay and what it is waiting for.
        """
        resets, self._resets = self._resets, []
        if decision.outcome is Outcome.DEAD:
            settlement = with_death(settlement, self.run.job, self._dead_end)
        if self.open_steps:
            committed = self.open_steps.take_committed(
                {**self.deferred, **self.saved}, is_over=True
            )
            self.deferred.update((write.key, write) for write in committed)
        settlement = with_records(self, resets, decision, settlement)
        if self.open_steps and settlement.action in {"ack", "dead"}:
            settlement = self.open_steps.without_values(settlement)
        return self.conversation.with_writes(settlement)

    def is_in_transaction(self) -> bool:
        """Return whether the caller is inside `CurrentJob.transaction`."""
        return isinstance(point := inside.get(), Checkpoint) and point.kind == "transaction"

    def _work(
        self, point: Checkpoint, work: Callable[..., Awaitable[T]], args: Sequence[Any]
    ) -> Awaitable[T]:
        if point.fork_branch is None and not (self.context.sets or self.open_steps):
            return work(point, *args)
        return self._prepare_and_work(point, work, args)

    async def _prepare_and_work(
        self, point: Checkpoint, work: Callable[..., Awaitable[T]], args: Sequence[Any]
    ) -> T:
        async def begin() -> T:
            await self._confirm_steps(point)
            await self._save_sets(point)
            return await work(point, *args)

        if point.fork_branch is not None:
            return await pass_through(point.fork_branch, point, begin)
        return await begin()

    async def _confirm_steps(self, point: Checkpoint) -> None:
        if failure := self.open_steps.failure(may_commit=True):
            point.stop(failure)
        if committed := self.open_steps.take_committed(self.saved, is_over=False):
            self.deferred.update((write.key, write) for write in committed)
            await point.put(committed)

    async def _save_sets(self, point: Checkpoint) -> None:
        if self.context.sets is not None:
            await self.context.sets.save(point)

    def _check(self, kind: str, name: object, branch: ForkBranch | None, *, blocks: bool) -> None:
        if branch is not None and (branch.is_stopped or self.ending is not None):
            if self.ending is None and branch.lost_races():
                self.report_loser(
                    f"{kind} {name!r} cannot run in a branch that has lost its race; clean up "
                    "after the race instead"
                )
            branch.stop()
        if self.ending is not None or (
            # An `around` function may call checkpoints after the task function has ended.
            self.is_over and (blocks or asyncio.current_task() is not self._owner)
        ):
            raise Suspended
        self.stop_if_interrupted()
        self._check_entry(kind, name, branch, blocks=blocks)

    def _check_entry(
        self, kind: str, name: object, branch: ForkBranch | None, *, blocks: bool
    ) -> None:
        """End the run if its function must not enter this checkpoint here."""
        if not isinstance(name, str) or not 0 < len(name) <= MAX_NAME:
            problem = f"needs a name of 1 to {MAX_NAME} characters as its first argument"
            self.reject(kind, name, problem)
        if (outer := inside.get()) is not branch and outer.workflow is self:
            self.reject(kind, name, f"is inside {outer}; checkpoints cannot be nested")
        self.check_caller(kind, name, branch, blocks=blocks)
        if in_atomic_block():
            problem = (
                "is inside atomic(), which a wait would roll back; use job.transaction instead"
            )
        elif (f"{branch.name}/{name}" if branch else name) in self.entered:
            problem = (
                "repeats the name of another checkpoint; in a loop, add the item's id to it, but "
                "keep this name for the first item, or unfinished and redriven jobs run that again"
            )
        elif self.counts[branch.name if branch else ""] >= MAX_CHECKPOINTS:
            problem = f"exceeds the limit of {MAX_CHECKPOINTS} checkpoints; continue in a new job"
            problem += f" with job.continue_with; {EARLIER_SUCCESSOR}"
        else:
            return
        self.reject(kind, name, problem)
