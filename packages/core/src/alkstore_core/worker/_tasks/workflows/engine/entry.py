"""Reject the checkpoint calls that a later run could not repeat."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._attempts.exceptions import Fail
from alkstore_core._state.flows.layout import MAX_CHECKPOINTS, MAX_NAME
from alkstore_core.tasks._running.factories import in_atomic_block
from alkstore_core.worker._tasks.workflows.lenient.branches import inside

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.engine.forks.strands import Strand
    from alkstore_core.worker._tasks.workflows.engine.run_state import RunState


def check_entry(
    workflow: RunState, kind: str, name: object, strand: Strand | None, *, is_mixed: bool
) -> None:
    """Fail the job if its function must not enter this checkpoint here."""
    if not isinstance(name, str) or not 0 < len(name) <= MAX_NAME:
        problem = f"needs a name of 1 to {MAX_NAME} characters as its first argument"
    elif (outer := inside.get()) is not strand and outer.workflow is workflow:
        problem = f"is inside {outer}; checkpoints cannot be nested"
    elif is_mixed:
        problem = (
            "mixes job.map, job.parallel or job.race with asyncio tasks or _sync methods; "
            "await it directly, and start all branches with those three"
        )
    elif in_atomic_block():
        problem = "is inside atomic(), which a wait would roll back; use job.transaction instead"
    elif (f"{strand.name}/{name}" if strand else name) in workflow.entered:
        problem = "repeats the name of another checkpoint; in a loop, add the index to it"
    elif len(workflow.entered) >= MAX_CHECKPOINTS:
        problem = f"exceeds the limit of {MAX_CHECKPOINTS} checkpoints; continue in a new job"
    elif workflow.timed_out:
        problem = (
            f"follows an asyncio timeout around {workflow.timed_out}, which a later run would not "
            "repeat; use job.using(timeout=...), or job.race with job.sleep"
        )
    else:
        return
    workflow.stop(Fail(f"{kind} {name!r:.{MAX_NAME}} {problem}"))
