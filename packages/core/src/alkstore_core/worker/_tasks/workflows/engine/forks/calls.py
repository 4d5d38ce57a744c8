"""The checkpoints that run branches: `map`, `parallel` and `race`."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from alkstore_core.worker._tasks.workflows.engine.checkpoint import Checkpoint


async def map_items(
    point: Checkpoint,
    function: Callable[[Any], Any],
    items: Any,
    limit: int | None,
    return_exceptions: bool,
) -> list[Any]:
    """Run a branch for each of the items that the first run saved."""
    items = await point.workflow.open_fork(point, items)
    calls = [functools.partial(function, item) for item in items]
    return await _results(point, calls, limit, return_exceptions)


async def parallel(
    point: Checkpoint, functions: Sequence[Callable[[], Any]], return_exceptions: bool
) -> tuple[Any, ...]:
    """Run a branch for each function. A branch's records are found by its position."""
    await point.workflow.open_fork(point, functions)
    return tuple(await _results(point, functions, None, return_exceptions))


async def race(point: Checkpoint, functions: Mapping[str, Callable[[], Any]]) -> tuple[str, Any]:
    """Return the outcome of the first branch to end, once the others have stopped."""
    saved = point.get("value")
    if saved and saved["kind"] == "race" and saved["value"] not in functions:
        point.mismatch(
            f"its winner {saved['value']!r} is no longer one of its branches; keep that branch "
            "until the job has ended"
        )
    await point.workflow.open_fork(point, functions)
    (winner,) = await point.workflow.run_fork(point, functions, None)
    point.has_message = winner.point.has_message
    if winner.error is not None:
        raise winner.error
    return winner.key, winner.value


async def _results(
    point: Checkpoint,
    functions: Sequence[Callable[[], Any]],
    limit: int | None,
    return_exceptions: bool,
) -> list[Any]:
    numbered = {str(n): each for n, each in enumerate(functions)}
    strands = await point.workflow.run_fork(point, numbered, limit)
    for each in () if return_exceptions else strands:
        if each.error is not None:
            raise each.error
    return [each.value if each.error is None else each.error for each in strands]
