"""Save the outcome of a branch that has no checkpoint, as if the whole branch were a step.

That keeps `job.map("mail", send_mail, users)` from sending again in every run. An exception is
an item for which the function returns at once, although it has checkpoints for other items. That
branch has only skipped its item, and is replayed like the others.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from alkstore_core._job_records.history import short_error
from alkstore_core._policy.error_text import storable_error
from alkstore_core._state.flows import layout
from alkstore_core.errors import CodecError, InvalidArgument
from alkstore_core.worker._tasks.workflows.engine import values
from alkstore_core.worker._tasks.workflows.engine.checkpoint import Checkpoint
from alkstore_core.worker._tasks.workflows.engine.forks.checkpoints import pass_through

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.engine.forks.strands import Strand


def saved_outcome(strand: Strand) -> dict[str, Any] | None:
    """Return what an earlier run saved for a strand that ended without a checkpoint."""
    stored = strand.workflow.saved.get(layout.step(strand.point.ref, f"{strand.name}/", "value"))
    return None if stored is None else json.loads(stored.value)


def is_whole(strand: Strand, *, has_worked: bool) -> bool:
    """Return whether to treat a strand that has entered no checkpoint as a step."""
    is_skip = strand.fork.has_checkpoints and not has_worked
    return not is_skip and strand.name not in strand.board.replay.branches


def can_restore(strand: Strand, saved: dict[str, Any]) -> bool:
    """Return whether to use a strand's saved outcome instead of calling its function."""
    if "value" in saved:
        return is_whole(strand, has_worked=saved["worked"])
    if saved["worked"] and "error" not in saved and not strand.has_checkpoints():
        strand.fork.point.fail(
            f"branch {strand.key!r} has no checkpoint and its value could not be saved, so this "
            f"run would repeat its work; return another value: {saved['unsaved']}"
        )
    return False


def restore(strand: Strand, saved: dict[str, Any]) -> None:
    """Give a strand its saved outcome."""
    fork = strand.fork
    fork.has_skipped |= not saved["worked"]
    try:
        if "error" in saved:
            strand.error = values.decode_error(saved, strand.workflow.task)
        else:
            strand.value = values.decode_typed(saved, strand.workflow.task)
    except CodecError as error:
        fork.point.fail(f"cannot decode the saved outcome of branch {strand.key!r}: {error}")


async def finish(strand: Strand, started_at: float, *, has_worked: bool) -> None:
    """Save the outcome of a strand that has entered no checkpoint, and wait for its turn."""
    workflow = strand.workflow
    point = Checkpoint(workflow, strand, "branch", f"{strand.name}/", blocks=False)
    workflow.entered[point.name], point.started_at = point.prefix, started_at

    async def save() -> None:
        point.resets = () if strand.error is None else ("value",)
        point.may_recover = strand.error is not None
        if not point.has("value"):
            text, fields = _encoded(strand)
            await point.save_value(point.write("value", text, worked=has_worked, **fields))

    await pass_through(strand, point, save)


def _encoded(strand: Strand) -> tuple[str | None, dict[str, Any]]:
    error, task = strand.error, strand.workflow.task
    head = {} if error is None else {"error": short_error(storable_error(error))}
    try:
        if error is None:
            text, fields = values.encode_typed(strand.value)
        else:
            text, fields = values.encode_error(error, task)
        return layout.check_size(text), head | fields
    except (CodecError, InvalidArgument) as problem:
        return None, head | {"unsaved": short_error(str(problem))}
