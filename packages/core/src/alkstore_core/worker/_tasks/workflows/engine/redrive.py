"""Decide which failures of a dead workflow a redrive resumes: those that it did not act on.

The function acts on a failure when it enters a checkpoint in a branch that knows of the failure.
That is the branch that got it, a branch that was cancelled because of it, the parent of such a
branch once that has ended, and any branch that these start afterwards.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.worker._tasks.workflows.lenient.branches import tick

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.engine.checkpoint import Checkpoint
    from alkstore_core.worker._tasks.workflows.lenient.branches import Branch


class Failures:
    """The failed and unfinished checkpoints that one run has not acted on."""

    def __init__(self) -> None:
        self.raised: list[Checkpoint] = []
        """Every checkpoint that has failed for good, whether or not the function acted on it."""
        self._open: dict[Checkpoint, list[tuple[Branch, int]]] = {}
        """For each checkpoint, the branches that know of its failure, and since which `tick`."""
        self._acted: dict[Branch, int] = {}
        """When each branch last entered a checkpoint, or started a branch that did."""
        self._recovered: dict[Branch, int] = {}
        """When each branch last acted on the failure of a branch that it had started."""

    def left(self, point: Checkpoint) -> None:
        """Note that a branch has left a checkpoint."""
        if point.error is not None:
            self.raised.append(point)
        # The loser of a race may end only after its parent has gone on without it.
        is_dropped = point.cancelled_at and any(
            self._acted.get(each, 0) > point.cancelled_at for each in point.branch.lineage()
        )
        if point.resets and not is_dropped:
            self._open[point] = [(point.branch, tick())]
        if point.cause in self._open:
            self._open[point.cause].append((point.branch, tick()))

    def entered(self, branch: Branch) -> None:
        """Note that a branch has entered a checkpoint."""
        self._acted[branch] = tick()
        for each in branch.lineage():
            if each.parent is not None:
                self._acted[each.parent] = max(self._acted.get(each.parent, 0), each.born)
        for point, holders in list(self._open.items()):
            for holder, since in holders:
                receiver = _receiver(holder)
                if receiver is branch or any(
                    each.parent is receiver and each.born > since for each in branch.lineage()
                ):
                    self._open.pop(point, None)
                    if receiver is not holder:
                        self._recovered[receiver] = since

    def to_reset(self, unhandled: list[Checkpoint]) -> list[Checkpoint]:
        """Return the checkpoints to run again. The function raised the errors of `unhandled`."""
        # `asyncio.gather` leaves the siblings of a failed branch running. Once their parent has
        # compensated, they must not get another try.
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
    """Return a branch that is still running, or else the ancestor that got its outcome."""
    while branch.parent is not None:
        task = branch.task()
        # The attribute is true until the task's exception has been retrieved.
        if task is not None and (not task.done() or getattr(task, "_log_traceback", False)):
            break
        branch = branch.parent
    return branch
