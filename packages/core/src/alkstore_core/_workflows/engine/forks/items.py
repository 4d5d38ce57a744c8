"""Save the items of a fork in its first run. Their record also shows that the fork has started."""

from __future__ import annotations

import itertools
import json
from typing import TYPE_CHECKING, Any, TypeAlias

from alkstore_core._store.job_records.layout import MAX_CHECKPOINTS, check_size
from alkstore_core._tasks.definition.comparing import stored_text_of
from alkstore_core._workflows.engine import values
from alkstore_core._workflows.engine.advice import OTHER_ITEMS, other_kind
from alkstore_core._workflows.versions import version_of
from alkstore_core.errors import CodecError, InvalidArgument

if TYPE_CHECKING:
    from alkstore_core._workflows.engine.checkpoint import Checkpoint

Encoded: TypeAlias = tuple[str, dict[str, Any]]
"""The JSON of a fork's items, and the other fields of their record."""


def is_new(point: Checkpoint) -> bool:
    """Return whether no earlier run has opened this fork, or saved a value under its name."""
    return not (point.has("items") or point.has("value"))


def listed(point: Checkpoint, given: Any) -> list[Any]:
    """Return the items of an iterable."""
    try:
        items = list(itertools.islice(given, MAX_CHECKPOINTS + 1))
    except Exception as error:  # noqa: BLE001 - a replay may not raise it, so prevent catching it.
        point.stop(error)
    if len(items) > MAX_CHECKPOINTS:
        point.fail(
            f"its items exceed the limit of {MAX_CHECKPOINTS} checkpoints or branches; pass "
            f"lists of items, or run them as child jobs with job.gather or job.batch; {OTHER_ITEMS}"
        )
    return items


def encode(point: Checkpoint, items: list[Any]) -> Encoded:
    """Encode items for `save`, or fail the job."""
    try:
        text, fields = values.encode_typed(items)
        return check_size(text), {"count": len(items), **fields}
    except (CodecError, InvalidArgument) as error:
        point.fail(f"cannot save its items; pass their ids instead: {error}")


async def save(point: Checkpoint, encoded: Encoded) -> None:
    """Store the items of a new fork. The caller must already have called `point.begin`."""
    text, fields = encoded
    version = version_of(point.workflow.task.function)
    await point.decide(point.write("items", text, version=version, **fields))


async def start(point: Checkpoint) -> dict[str, Any]:
    """Wait for the turn in which a saved fork starts, and return the record of its items."""
    branch, saved = point.fork_branch, point.get("items") or point.get("value") or {}
    if saved["kind"] != point.kind:
        point.mismatch(other_kind(saved["kind"]))
    point.started_at = saved["from"]
    if branch is not None:
        if (token := point.key("items")) not in branch.board.replay.turns:
            await branch.save_turn(token, point.write("items"), branch.moment)
        await branch.take_turn(token)
    return saved


def are_saved(point: Checkpoint, items: list[Any]) -> bool:
    """Return whether the saved items equal `items` when decoded with the current classes."""
    saved = point.get("items") or {}
    try:
        text, fields = values.encode_typed(items)
        if json.loads(text) == saved["value"]:
            return True
        # A deploy may have added a field with a default, and a set may have another order.
        copy = values.decode_typed(saved | {"types": fields["types"]}, point.workflow.task)
    except (CodecError, InvalidArgument, LookupError, TypeError, ValueError):
        return False
    return stored_text_of(copy) == stored_text_of(items)


def decode(point: Checkpoint, saved: dict[str, Any]) -> list[Any]:
    """Return a copy of the saved items."""
    try:
        return list(values.decode_typed(saved, point.workflow.task))
    except CodecError as error:
        point.mismatch(f"cannot decode its saved items: {error}")
