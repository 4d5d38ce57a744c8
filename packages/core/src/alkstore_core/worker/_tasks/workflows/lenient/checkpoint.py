"""A checkpoint that may be in an asyncio task, or inside an asyncio timeout."""

from __future__ import annotations

import asyncio
import contextlib
import math
from typing import TYPE_CHECKING, Any, NoReturn

from alkstore_core._attempts.exceptions import Suspended
from alkstore_core.worker._tasks.workflows.engine.advice import MOVED_STEPS
from alkstore_core.worker._tasks.workflows.engine.checkpoint import Checkpoint
from alkstore_core.worker._tasks.workflows.engine.current import tick
from alkstore_core.worker._tasks.workflows.engine.forks.branches import ForkBranch

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core.worker._tasks.workflows.lenient.branches import Branch
    from alkstore_core.worker._tasks.workflows.lenient.run_state import LenientState


class LenientCheckpoint(Checkpoint):
    """A checkpoint of an `App.task`. With asyncio tasks, it waits for turns (`sequencer.py`)."""

    workflow: LenientState
    sequencer: Any = None
    """The run's `Sequencer`, or `None` if the caller is synchronous or the only branch."""
    cancel_token = ""
    cancelled_at = 0
    cause: LenientCheckpoint | None = None
    """The checkpoint whose outcome made the function cancel this one."""
    called_at = math.inf

    def __init__(
        self, workflow: LenientState, branch: Branch, kind: str, name: str, *, blocks: bool
    ) -> None:
        fork_branch = branch if isinstance(branch, ForkBranch) else None
        super().__init__(workflow, fork_branch, kind, name, blocks=blocks)
        self.branch = branch
        self.cancels: list[Any] = []
        """The messages of the cancellations that are postponed until the checkpoint's turn."""
        self.entered = tick()

    def stop(self, ending: Exception) -> NoReturn:
        if self.sequencer is not None and self.workflow.is_over:
            raise Suspended
        super().stop(ending)

    def fail(self, problem: str) -> NoReturn:
        self.workflow.check_pace(has_departed=True)  # If this ends the run, it takes precedence.
        super().fail(problem)

    def has_siblings(self) -> bool:
        return self.sequencer is not None or super().has_siblings()

    def is_alone(self) -> bool:
        return super().is_alone() if self.sequencer is None else len(self.sequencer.open) == 1

    def outer_tasks(self) -> list[asyncio.Task[Any]]:
        above = list(self.branch.lineage())[1:]
        return list(filter(None, (branch.task() for branch in above)))

    def had_turn(self) -> bool:
        return self.token in self.workflow.history or super().had_turn()

    async def await_permission(self) -> None:
        is_step = self.kind in {"step", "transaction"}
        if self.kind in {"gather", "call"}:
            self.reject_timeouts((self.branch,))
        if self.sequencer is not None:
            await self.sequencer.begin(self, is_retry=is_step and self.has("tries"))
        else:
            await super().await_permission()
        if self.workflow.has_raced:
            if self.workflow.check_pace():
                raise Suspended
            # Store the race's outcome and this start, which a replay needs after a crash.
            lock = None if self.blocks else self.workflow.flush_locks[asyncio.get_running_loop()]
            async with lock or contextlib.nullcontext():
                await self.flush()
            if not self.has("begun"):
                await self.add(self.write("begun", attempt=None))
        self.called_at = self.store.mark()
        if is_step and self.sequencer is not None:
            self.sequencer.unblock(self)

    def reject_timeouts(self, branches: Iterable[Branch]) -> None:
        """Fail the job if an asyncio timeout limits one of these branches."""
        if not self.workflow.is_unordered and any(each.live_timeouts() for each in branches):
            self.fail(
                "it is inside an asyncio timeout, which cannot outlast a wait; use "
                "job.wait_for(timeout=...), or job.race with job.sleep; "
                f"{MOVED_STEPS}"
            )

    def reject_overlap(self, branch: Branch) -> None:
        """Fail the job if an asyncio timeout surrounds this fork, or a fork branch's checkpoint."""
        if branch.live_timeouts():
            self.fail(
                "it is inside an asyncio timeout, which a later run would not repeat; use "
                "job.using(timeout=...), or job.race with job.sleep; "
                f"{MOVED_STEPS}"
            )
