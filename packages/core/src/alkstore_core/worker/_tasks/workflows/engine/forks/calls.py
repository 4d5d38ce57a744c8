"""The checkpoints that run branches: `map`, `parallel` and `race`."""

from __future__ import annotations

import functools
import itertools
import zlib
from typing import TYPE_CHECKING, Any

from alkstore_core._attempts.exceptions import Suspended
from alkstore_core._state.flows.layout import MAX_CHECKPOINTS, check_size
from alkstore_core.errors import CodecError, InvalidArgument
from alkstore_core.worker._tasks.workflows.engine import values
from alkstore_core.worker._tasks.workflows.engine.forks.checkpoints import take_turn
from alkstore_core.worker._tasks.workflows.engine.forks.outcomes import check_success, save_outcome
from alkstore_core.worker._tasks.workflows.engine.forks.scheduler import Scheduler
from alkstore_core.worker._tasks.workflows.engine.forks.strands import Fork, State
from alkstore_core.worker._tasks.workflows.lenient.arguments import fingerprint
from alkstore_core.worker._tasks.workflows.lenient.forks.moves import undo_forks
from alkstore_core.worker._tasks.workflows.versions import version_of

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from alkstore_core.worker._tasks.workflows.engine.checkpoint import Checkpoint
    from alkstore_core.worker._tasks.workflows.engine.forks.strands import Strand


async def map_items(
    point: Checkpoint,
    function: Callable[[Any], Any],
    items: Any,
    limit: int | None,
    return_exceptions: bool,
) -> list[Any]:
    """Run a branch for each of the items that the first run saved."""
    calls = [functools.partial(function, item) for item in await _open(point, items)]
    return await _results(point, calls, limit, return_exceptions)


async def parallel(
    point: Checkpoint, functions: Sequence[Callable[[], Any]], return_exceptions: bool
) -> tuple[Any, ...]:
    """Run a branch for each function. A branch's records are found by its position."""
    given = [fingerprint(each) for each in functions]
    if len(saved := await _open(point, given)) != len(given):
        point.fail(
            f"it had {len(saved)} functions in an earlier run, and now has {len(given)}; for a "
            "list that can change, use job.map"
        )
    # Calls of one function differ only in their arguments, so those identify them.
    codes = {getattr(functools.partial(each).func, "__code__", None) for each in functions}
    is_batch = len(codes) == len({signature for signature, _ in saved + given}) == 1
    if saved != given and (is_batch or sorted(saved) == sorted(given)):
        point.fail(
            "its functions have another order or other arguments than in an earlier run; for a "
            "list that can change, use job.map"
        )
    return tuple(await _results(point, functions, None, return_exceptions))


async def race(point: Checkpoint, functions: Mapping[str, Callable[[], Any]]) -> tuple[str, Any]:
    """Return the outcome of the first branch to end, once the others have stopped."""
    await _open(point, functions)
    fork = Fork(point, functions, None)
    if fork.winner is not None and fork.winner not in functions:
        point.fail(f"its winner {fork.winner!r} is no longer one of its branches")
    fork.board.races[fork] = None
    (winner,) = await _join(fork)
    if winner.error is not None:
        raise winner.error
    return winner.key, winner.value


async def _open(point: Checkpoint, given: Any) -> list[Any]:
    """Return the saved items of a fork. If there are none, save those that are `given`."""
    strand, workflow = point.strand, point.workflow
    if strand is None and workflow.context.branches is not None:
        point.reject_overlap(workflow.context.branches.current())
    if (saved := point.get("items") or point.get("value")) is None:
        await point.begin()
        items = await _listed(point, given)
        try:
            text, fields = values.encode_typed(items)
            check_size(text)
        except (CodecError, InvalidArgument) as error:
            point.fail(f"cannot save its items; pass their ids instead: {error}")
        head = {"count": len(items), "version": version_of(workflow.task.function)}
        await point.decide(point.write("items", text, **head, **fields))
        saved = point.get("items") or {}
    if saved["kind"] != point.kind:
        point.fail(f"its value was saved by a {saved['kind']}; give it another name")
    point.started_at = saved["from"]
    if strand is not None:
        if (token := point.key("items")) not in strand.board.replay.turns:
            await strand.save_turn(token, point.write("items"), strand.moment)
        await take_turn(strand, token)
    try:
        return list(values.decode_typed(saved, workflow.task))
    except CodecError as error:
        point.fail(f"cannot decode its saved items: {error}")


async def _listed(point: Checkpoint, given: Any) -> list[Any]:
    room, items = MAX_CHECKPOINTS - len(point.workflow.entered), []
    try:
        # This comes first, because an async function cannot iterate a Django query otherwise.
        if hasattr(given, "__aiter__"):
            async for item in given:
                items.append(item)
                if len(items) > room:
                    break
        else:
            items += itertools.islice(given, room + 1)
    except Exception as error:  # noqa: BLE001 - if it were caught, a replay might not repeat it.
        point.stop(error)
    if len(items) > room:
        point.fail(
            f"its items exceed the limit of {MAX_CHECKPOINTS} checkpoints per job; pass batches, "
            "or run them as child jobs with job.gather"
        )
    return items


async def _results(
    point: Checkpoint,
    functions: Sequence[Callable[[], Any]],
    limit: int | None,
    return_exceptions: bool,
) -> list[Any]:
    strands = await _join(Fork(point, {str(n): each for n, each in enumerate(functions)}, limit))
    for each in () if return_exceptions else strands:
        if each.error is not None:
            raise each.error
    return [each.value if each.error is None else each.error for each in strands]


async def _join(fork: Fork) -> list[Strand]:
    """Run a fork, and return the strands whose outcome counts."""
    point, owner = fork.point, fork.owner
    fork.board.forks[fork] = fork.board.to_advance[fork] = None
    try:
        await (owner.block(State.JOINING) if owner else Scheduler(fork).run())
    finally:
        strands = [each for key, each in fork.strands.items() if fork.winner in {None, key}]
        has_failed = any(each.error is not None for each in strands)
        if fork.winner is None or has_failed:  # A race that has returned stays decided.
            point.inner = [failure for each in strands for failure in each.failures]
            point.resets = ("value",) if has_failed or point.inner else ()
            point.may_recover = any(map(_may_recover, strands))
    if point.workflow.ending is not None:
        if fork.board.has_moved and owner is None:
            await undo_forks(point)
        raise Suspended
    if owner and (fork.is_undecided() or any(each.is_stopped for each in strands)):
        owner.stop()
    for each in strands:
        if each.error is None:
            await check_success(fork, each.key)
    # After a race, flush the failed attempts of the losers, which must not be repeated.
    await (point.flush() if point.has("value") else save_outcome(fork, strands))
    for holder in (owner, owner.fork) if owner else (point.workflow,):
        holder.order = zlib.crc32(fork.order.to_bytes(4), holder.order)
    if owner is not None:
        owner.moment = max([owner.moment, *(each.moment for each in fork.strands.values())])
        owner.has_waited |= any(each.has_waited for each in strands)
    return strands


def _may_recover(strand: Strand) -> bool:
    """Return whether a strand has a failure other than those that only a redrive resumes."""
    is_saved = strand.error is None or any(each.error is strand.error for each in strand.failures)
    return not is_saved or any(each.may_recover for each in strand.failures)
