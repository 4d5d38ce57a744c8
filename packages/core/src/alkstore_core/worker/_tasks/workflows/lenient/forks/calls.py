"""Open the forks of an `App.task`, whose later runs use the saved items."""

from __future__ import annotations

import copy
import functools
from typing import TYPE_CHECKING, Any

from alkstore_core._codec.quoted_classes import ignoring_quoted
from alkstore_core.errors import CodecError
from alkstore_core.worker._tasks.workflows.engine import values
from alkstore_core.worker._tasks.workflows.engine.advice import MOVED_STEPS
from alkstore_core.worker._tasks.workflows.engine.forks import items
from alkstore_core.worker._tasks.workflows.lenient.arguments import fingerprint

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from alkstore_core.worker._tasks.workflows.lenient.checkpoint import LenientCheckpoint


async def open_fork(point: LenientCheckpoint, given: Any) -> list[Any]:
    """Return the saved items of a fork. If there are none, save those that are `given`."""
    context, is_parallel = point.workflow.context, point.kind == "parallel"
    described = [fingerprint(each) for each in given] if is_parallel else given
    if point.fork_branch is None and context.branches is not None:
        point.reject_overlap(context.branches.current())
    is_list, is_same = point.kind == "map" and isinstance(given, list | tuple), True
    if items.is_new(point):
        await point.begin()
        await items.save(point, items.encode(point, await items.listed(point, described)))
    elif is_list:
        is_same = items.are_saved(point, list(given))
    saved = await items.start(point)
    if not is_same:
        point.workflow.warn("workflow.other_items", f"{point} runs on other, saved items")
    elif is_list:
        try:
            return list(values.decode_typed(saved, point.workflow.task))
        except CodecError:  # A deploy has renamed their class.
            return copy.deepcopy(list(given))
    decoded = items.decode(point, saved)
    if is_parallel:
        _check_functions(point, given, described, decoded)
    return decoded


def _check_functions(
    point: LenientCheckpoint,
    functions: Sequence[Callable[[], Any]],
    given: list[list[str]],
    saved: list[list[str]],
) -> None:
    """Fail the job if the fingerprints of a `parallel` show that its branches have moved."""
    if len(saved) != len(given):
        point.mismatch(
            f"it had {len(saved)} functions in an earlier run, and now has {len(given)}; for a "
            f"list that can change, use job.map; {MOVED_STEPS}"
        )
    if saved == given or saved == [ignoring_quoted(fingerprint, each) for each in functions]:
        return
    # If all branches call one function, only the arguments identify them, so those must not change.
    codes = {getattr(functools.partial(each).func, "__code__", None) for each in functions}
    is_batch = len(codes) == len({signature for signature, _ in saved + given}) == 1
    if is_batch or sorted(saved) == sorted(given):
        point.mismatch(
            "its functions have another order or other arguments than in an earlier run; for a "
            f"list that can change, use job.map; {MOVED_STEPS}"
        )
