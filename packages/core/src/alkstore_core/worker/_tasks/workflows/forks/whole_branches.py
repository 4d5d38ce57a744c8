"""Save the outcome of a branch that has no checkpoint, as if the whole branch were a step.

That keeps `job.map("mail", send_mail, users)` from sending again in every run. The function of a
`map` counts as one: if it enters a checkpoint for any item, it is replayed for all of them.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from alkstore_core._history import short
from alkstore_core._policy.error_text import storable_error
from alkstore_core._state.flows import layout
from alkstore_core.errors import CodecError, InvalidArgument
from alkstore_core.worker._tasks.workflows import values
from alkstore_core.worker._tasks.workflows.checkpoint import Checkpoint
from alkstore_core.worker._tasks.workflows.forks.checkpoints import pass_through
from alkstore_core.worker._tasks.workflows.run_state import unknown_order

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.forks.strands import Strand


def saved_outcome(strand: Strand) -> dict[str, Any] | None:
    """Return what an earlier run saved for a strand that ended without a checkpoint."""
    stored = strand.workflow.saved.get(layout.step(strand.point.ref, f"{strand.name}/", "value"))
    return None if stored is None else json.loads(stored.value)


def restore(strand: Strand, saved: dict[str, Any]) -> bool:
    """Give a strand its saved outcome. Return false if its function must be called instead."""
    fork = strand.fork
    if strand.has_checkpoints():
        return False
    if "value" not in saved:
        if saved["awaited"] and "error" not in saved:
            fork.point.fail(
                f"branch {strand.key!r} has no checkpoint and its value could not be saved, so "
                f"this run would repeat its work; call it in job.step: {saved['unsaved']}"
            )
        return False
    try:
        if "error" in saved:
            strand.error = values.decode_error(saved, strand.workflow.task)
        else:
            strand.value = values.decode_typed(saved, strand.workflow.task)
    except CodecError as error:
        fork.point.fail(f"cannot decode the saved outcome of branch {strand.key!r}: {error}")
    # Any variable that the function has changed is now different.
    fork.has_skipped, fork.order = True, unknown_order()
    return True


async def finish(strand: Strand, started_at: float, *, has_awaited: bool) -> None:
    """Save the outcome of a strand that has entered no checkpoint, and wait for its turn."""
    workflow = strand.workflow
    point = Checkpoint(workflow, strand, "branch", f"{strand.name}/", blocks=False)
    workflow.entered[point.name], point.started_at = point.prefix, started_at

    async def save() -> None:
        point.resets = () if strand.error is None else ("value",)
        if not point.has("value"):
            text, fields = _encoded(strand)
            await point.save_value(point.write("value", text, awaited=has_awaited, **fields))

    await pass_through(strand, point, save)


def _encoded(strand: Strand) -> tuple[str | None, dict[str, Any]]:
    error, task = strand.error, strand.workflow.task
    head = {} if error is None else {"error": short(storable_error(error))}
    try:
        if error is None:
            text, fields = values.encode_typed(strand.value)
        else:
            text, fields = values.encode_error(error, task)
        return layout.check_size(text), head | fields
    except (CodecError, InvalidArgument) as problem:
        return None, head | {"unsaved": short(str(problem))}
