"""Hold a job that has not caught the error of a signal whose value has the wrong type.

Either the sender is at fault, or a deploy has changed the type. So the hold sets the value aside. A
sender can then replace it, and otherwise the job's next run receives it again.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from alkstore_core._job_records import layout

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.engine.checkpoint import Checkpoint
    from alkstore_core.worker._tasks.workflows.engine.workflow import Workflow


def hold_for_signal(
    workflow: Workflow, resets: list[Checkpoint], error: object
) -> list[Checkpoint]:
    """Hold the job if a mistyped signal has ended its run. Return the checkpoints to repeat.

    `resets` are the failures that the function has not acted on, and `error` is the uncaught one.
    """
    first = workflow.uncaught[0]
    if not first.is_mistyped or (first.resets and first not in resets):
        return resets
    workflow.ending = None
    if not first.resets or _is_outcome_of_another(first):
        workflow.hold(
            f"{error}; the workflow has already used this value, so correct the type of {first}, "
            "or roll back the deploy that has changed it"
        )
        return []
    # A fork raises only one branch's error, but set aside every mistyped signal for correction.
    failed = (
        p
        for p in resets
        if p.fork_branch and (p.fork_branch.error is not None or p.fork_branch.lost_races())
    )
    waits = [each for each in failed if each.is_mistyped and not _is_outcome_of_another(each)]
    waits = [first, *waits]
    workflow.waits.rejected = {each.name: each.signal for each in waits}
    workflow.hold(
        f"{error}; send the signal again with a valid value, or correct the type of {first}"
    )
    return [
        *waits,
        *(fork.point for each in waits if each.fork_branch for fork in each.fork_branch.path),
    ]


def _is_outcome_of_another(point: Checkpoint) -> bool:
    """Return whether an earlier wait that is named after the signal needs its record to replay."""
    workflow, key = point.workflow, layout.step(point.ref, point.signal, "waited")
    waited = workflow.times.get(key) or workflow.saved.get(key)
    return bool(point.name != point.signal and waited and json.loads(waited.value).get("had_value"))
