"""Check that every run gives `map`, `parallel` and `race` the same work."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from alkstore_core.worker._tasks.workflows.engine.forks import items
from alkstore_core.worker._tasks.workflows.strict.outlines import differs_only_in_fields, outline_of

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.engine.checkpoint import Checkpoint


async def open_fork(point: Checkpoint, given: Any) -> list[Any]:
    """Save a new fork's items, or compare them with the saved ones. Return those of a `map`."""
    # Only the number of `parallel` functions matters, but `App.task` expects two digests for each.
    listed = await items.listed(
        point, [["", ""]] * len(given) if point.kind == "parallel" else given
    )
    # Examine the items before waiting for a turn, because another branch may change them meanwhile.
    if items.is_new(point):
        encoded, problem = items.encode(point, listed), None
        if outline := outline_of(listed):
            point.fields["outline"] = outline
        await point.begin()
        await items.save(point, encoded)
    else:
        problem = _difference(point, listed) if point.has("items") else None
    if problem is not None:
        point.workflow.differs(point, problem)
    saved = await items.start(point)
    # The saved results belong to the saved items, so a declared change keeps those.
    return items.decode(point, saved) if problem and point.kind == "map" else listed


def _difference(point: Checkpoint, listed: list[Any]) -> str | None:
    saved = point.get("items") or {}
    if saved["kind"] != point.kind:
        return None  # `items.start` rejects that.
    if point.kind == "parallel" and saved["count"] != len(listed):
        return (
            f"it had {saved['count']} functions in an earlier run, and now has {len(listed)}, "
            "of which the older ones must keep their positions"
        )
    if point.kind == "race" and set(saved["value"]) != set(listed):
        return "its branches differ from those of an earlier run"
    if point.kind != "map" or items.are_saved(point, listed):
        return None
    if "outline" in saved and differs_only_in_fields(saved["outline"], outline_of(listed)):
        return None
    return "its items differ from those of an earlier run, to which its results belong"
