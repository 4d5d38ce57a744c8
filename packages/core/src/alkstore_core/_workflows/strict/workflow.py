"""Apply the rules to one run, and hold a job that contradicts its earlier ones."""

from __future__ import annotations

import asyncio
import functools
import json
from typing import TYPE_CHECKING, Any, Final, TypeVar

from alkstore_core._attempts.exceptions import Parked, Rehearsal, Snooze, Suspended, Unhandled
from alkstore_core._store.records import Records
from alkstore_core._worker.uncommitted import write_in
from alkstore_core._workflows.engine.forks.branches import Fork
from alkstore_core._workflows.engine.forks.calls import join
from alkstore_core._workflows.engine.replaying import position
from alkstore_core._workflows.engine.workflow import Workflow
from alkstore_core._workflows.strict.arguments import Arguments, open_fork
from alkstore_core._workflows.strict.branches import call_branch, check_returned
from alkstore_core._workflows.strict.dropped_messages import with_dropped
from alkstore_core._workflows.strict.guard import Guard
from alkstore_core._workflows.strict.past import Past
from alkstore_core._workflows.strict.replays import (
    hold_for_signal,
    retry_or_hold,
    with_replay_count,
)
from alkstore_core._workflows.strict.saved_steps import SavedSteps
from alkstore_core._workflows.strict.whole_branches import WholeBranches
from alkstore_core._workflows.strict.writes import is_logging, watch_writes
from alkstore_core.errors import DatabaseError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping, Sequence

    from alkstore_core._attempts.decision import Decision
    from alkstore_core._tasks.api.calls import Call
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.running.job_context import JobContext
    from alkstore_core._worker.host import Host
    from alkstore_core._worker.state import Run
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core._workflows.engine.forks.branches import ForkBranch
    from alkstore_core.spi import Settlement

T = TypeVar("T")

SLICE: Final = 50
"""How many checkpoints an async function replays before it lets the event loop run."""
SHARED_S: Final = 0.05
"""Once other jobs have run for this many seconds during a replay, it stops yielding to them."""
REHEARSALS: Final = 20
"""A test replays after each of the first this many checkpoints, then each time they double."""


