"""Determine whether the calling code is being replayed. If in doubt, assume that it is not.

Code is being replayed if an earlier run has already got past it. That is so while its branch is
*behind*: the branch has saved checkpoints that this run has yet to reach. Only logging depends on
the answer.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._store.job_records import layout
from alkstore_core._workflows.engine.checkpoint import Checkpoint
from alkstore_core._workflows.engine.current import caller, inside
from alkstore_core._workflows.engine.forks.branches import CALLS

if TYPE_CHECKING:
    from alkstore_core._workflows.engine.forks.branches import ForkBranch
    from alkstore_core._workflows.engine.workflow import Workflow


def position(workflow: Workflow) -> tuple[str | None, bool]:
    """Return the name of the caller's step or branch, and whether the caller is replaying."""
    branch = inside.get()
    if isinstance(point := branch, Checkpoint):
        if point.kind in CALLS and point.name:  # A replay never calls a step's function.
            return point.name, False
        branch = point.fork_branch
    # Nothing says which of the saved steps another asyncio task or thread has yet to reach.
    is_aside = branch is None and workflow.context.root not in {None, caller()}
    may_replay = bool(workflow.earlier) and not (workflow.is_over or is_aside)
    return branch.name if branch else None, may_replay and _is_replaying(workflow, branch)


def has_left_replay(workflow: Workflow) -> bool:
    """Return whether a run has ended, or begun new work, before its last saved checkpoint."""
    if workflow.has_left_branch:
        return True
    return (workflow.is_over or workflow.has_advanced) and workflow.is_behind("")


def _is_replaying(workflow: Workflow, branch: ForkBranch | None) -> bool:
    # A branch runs only in its saved turns, so the turn shows whether its code has run before.
    if branch is not None and _precedes_wait(branch):
        return True
    has_lost = branch is not None and branch.lost_races()
    while branch is not None:
        if branch.has_waited or branch.board.turns.is_new(branch.point.prefix):
            return False
        # A fork saves its outcome after its branches have ended, except for the losers of a race.
        if workflow.is_behind(branch.name) or (branch.fork.saved and not has_lost):
            return True
        branch = branch.fork.owner
    return not workflow.has_advanced and workflow.is_behind("")


def _precedes_wait(branch: ForkBranch) -> bool:
    """Return whether the current turn preceded the job's last wait, so its code has already run."""
    wait = branch.workflow.peek(layout.wait(branch.point.ref))
    if branch.board.turns.taken > wait.get("turn", -1):
        return False
    outermost = next(iter(branch.path)).point.name
    return any(name.startswith(f"{outermost}/") for _, name in wait["for"])
