"""Start the asyncio task of a strand, and tell its fork when it has ended."""

from __future__ import annotations

import asyncio
import functools
import inspect
from typing import TYPE_CHECKING, Any

from alkstore_core._attempts.deliberate import imposed_failure
from alkstore_core._state.flows import layout
from alkstore_core.support.spawning import start_task
from alkstore_core.worker._tasks.workflows.engine.current import inside
from alkstore_core.worker._tasks.workflows.engine.forks.strands import State

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core.worker._tasks.workflows.engine.forks.strands import Fork, Strand


def is_plain(function: Callable[[], Any]) -> bool:
    """Return whether a function is known not to be async. Only a call shows that of a lambda."""
    outer = functools.partial(function).func
    forms = outer, inspect.unwrap(outer), type(outer).__call__
    is_lambda = getattr(outer, "__name__", "") == "<lambda>"
    return not (is_lambda or any(map(inspect.iscoroutinefunction, forms)))


def start_strand(fork: Fork) -> None:
    """Start a fork's next strand."""
    key, function = fork.functions[len(fork.strands)]
    fork.strands[key] = strand = fork.new_strand(key)
    fork.alive += 1
    work = _run(strand, function, is_refused=_lacks_room(strand))
    strand.runner = start_task(work, context=fork.context.copy())


def _lacks_room(strand: Strand) -> bool:
    """Return whether a strand is a new item in a job that has saved too much already."""
    if strand.workflow.passed_size <= layout.MAX_JOB_BYTES:
        return False
    # The items of an inner `map` are part of an item that has started.
    maps = [fork for fork in strand.path if fork.point.kind == "map"]
    replay = strand.board.replay
    has_started = strand.name in replay.branches or strand.name in replay.whole
    return maps == [strand.fork] and not has_started


async def _run(strand: Strand, function: Callable[[], Any], *, is_refused: bool) -> None:
    """Give the strand its outcome, or stop it. This never raises."""
    workflow, fork = strand.workflow, strand.fork
    # An eager task runs before `create_task` has returned it.
    strand.runner = asyncio.current_task() or strand.runner
    inside.set(strand)
    try:
        if is_refused:
            await strand.block(State.REFUSED)
        await workflow.run_branch(strand, function)
    except BaseException as error:  # noqa: BLE001 - it ends the attempt.
        if not (strand.is_stopped or workflow.ending):
            is_error = isinstance(error, Exception)
            problem: Any = (
                error if is_error else imposed_failure(f"branch {strand.name!r} raised {error!r}")
            )
            workflow.end(problem)
        strand.is_stopped = True
    fork.alive -= 1
    if not strand.is_stopped:
        fork.finished.append(strand)
        fork.moment = max(fork.moment, strand.moment)
    strand.board.to_advance[fork] = None
    strand.become(State.DONE)
