"""Call the function of a branch, and hold the job if it has work outside checkpoints."""

from __future__ import annotations

import contextlib
import inspect
from typing import TYPE_CHECKING, Any, Final, NoReturn

from alkstore_core._attempts.exceptions import Suspended
from alkstore_core._attempts.groups import decisive, is_wait
from alkstore_core._workflows.engine.forks.calls import is_plain
from alkstore_core._workflows.engine.forks.outcomes import check_failure
from alkstore_core._workflows.strict.guard import MAY_REPEAT
from alkstore_core._workflows.strict.locations import origin

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._workflows.engine.forks.branches import ForkBranch
    from alkstore_core._workflows.engine.redrive import Failures
    from alkstore_core._workflows.strict.guard import Guard
    from alkstore_core._workflows.strict.past import Past

_NEEDS_STEPS: Final = (
    "every replay runs a branch again, so keep its work in steps, as in "
    'job.map(name, lambda item: job.step("do", function, item), items)'
)
_NO_CHECKPOINT: Final = (
    "returned without a checkpoint; if it had nothing to do, call "
    f"job.skip() there; otherwise, {_NEEDS_STEPS}{MAY_REPEAT}"
)


async def call_branch(
    guard: Guard, past: Past, failures: Failures, branch: ForkBranch, function: Callable[[], Any]
) -> None:
    """Call a branch's function, and set `branch.value` or `branch.error`."""
    if is_plain(function):
        _refuse(branch, function, f"is not async; {_NEEDS_STEPS}")
    await branch.confirm_call()
    try:
        value = guard.call(function)
        branch.value = await value if inspect.isawaitable(value) else value
        if inspect.iscoroutine(branch.value):
            with contextlib.closing(branch.value):
                _refuse(branch, function, "returned a coroutine; await it in the branch")
    except Exception as error:  # The fork raises or returns it.
        if is_wait(decisive(error)):
            raise
        if not branch.is_stopped:
            sources = [each.name for each in failures.raised if each.error is error]
            check_failure(branch, error, is_early=past.is_early(branch.name, sources))
        branch.error = error


def check_returned(past: Past, branch: ForkBranch, function: Callable[[], Any]) -> None:
    """Hold the job if a branch has returned before its saved checkpoints, or without any."""
    past.check_return(branch.name)
    if branch.point is branch.fork.point and not branch.may_skip:
        # It may have had its effect through a blocking call.
        _refuse(branch, function, _NO_CHECKPOINT, ends_with_deploy=False)


def _refuse(
    branch: ForkBranch, function: Callable[[], Any], problem: str, *, ends_with_deploy: bool = True
) -> NoReturn:
    reason = f"{origin(function)}branch {branch.name!r} {problem}"
    branch.workflow.hold(reason, ends_with_deploy=ends_with_deploy)
    raise Suspended
