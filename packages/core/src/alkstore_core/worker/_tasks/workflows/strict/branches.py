"""Call the function of a branch, which every run does again."""

from __future__ import annotations

import contextlib
import inspect
from typing import TYPE_CHECKING, Any, Final, NoReturn

from alkstore_core._attempts.exceptions import Retry, Snooze, Suspended
from alkstore_core.worker._tasks.workflows.engine.forks.functions import is_plain
from alkstore_core.worker._tasks.workflows.engine.forks.outcomes import check_failure
from alkstore_core.worker._tasks.workflows.strict.guard import MAY_REPEAT
from alkstore_core.worker._tasks.workflows.strict.locations import origin

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core.worker._tasks.workflows.engine.forks.strands import Strand
    from alkstore_core.worker._tasks.workflows.strict.guard import Guard
    from alkstore_core.worker._tasks.workflows.strict.replays import CheckedWorkflow

_NEEDS_STEPS: Final = (
    "every replay runs a branch again, so keep its work in steps, as in "
    'job.map(name, lambda item: job.step("do", function, item), items)'
)


async def call_branch(
    workflow: CheckedWorkflow, guard: Guard, strand: Strand, function: Callable[[], Any]
) -> None:
    """Give a strand the value or the error of its function."""
    if is_plain(function):
        _refuse(strand, function, f"is not async; {_NEEDS_STEPS}")
    await strand.confirm_call()
    try:
        value = guard.call(function)
        strand.value = await value if inspect.isawaitable(value) else value
        if inspect.iscoroutine(strand.value):
            with contextlib.closing(strand.value):
                _refuse(strand, function, "returned a coroutine; await it in the branch")
    except (Retry, Snooze):
        raise
    except Exception as error:  # noqa: BLE001 - the fork raises or returns it.
        if not strand.is_stopped:
            sources = [each.name for each in workflow.failures.raised if each.error is error]
            check_failure(strand, error, is_early=workflow.past.is_early(strand.name, sources))
        strand.error = error


def refuse_without_checkpoint(strand: Strand, function: Callable[[], Any]) -> NoReturn:
    """Hold the job of a branch that may have had its effect through a blocking call."""
    problem = (
        f"branch {strand.name!r} returned without a checkpoint; if it had nothing to do, call "
        f"job.skip() there; otherwise, {_NEEDS_STEPS}{MAY_REPEAT}"
    )
    strand.workflow.hold(origin(function) + problem, ends_with_deploy=False)
    raise Suspended


def _refuse(strand: Strand, function: Callable[[], Any], problem: str) -> NoReturn:
    strand.workflow.hold(f"{origin(function)}branch {strand.name!r} {problem}")
    raise Suspended
