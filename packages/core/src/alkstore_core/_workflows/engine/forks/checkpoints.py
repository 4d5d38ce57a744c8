"""Take a fork's branch through a checkpoint: get permission, wait if needed, and take a turn."""

from __future__ import annotations

import asyncio
import contextlib
import functools
from typing import TYPE_CHECKING, TypeVar

from alkstore_core._attempts.deliberate import imposed_failure
from alkstore_core._attempts.exceptions import Suspended
from alkstore_core._workflows.engine.checkpoint import MustWait
from alkstore_core._workflows.engine.forks.branches import (
    CALLS,
    CANCELLED,
    FORKS,
    State,
)
from alkstore_core._workflows.engine.forks.outcomes import check_success
from alkstore_core._workflows.engine.forks.replay import Moment

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core._workflows.engine.forks.branches import ForkBranch

T = TypeVar("T")


async def pass_through(
    branch: ForkBranch, point: Checkpoint, work: Callable[[], Awaitable[T]]
) -> T:
    """Run `work`, again after each wait. Return or raise its outcome in the branch's turn."""
    point.fields["branch"] = branch.name
    point.on_begin = functools.partial(_begin, branch)
    point.follows_message = branch.point.has_message
    branch.point, branch.failures, entered_at = point, [], branch.moment
    branch.become(State.CALLING if point.kind == "branch" else State.STORING)
    try:
        if point.kind != "branch":
            await _enter(branch, point)
        while True:
            try:
                value = await work()
            except MustWait:
                branch.has_waited = True
                branch.board.waits.add(point)
            except Exception:
                await _leave(branch, point)
                raise
            else:
                await _leave(branch, point)
                return value
            await branch.block(State.WAITING)
    except (asyncio.CancelledError, Suspended):
        if not (branch.is_stopped or branch.workflow.ending):
            branch.workflow.end(imposed_failure(f"{point} {CANCELLED}"))
        with contextlib.suppress(asyncio.CancelledError, Suspended):
            await _await_stop(branch, point)
        branch.moment = entered_at  # Reset the clock: a stopped branch never reached its deadline.
        branch.stop()
    finally:
        point.count_size()
        branch.board.inserted.pop(branch, None)
        branch.failures = [point, *point.inner] if point.resets else []
        branch.become(State.RUNNING)


async def ask_to_leave(branch: ForkBranch, point: Checkpoint) -> None:
    """Wait until no rival branch can end its wait earlier. If this branch loses, unwind it."""
    branch.moment = Moment(max(branch.moment.time, point.due), point.due, point.wall)
    await branch.block(State.LEAVING)


async def _enter(branch: ForkBranch, point: Checkpoint) -> None:
    replay = branch.board.replay
    replay.branches.add(branch.name)
    if _is_inserted(branch, point):
        point.fields["inserted"], branch.board.inserted[branch] = True, None
    # In a replay, a race's loser repeats only the checkpoints that it had permission for.
    is_permitted = point.prefix in replay.turns or point.has("begun") or point.has("items")
    if is_permitted and point.kind in CALLS:
        branch.note_step()
    if not is_permitted and branch.must_stop():
        lost = branch.lost_races()[-1]
        inner = list(branch.path.items())[list(branch.path).index(lost) :]
        steps = (replay.unreached_step(each.branches[key].name) for each, key in inner)
        if step := next(filter(None, steps), None):
            point.mismatch(
                f"it is new in a branch that has already lost its race, and hides the saved "
                f"{step!r}; keep that checkpoint, and put new ones behind it"
            )
        await branch.block(State.BEGINNING)


def _is_inserted(branch: ForkBranch, point: Checkpoint) -> bool:
    """Return whether a deploy has inserted this step, outside any race; see `Board.inserted`."""
    if point.kind not in CALLS or point.prefix in branch.board.replay.turns:
        return False
    if saved := point.get("value") or point.get("tries"):
        return "inserted" in saved
    board, in_race = branch.board, branch.races() or branch.lost_races()
    return board.replay.has_turn_ahead(branch.name) and board.turns.is_replaying() and not in_race


async def _begin(branch: ForkBranch, point: Checkpoint) -> None:
    """Wait until a checkpoint may have an effect."""
    board, is_fork = branch.board, point.kind in FORKS
    if point.due > branch.moment.time:
        branch.moment = Moment(point.due)  # It has waited for a retry.
    # An interrupted step may have had its effect, so it is finished even if its branch has lost.
    branch.is_new_call = (point.get("begun") or {}).get("attempt") != point.token
    if branch.is_new_call:
        in_race = bool(branch.races()) and not is_fork
        if (branch.must_wait() or in_race) and branch not in board.inserted:
            await branch.block(State.BEGINNING)
        for fork, key in () if branch.is_behind() else branch.path.items():
            await check_success(fork, key)
        if in_race:
            await point.store_defaults()  # The checkpoint's name may contain a signal's default.
            await point.check_claim()
            write = point.write("begun", attempt=point.token)
            await (point.put([write]) if point.has("begun") else point.add(write))
            branch.is_new_call = not point.follows_message  # Even a loser must handle its message.
    branch.resume_at(branch.moment)
    if point.kind in CALLS:
        branch.note_step()
        branch.become(State.CALLING)


async def _leave(branch: ForkBranch, point: Checkpoint) -> None:
    if branch in branch.board.inserted:
        await branch.block(State.READY)
        return
    if point.prefix not in branch.board.replay.turns:
        if point.kind in CALLS:
            branch.resume_at(branch.now())
        elif point.kind not in FORKS:
            branch.workflow.check_new(point)
            await ask_to_leave(branch, point)
            branch.workflow.has_advanced = True
        await point.check_claim()
        outcome = point.write("value" if point.kind in CALLS and point.has("value") else "turn")
        await branch.save_turn(point.prefix, outcome, branch.moment)
    await branch.take_turn(point.prefix)


async def _await_stop(branch: ForkBranch, point: Checkpoint) -> None:
    """Give a race's loser a turn in which to unwind, as its `finally` can change shared data."""
    board, lost, token = branch.board, branch.lost_races(), f"stop {branch.name}"
    if branch.workflow.ending or not lost:
        return
    if token not in board.replay.turns:
        rivals = len(branch.fork.functions) - 1
        is_last = len(branch.path) == 1 and rivals == 1  # Nothing else can run meanwhile.
        # A worker of 1.0 has saved no such turn, and a new one would come too late.
        is_old = any(race.saved and "stops" not in race.saved for race in lost)
        if is_last or is_old or any(race.has_returned() for race in lost):
            return
        branch.become(State.STORING)
        await point.check_claim()
        decision = branch.workflow.saved[lost[0].point.key("value")]
        await point.decide(board.turns.reserve(point, token, decision.version, branch.moment))
    await branch.take_turn(token)
