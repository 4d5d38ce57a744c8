"""Decide which failures a function with asyncio branches has acted on.

The function acts on a failure when it enters a checkpoint in a branch that knows of the failure.
These branches know of it: the one that received it, any that was cancelled because of it, the
parent of such a branch once the branch has ended, and any branch that these start afterwards.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.worker._tasks.workflows.engine.current import tick
from alkstore_core.worker._tasks.workflows.engine.redrive import Failures
from alkstore_core.worker._tasks.workflows.lenient import asyncio_internals

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.lenient.branches import Branch
    from alkstore_core.worker._tasks.workflows.lenient.checkpoint import LenientCheckpoint


class BranchFailures(Failures["LenientCheckpoint"]):
    """The failed and unfinished checkpoints that one run has not acted on."""

    def __init__(self) -> None:
        super().__init__()
        self._open: dict[LenientCheckpoint, list[tuple[Branch, int]]] = {}
        """For each checkpoint, the branches that know of its failure, and since which `tick`."""
        self._acted: dict[Branch, int] = {}
        """When each branch last entered a checkpoint, or started a branch that did."""
        self._recovered: dict[Branch, int] = {}
        """When each branch last acted on the failure of a branch that it had started."""

    def left(self, point: LenientCheckpoint) -> None:
        super().left(point)
        # The loser of a race may end after its parent has continued, and then needs no redrive.
        is_dropped = point.cancelled_at and any(
            self._acted.get(each, 0) > point.cancelled_at for each in point.branch.lineage()
        )
        if point.resets and not is_dropped:
            self._open[point] = [(point.branch, tick())]
        if point.cause in self._open:
            self._open[point.cause].append((point.branch, tick()))

    def entered(self, point: LenientCheckpoint) -> None:
        branch = point.branch
        self._acted[branch] = tick()
        for each in branch.lineage():
            if each.parent is not None:
                self._acted[each.parent] = max(self._acted.get(each.parent, 0), each.born)
        for failed, holders in list(self._open.items()):
            for holder, since in holders:
                receiver = _receiver(holder)
                if receiver is branch or any(
                    each.parent is receiver and each.born > since for each in branch.lineage()
                ):
                    self._open.pop(failed, None)
                    if receiver is not holder:
                        self._recovered[receiver] = since

    def to_reset(self, unhandled: list[LenientCheckpoint]) -> list[LenientCheckpoint]:
        # `asyncio.gather` leaves the siblings of a failed branch running. Once their parent has
        # handled the failure, a redrive must not run them again.
        return [
            point
            for point in self._open
            if point in unhandled
            or not any(
                each.parent and each.born < self._recovered.get(each.parent, 0)
                for each in point.branch.lineage()
            )
        ]


def _receiver(branch: Branch) -> Branch:
    """Return the branch that holds this one's outcome: itself, or an ancestor that got it."""
    while branch.parent is not None:
        task = branch.task()
        if task is not None and (not task.done() or asyncio_internals.has_unread_error(task)):
            break
        branch = branch.parent
    return branch
