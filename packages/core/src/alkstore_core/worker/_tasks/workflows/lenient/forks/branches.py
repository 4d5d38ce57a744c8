"""Forks whose branches may await anything, and so may run in an order that is not saved."""

from __future__ import annotations

import zlib
from typing import TYPE_CHECKING, Any

from alkstore_core.worker._tasks.workflows.engine.forks.branches import Fork, ForkBranch, State
from alkstore_core.worker._tasks.workflows.lenient.branches import Branch
from alkstore_core.worker._tasks.workflows.lenient.checkpoint import LenientCheckpoint
from alkstore_core.worker._tasks.workflows.lenient.forks.moves import check_move
from alkstore_core.worker._tasks.workflows.lenient.forks.whole_branches import WholeBranches
from alkstore_core.worker._tasks.workflows.versions import version_of

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from alkstore_core.worker._tasks.workflows.lenient.run_state import LenientState


class LenientFork(Fork):
    """A fork of an `App.task`."""

    point: LenientCheckpoint
    owner: LenientForkBranch | None

    def __init__(
        self,
        point: LenientCheckpoint,
        functions: Mapping[str, Callable[[], Any]],
        limit: int | None,
    ) -> None:
        super().__init__(point, functions, limit)
        version = (point.get("items") or {}).get("version")
        self.has_other_code = version != version_of(point.workflow.task.function)
        """Whether another version of the code started this fork."""
        self.order = 0
        """A checksum of the order of the turns inside this fork; see `LenientState.order`."""
        self.whole = WholeBranches(self)

    def new_branch(self, key: str) -> ForkBranch:
        return LenientForkBranch(self, key)


class LenientForkBranch(ForkBranch, Branch):
    """A fork branch of an `App.task`. It extends `Branch` to track its asyncio timeouts."""

    fork: LenientFork
    workflow: LenientState
    is_at_lock = False
    """Whether its function last awaited one of asyncio's locks, events or queues."""

    def __init__(self, fork: LenientFork, key: str) -> None:
        Branch.__init__(self, None, fork.point.branch)
        ForkBranch.__init__(self, fork, key)
        self.order: int = (fork.owner or self.workflow).order

    def new_checkpoint(self, kind: str, name: str, *, blocks: bool) -> LenientCheckpoint:
        """Create a checkpoint that this branch is entering."""
        point = LenientCheckpoint(self.workflow, self, kind, name, blocks=blocks)
        if self.fork.has_other_code:
            # Record this, because the code that started the fork may run the job again.
            point.fields["other_code"] = True
        return point

    def has_checkpoints(self) -> bool:
        """Return whether its function is known to use checkpoints, and so can be replayed."""
        return self.fork.whole.has_checkpoints or super().has_checkpoints()

    def is_working(self) -> bool:
        if self.state is State.AWAITING:
            # Wait for a branch that awaits something on the way to a saved checkpoint.
            return not (self.workflow.is_patient and self.is_behind())
        return super().is_working()

    async def enter(self, point: Any) -> None:
        point.reject_overlap(self)
        await super().enter(point)
        await self.fork.whole.note_checkpoint(point)

    def must_wait(self, point: Any) -> bool:
        return check_move(self.workflow, point) or super().must_wait(point)

    def note_begun(self, point: Any) -> None:
        may_have_moved = self.fork.point.kind == "parallel" or self.is_behind()
        self.workflow.replay.check_new(point, may_have_moved=may_have_moved)

    async def take_turn(self, token: str) -> None:
        await super().take_turn(token)
        branch: LenientForkBranch | None = self
        while branch is not None:
            branch.fork.order = zlib.crc32(token.encode(), branch.fork.order)
            branch = branch.fork.owner