class StrictWorkflow(Workflow):
    """One execution of an `App.workflow`."""

    def __init__(self, context: JobContext, task: Definition, run: Run, host: Host) -> None:
        super().__init__(context, task, run, host)
        run.counts_as = None  # A middleware may call the task again after a failure.
        is_replayed = task.is_workflow if host.replays is None else host.replays
        self.is_rehearsed: bool = is_replayed and not task.at_most_once
        """Whether a test ends runs early, so that the job is replayed."""
        self.past = Past(self)
        self.arguments = Arguments(self.past, context)
        self.guard = Guard(self)
        self._shared_s = 0.0
        self._saved_steps: SavedSteps | None = None
        self._whole: dict[str, WholeBranches] = {}
        """By name, the forks whose branches `App.task` has saved like steps, in earlier runs."""
        self._may_write = False

    async def start(self) -> None:
        """Read the saved checkpoints now, because the function may return before its first one."""
        try:
            self.set_records(await self.read_records(Records(self.context.store)))
        except DatabaseError as error:
            raise Snooze(1) from error

    def read_history(self) -> None:
        self.past.load()
        if self.past.plain_steps and not (self.checked_waits or self.context.sets):
            self._saved_steps = SavedSteps(self, self.past, self.arguments)

    def declare_changes(self, names: Sequence[str]) -> None:
        """Record the checkpoint names that were passed to `job.changed`."""
        self.past.declare(names)

    def watched(self, call: Callable[[], Any]) -> Callable[[], Any]:
        """Return what to call in place of the function, so that the guard watches it."""
        return functools.partial(self._call, call)

    def _call(self, function: Callable[[], Any]) -> Any:
        watch_writes()
        return self.guard.call(function)

    def has_saved_ahead(self) -> bool:
        return not self.is_loaded or bool(self.past.ahead(""))

    def is_behind(self, branch: str) -> bool:
        return self.past.is_behind(branch)

    def check_enqueue(self) -> None:
        """Hold the job if the caller must not enqueue a job."""
        if self.guard.is_watching():
            self.guard.refuse("every replay would enqueue this again; use job.call or job.step")

    def note_statement(self, statement: str) -> None:
        """Hold the job if the caller is about to repeat a write through SQLAlchemy or Django."""
        if self._may_write or not self.guard.is_watching():
            return
        if (write := write_in(statement)) and position(self)[1] and not is_logging():
            self.guard.refuse(
                f"this replay would repeat {write}, which is outside steps; move it into "
                "job.transaction, and skip it for the jobs that have already run it, choosing "
                "them by job.id"
            )

    def allow_writes(self) -> None:
        """Allow writes outside steps, because `job.once` has returned true and guards them."""
        self._may_write = True

    def allow_yield(self) -> None:
        """Note that `job.progress` is about to yield to the event loop."""
        self.guard.allow_yield()

    def report_loser(self, problem: str) -> None:
        self.guard.refuse(problem)

    def check_caller(
        self, kind: str, name: str, branch: ForkBranch | None, *, blocks: bool
    ) -> None:
        if self.guard.is_stranger():
            self.guard.refuse(
                f"{kind} {name!r} is in another thread or asyncio task; call it directly, or use "
                "job.map or job.gather"
            )
        if blocks and (branch is not None or self.task.is_async) and self.guard.is_watching():
            self.guard.refuse(f"{kind} {name!r} would block the event loop; await job.{kind}")

    def replay_step(self, name: str, call: Callable[..., Any]) -> tuple[Any] | None:
        ends_slice = (len(self.entered) + 1) % SLICE == 0
        if self._saved_steps is None or ends_slice or self.has_advanced:
            return None
        return self._saved_steps.replay(self, name, call)

    async def run_checkpoint(self, point: Checkpoint, work: Callable[[], Awaitable[T]]) -> T:
        if point.fork_branch is not None and (
            whole := self._whole.get(point.fork_branch.fork.point.name)
        ):
            whole.check_entry(point.fork_branch)
            await whole.note_checkpoint(point.fork_branch, point)
        try:
            if not (len(self.entered) % SLICE or point.blocks or point.fork_branch):
                await self._share_loop(point)
            return await self._run_checked(point, work)
        except (Exception, Suspended):
            self.guard.note_failure()
            raise

    async def _run_checked(self, point: Checkpoint, work: Callable[[], Awaitable[T]]) -> T:
        """Return `await work()` for a checkpoint that agrees with the saved ones."""
        self.past.enter(point)
        try:
            value = await work()
        except Exception:
            self.arguments.check_altered(point)
            raise
        except Suspended:
            if self.ending is None:  # The branch has lost a race, and unwinds in its turn.
                self.arguments.go_on(point.name)
            raise
        self.arguments.check_altered(point)
        if self.is_rehearsed and point.fork_branch is None and self._is_replay_due():
            self.stop(Rehearsal(0))
        return value

    def _is_replay_due(self) -> bool:
        # Do not replay after a step has failed: the test would lose the error's traceback.
        if not self.has_advanced or any(each.original for each in self.failures.raised):
            return False
        if self.open_steps:
            return False  # Ending the run would roll back the uncommitted writes of steps.
        return len(self.entered) <= REHEARSALS or len(self.entered) >= 2 * len(self.past.kinds)

    async def _share_loop(self, point: Checkpoint) -> None:
        """Yield to other jobs, because replayed checkpoints never yield to the event loop."""
        if self._shared_s > SHARED_S or self.is_wrapped or point.name not in self.past.kinds:
            return
        began = point.store.mark()
        try:
            await asyncio.sleep(0)
        except asyncio.CancelledError:
            # The function must not clean up as if a step that is already saved had been cancelled.
            if self.is_interrupted():
                self.stop(Parked(0))
            raise
        # The time that other jobs take must not count against this one's timeout.
        self._shared_s += (seconds := point.store.mark() - began)
        self.run.ends_at += seconds

    def check_new(self, point: Checkpoint) -> None:
        self.past.check_new(point)

    def differs(self, point: Checkpoint, problem: str) -> None:
        self.past.differs(point, problem)

    def check_call(self, point: Checkpoint, call: Callable[..., Any]) -> None:
        self.arguments.check_call(point, call)

    def check_children(self, point: Checkpoint, calls: Sequence[Call[Any]]) -> None:
        self.arguments.check_children(point, calls)

    async def open_fork(self, point: Checkpoint, given: Any) -> list[Any]:
        if isinstance(given, set | frozenset) or hasattr(given, "__aiter__"):
            self.guard.refuse(
                f"{point} needs the same list in every run; sort a set, and read a query in a step"
            )
        return await open_fork(point, given)

    async def run_fork(
        self, point: Checkpoint, functions: Mapping[str, Callable[[], Any]], limit: int | None
    ) -> list[ForkBranch]:
        fork = Fork(point, functions, limit)
        if any(f"{point.name}/{key}" in fork.board.replay.whole for key in functions):
            self._whole[point.name] = WholeBranches(fork)
        branches = await join(fork)
        self.past.ended_forks.add(point.name)
        return branches

    async def run_branch(self, branch: ForkBranch, function: Callable[[], Any]) -> None:
        call = functools.partial(
            call_branch, self.guard, self.past, self.failures, branch, function
        )
        whole = self._whole.get(branch.fork.point.name)
        self.arguments.go_on(branch.name)
        try:
            if whole is not None and await whole.replay(branch, call):
                return
            await call()
        except Suspended:
            has_passed = branch.fork.saved or self.past.ahead(branch.name)
            self.has_left_branch |= bool(has_passed) and not branch.lost_races()
            raise
        if branch.error is None and not branch.is_stopped:
            check_returned(self.past, branch, function)

    def check_end(self, error: BaseException | None) -> None:
        failure = self.ending or error
        is_stopped = self.is_cut_short or (self.run.cause and failure is not None)
        if is_stopped or self.context.cancellation or not self.is_loaded:
            return
        if failure is None:
            self.past.check_return("")
            # The signal of a wait that `job.changed` has removed is no longer needed.
            waits = (name for name, kind in self.past.kinds.items() if kind == "wait_for")
            self.read_signals.update(filter(self.past.has_skipped, waits))
            self.conversation.check_successor()
            if self.is_rehearsed and self.has_advanced:
                self.end(Rehearsal(0))
        elif self.is_deploy_check and not self.has_advanced:
            return  # The job goes back to its wait; see `failed_checks.py`.
        elif self.has_left_branch or self.past.is_early("", [p.name for p in self.uncaught]):
            retry_or_hold(self, failure)
        elif self.uncaught and isinstance(failure, Unhandled):
            self._resets = hold_for_signal(self, self._resets, failure.__cause__)

    def with_writes(self, decision: Decision, settlement: Settlement) -> Settlement:
        # Do not save the waits that a held run has added, which may have ended at once. After a
        # rollback, their records would hold the job again.
        for writes in (self.deferred, self.times) if self.waits.hold else ():
            for key in [key for key in writes if key.endswith((".until", ".waited"))]:
                if json.loads(writes[key].value)["name"] not in self.past.kinds:
                    del writes[key]
        settlement = super().with_writes(decision, settlement)
        if self.is_loaded and self.past.messages:
            settlement = with_dropped(self, self.past, settlement)
        return with_replay_count(self, decision, settlement)
