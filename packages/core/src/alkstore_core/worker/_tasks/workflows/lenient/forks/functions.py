"""Run the function of a branch, and note when it awaits something other than a checkpoint."""

from __future__ import annotations

import functools
import inspect
import time
import types
import weakref
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._attempts.groups import decisive, is_wait
from alkstore_core.worker._tasks.workflows.engine.forks.branches import State
from alkstore_core.worker._tasks.workflows.engine.forks.calls import is_plain
from alkstore_core.worker._tasks.workflows.engine.forks.outcomes import check_failure, has_acted
from alkstore_core.worker._tasks.workflows.engine.step_calls import in_thread
from alkstore_core.worker._tasks.workflows.lenient.forks import whole_branches
from alkstore_core.worker._tasks.workflows.lenient.forks.whole_branches import AlreadyEnded
from alkstore_core.worker._tasks.workflows.lenient.run_state import unknown_order

if TYPE_CHECKING:
    from collections.abc import Callable, Generator

    from alkstore_core.worker._tasks.workflows.lenient.forks.branches import LenientForkBranch

YIELD_S: Final = 0.1
"""Real seconds for which a branch keeps its turn across `sleep(0)`, as in `job.progress`."""


class ForkBranchFunction:
    """One call of a branch's function."""

    def __init__(self, branch: LenientForkBranch, function: Callable[[], Any]) -> None:
        self._branch = branch
        self._function = function
        self._has_worked = False
        """Whether the function has awaited or called something that may have had an effect."""

    async def run(self) -> None:
        """Call the function or restore its saved outcome, and set the branch's value or error."""
        branch, fork, whole = self._branch, self._branch.fork, self._branch.fork.whole
        branch.task = weakref.ref(branch.runner)
        saved, started_at = whole.saved_outcome(branch), branch.workflow.host.now()
        is_new = whole.has_checkpoints and int(branch.key) >= whole.started_before
        if branch.lost_races() and not saved and (is_new or not branch.has_checkpoints()):
            branch.stop()
        is_skipped = saved is not None and whole.can_restore(branch, saved)
        try:
            branch.value = None if is_skipped else await self._call()
        except AlreadyEnded:
            is_skipped = True  # A deploy has put its work into a step.
        except Exception as error:  # The fork raises or returns it.
            if is_wait(decisive(error)):
                raise
            if not branch.is_stopped:
                check_failure(branch, error, is_early=_is_early(branch, error))
            branch.error = error
        else:
            has_recovered = not is_skipped and branch.point is fork.point
            if saved and "class" in saved and has_recovered and has_acted(fork):
                # The workflow has acted on the error, so this success must not replace it.
                await whole_branches.keep_error(branch, saved)
                is_skipped = True
        if saved and is_skipped:
            self._skip(saved)
        is_whole = saved or whole.is_whole(branch, has_worked=self._has_worked)
        if is_whole and branch.point is fork.point and not branch.is_stopped:
            await whole_branches.finish(branch, started_at, has_worked=self._has_worked)

    def _skip(self, saved: dict[str, Any]) -> None:
        branch = self._branch
        if not saved["worked"]:
            branch.workflow.warn(
                "branch.skipped",
                f"branch {branch.name!r} reached no checkpoint, so this run skips it and lacks "
                "its changes to shared variables; if it has no effect, call job.skip() in it",
            )
        branch.fork.whole.restore(branch, saved)
        self._lose_order()

    async def _call(self) -> Any:
        branch = self._branch
        blocks = not branch.has_checkpoints() and is_plain(self._function)
        if (blocks and branch.races()) or not (branch.has_checkpoints() or branch.has_room()):
            await branch.block(State.BEGINNING)
            branch.become(State.RUNNING)
        if blocks:
            self._leave_turn(State.CALLING)
            branch.is_new_call = True
            value = await in_thread(branch.workflow, self._function, branch.confirm_call)
            branch.become(State.RUNNING)
        else:
            await branch.confirm_call()
            value = self._function()
        if inspect.isawaitable(value):
            value = await self._observe(value)
            _check_return(branch, has_awaited=self._has_worked)
            return value
        # A lambda may have called a blocking client, unless it skips the item.
        self._has_worked |= value is not None
        return value

    @types.coroutine
    def _observe(self, work: Any) -> Generator[Any, Any, Any]:
        """Await `work`, and give up the turn whenever it blocks outside a checkpoint."""
        branch, steps = self._branch, work if inspect.isgenerator(work) else work.__await__()
        thrown: list[BaseException] = []
        yielded_at = None
        while True:
            try:
                awaited = steps.throw(thrown.pop()) if thrown else steps.send(None)
            except StopIteration as stop:
                return stop.value
            yielded_at = yielded_at or time.monotonic() if awaited is None else None
            keeps_turn = yielded_at is not None and time.monotonic() < yielded_at + YIELD_S
            if branch.state is State.RUNNING and not keeps_turn:
                branch.is_at_lock = _awaits_lock(work)
                self._leave_turn(State.AWAITING)
            try:
                yield awaited
            except BaseException as error:  # noqa: BLE001 - raised in `work`.
                thrown.append(error)
            if branch.state is State.AWAITING and (awaited is not None or thrown):
                branch.become(State.RUNNING)

    def _leave_turn(self, state: State) -> None:
        """Let other branches continue. The code that follows runs in an order that is not saved."""
        branch, self._has_worked = self._branch, True
        self._lose_order()
        branch.become(state)

    def _lose_order(self) -> None:
        """Treat the order as unknown, unless the function cannot reach the workflow's variables."""
        call, fork = functools.partial(self._function), self._branch.fork
        # In a `map`, the last argument is the branch's own copy of the item, so it is not shared.
        bound = *call.args[: -1 if fork.point.kind == "map" else None], *call.keywords.values()
        function = inspect.unwrap(call.func)
        is_isolated = inspect.isfunction(function) and not function.__closure__
        if not (is_isolated and all(isinstance(each, int | float | str) for each in bound)):
            fork.order = self._branch.order = unknown_order()


def _is_early(branch: LenientForkBranch, error: Exception) -> bool:
    """Return whether a branch raised before its saved checkpoints, unless a new step raised."""
    sources = (each for each in branch.workflow.failures.raised if each.error is error)
    is_new = any("inserted" in each.fields or each.original for each in sources)
    return branch.is_behind() and not (branch.failures or is_new)


def _check_return(branch: LenientForkBranch, *, has_awaited: bool) -> None:
    """Fail the job if something that a branch has read made it skip its saved checkpoints."""
    fork, replay = branch.fork, branch.workflow.replay
    if not branch.is_behind() or branch.is_stopped:
        return
    # A deploy may remove checkpoints, but after an outside `await` the skip looks like a decision.
    if has_awaited or not (fork.has_other_code or replay.is_last_from_other_code(branch.name)):
        fork.point.fail(
            f"branch {branch.key!r} returned before {replay.last(branch.name)!r}, "
            "which an earlier run had reached; read what it decides on in a step, or if a "
            "deploy has removed that checkpoint, keep an empty step with its name"
        )


def _awaits_lock(work: object) -> bool:
    # Look at the function's own `await` only, because HTTP clients use events for their I/O.
    frame = getattr(getattr(work, "cr_await", None), "cr_frame", None)
    return frame is not None and frame.f_globals.get("__name__") in {
        "asyncio.locks",
        "asyncio.queues",
    }
