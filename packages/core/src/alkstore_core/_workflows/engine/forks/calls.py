"""The checkpoints that run branches: `map`, `parallel` and `race`."""

from __future__ import annotations

import functools
import inspect
from typing import TYPE_CHECKING, Any

from alkstore_core._attempts.exceptions import Suspended
from alkstore_core._workflows.engine.forks.branches import State
from alkstore_core._workflows.engine.forks.messages import (
    messages_in,
    return_messages,
)
from alkstore_core._workflows.engine.forks.outcomes import check_success, save_outcome
from alkstore_core._workflows.engine.forks.scheduler import Scheduler

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core._workflows.engine.forks.branches import Fork, ForkBranch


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
    branches = await point.workflow.run_fork(point, numbered, limit)
    point.has_message = bool(point.received)
    for each in () if return_exceptions else branches:
        if each.error is not None:
            raise each.error
    return [each.value if each.error is None else each.error for each in branches]


def is_plain(function: Callable[[], Any]) -> bool:
    """Return whether a function is known not to be async. A lambda may return a coroutine."""
    outer = functools.partial(function).func
    forms = outer, inspect.unwrap(outer), type(outer).__call__
    is_lambda = getattr(outer, "__name__", "") == "<lambda>"
    return not (is_lambda or any(map(inspect.iscoroutinefunction, forms)))


async def join(fork: Fork) -> list[ForkBranch]:
    """Run a fork, and return the branches whose outcome counts."""
    point, owner = fork.point, fork.owner
    if point.kind == "race":
        fork.board.races[fork] = None
    fork.board.forks[fork] = fork.board.to_advance[fork] = None
    try:
        await (owner.block(State.JOINING) if owner else Scheduler(fork).run())
    finally:
        branches = [each for key, each in fork.branches.items() if fork.winner in {None, key}]
        has_failed = any(each.error is not None for each in branches)
        if fork.winner is None or has_failed:  # A race that has returned stays decided.
            point.inner = [failure for each in branches for failure in each.failures]
            if any(each.is_mistyped for each in point.inner):
                point.inner += _mistyped_in_losers(fork)
            point.resets = ("value",) if has_failed or point.inner else ()
            point.may_recover = any(map(_may_recover, branches))
    if point.workflow.ending is not None:
        raise Suspended
    point.received = [message for each in branches for message in messages_in(each)]
    if owner and (fork.is_undecided() or any(each.is_stopped for each in branches)):
        owner.stop()
    for each in branches:
        if each.error is None:
            await check_success(fork, each.key)
    if fork.winner is not None:
        await return_messages(fork)
    # After a race, flush the failed attempts of the losers, which must not be repeated.
    await (point.flush() if point.has("value") else save_outcome(fork, branches))
    if owner is not None:
        owner.moment = max([owner.moment, *(each.moment for each in fork.branches.values())])
        owner.has_waited |= any(each.has_waited for each in branches)
    return branches


def _mistyped_in_losers(fork: Fork) -> list[Checkpoint]:
    """Return the losers' mistyped waits, whose saved values would hide a corrected signal."""
    losers = (each for key, each in fork.branches.items() if fork.winner not in {None, key})
    return [p for each in losers for p in each.failures if p.is_mistyped]


def _may_recover(branch: ForkBranch) -> bool:
    """Return whether a branch has a failure that a retry may avoid, unlike a step's saved error."""
    is_saved = branch.error is None or any(each.error is branch.error for each in branch.failures)
    return not is_saved or any(each.may_recover for each in branch.failures)
