"""Decide how long a run waits for asyncio branches that await something other than a checkpoint."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from alkstore_core.worker._tasks.workflows.lenient import branches

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core.worker._tasks.workflows.lenient.branches import Branches
    from alkstore_core.worker._tasks.workflows.lenient.checkpoint import LenientCheckpoint
    from alkstore_core.worker._tasks.workflows.lenient.run_state import LenientState
    from alkstore_core.worker._tasks.workflows.lenient.saved_order import SavedOrder


def has_time(
    workflow: LenientState, tasks: Branches, order: SavedOrder, blocked: Iterable[LenientCheckpoint]
) -> bool:
    """Return whether the `blocked` checkpoints should keep waiting for a busy branch."""
    run, is_real = workflow.run, workflow.host.has_real_clock
    order.note_busy(busy := tasks.busy())
    if run.timeout and workflow.context.store.mark() > run.ends_at - run.timeout / 4:
        return False
    # The polls or I/O of a waiting branch's parent would start again, and lose their race.
    # A child job may need this job's slot, so a wait for children does not count.
    waits = (point for point in blocked if not point.has("children"))
    parents = {each for point in waits for each in point.branch.lineage()}.intersection(busy)
    is_racing = is_real and any(tasks.is_outside(each) and not each.is_idle() for each in parents)
    grace = branches.MAX_GRACE_S
    # If saved outcomes are left, an earlier run got further, so the branch will probably come.
    if not (order.head() or is_racing):
        grace = min(grace, branches.GRACE_S * 4 ** (workflow.stalls() if is_real else 0))
    now = asyncio.get_running_loop().time()
    return sum(each.has_time(grace, now) for each in busy) > 0
