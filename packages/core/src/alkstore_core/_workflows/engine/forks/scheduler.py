"""Start branches, give them their turns, end their waits, and suspend the job when all wait."""

from __future__ import annotations

import asyncio
import math
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._attempts.deliberate import imposed_failure
from alkstore_core._attempts.exceptions import Parked, Suspended
from alkstore_core._store.job_records import layout
from alkstore_core._workflows.engine.current import inside
from alkstore_core._workflows.engine.forks import races
from alkstore_core._workflows.engine.forks.branches import CANCELLED, ForkBranch, State
from alkstore_core._workflows.engine.forks.lingering import POLL_S, Lingering
from alkstore_core._workflows.engine.forks.outcomes import save_outcome
from alkstore_core.support.policy.error_text import storable_error
from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._workflows.engine.forks.branches import Fork

_BLOCKED: Final = State.WAITING, State.BEGINNING, State.LEAVING, State.REFUSED
_ACTIVE: Final = State.RUNNING, State.STORING, State.CALLING


class Scheduler:
    """Runs an outermost fork and the forks nested in it, in the caller's asyncio task."""

    def __init__(self, fork: Fork) -> None:
        self._point, self._board, self._workflow = fork.point, fork.board, fork.point.workflow
        self._lingering = Lingering(self._workflow)

    async def run(self) -> None:
        """Return when no branch is left."""
        board, loop = self._board, asyncio.get_running_loop()
        try:
            while board.forks:
                board.changed.clear()
                try:
                    seconds = math.inf if self._take_turn() else await self._unblock()
                except Suspended:
                    continue
                if seconds == math.inf:
                    await board.changed.wait()
                else:
                    timer = loop.call_later(seconds, board.changed.set)
                    await board.changed.wait()
                    timer.cancel()
        except (Exception, asyncio.CancelledError) as error:
            await self._abort(error)
            raise
        finally:
            board.waits.close()
            self._lingering.close()

    async def _abort(self, error: BaseException) -> None:
        """Cancel the branches, so that no step outlives the job's claim."""
        workflow = self._workflow
        # After a cancellation, this ending applies only if the function catches `CancelledError`.
        ending = (
            Parked(0)
            if workflow.is_interrupted()
            else imposed_failure(f"{self._point} {CANCELLED}")
        )
        workflow.end(error if isinstance(error, Exception) else ending)
        runners = [each.runner for each in self._board.branches(*State)]
        self._board.is_aborted = True
        for runner in runners:
            runner.cancel()
        await asyncio.gather(*runners, return_exceptions=True)

    def _take_turn(self) -> bool:
        """Give out the next turn. Return whether a branch is running or any state has changed."""
        board = self._board
        if board.states[State.RUNNING]:
            return True
        self._stop_branches()
        if first := next(iter(board.inserted), None):
            if first.state is State.READY:
                first.wake(State.RUNNING)
            return board.changed.is_set()
        while board.to_advance and not board.changed.is_set():
            del board.to_advance[fork := next(iter(board.to_advance))]
            self._advance(fork)
        if not board.changed.is_set() and self._workflow.ending is None:
            if branch := board.turns.take():
                branch.wake(State.RUNNING)
            elif board.turns.is_replaying() and not board.has(State.STORING):
                self._pass_missing_turn()
        return board.changed.is_set()

    def _pass_missing_turn(self) -> None:
        """Continue the replay when no branch has reached the next saved turn."""
        for fork in self._board.forks:
            # The turn may belong to a branch that has not started, because a redriven branch
            # occupies the slot that its failure had freed. Then start a branch beyond the limit.
            if self._board.turns.next_name().startswith(
                tuple(
                    f"{fork.point.name}/{key}/" for key, _ in fork.functions[len(fork.branches) :]
                )
            ):
                _start_branch(fork)
                return
        self._board.turns.skip()
        self._board.changed.set()

    def _advance(self, fork: Fork) -> None:
        """Start the branches for which there is room, or end the fork."""
        board, goes_on = self._board, self._workflow.ending is None
        while goes_on and len(fork.branches) < min(
            len(fork.functions), len(fork.finished) + fork.limit
        ):
            _start_branch(fork)
        has_lost = fork.owner is not None and fork.owner.lost_races()
        needs_winner = goes_on and fork.is_undecided() and fork.finished and not has_lost
        if fork in board.forks and not (fork.alive or needs_winner):
            del board.forks[fork]
            board.races.pop(fork, None)
            board.changed.set()
            if fork.owner is not None:
                fork.owner.wake()

    def _stop_branches(self) -> None:
        """Stop the losers of races, or all branches if the run has ended. Steps finish first."""
        board = self._board
        if self._workflow.ending is not None:
            board.to_advance |= board.races
            stopped = board.branches(*_BLOCKED, State.READY)
        elif won := {race for race in board.races if race.has_winner_ended()}:
            # Stop only blocked losers, so that a loser stops at the same checkpoint in every run.
            blocked = board.branches(*_BLOCKED)
            losers = (each for each in blocked if won.intersection(each.lost_races()))
            stopped = [each for each in losers if each.must_stop()]
        else:
            return
        for branch in stopped:
            branch.is_stopped = True
            branch.wake(State.RUNNING)

    async def _unblock(self) -> float:
        """End waits and grant permissions. Return the real seconds until the next call is due."""
        board, workflow, seconds = self._board, self._workflow, math.inf
        if workflow.ending is not None:
            return seconds
        if not board.turns.is_replaying():
            workflow.conversation.catch_up()
        if board.waits.is_due():
            await self._end_waits()
        if not board.turns.is_replaying() and races.requests(board):
            seconds = await self._answer_requests()
        board.extend_timeout()
        lingers = self._is_idle() and self._lingering.goes_on(self._waiting())
        if lingers or board.has(State.CALLING):
            board.waits.arm()
            if workflow.deferred:
                await self._point.flush()
            await workflow.conversation.flush(self._point)
        if lingers:
            return min(seconds, POLL_S)
        if self._is_idle():
            self._suspend()
        return seconds

    def _is_idle(self) -> bool:
        return not (self._board.changed.is_set() or self._board.has(*_ACTIVE))

    async def _end_waits(self) -> None:
        for point in await self._board.waits.ended([each.point for each in self._waiting()]):
            point.fork_branch.wake()

    async def _answer_requests(self) -> float:
        board = self._board
        delays = races.delays(board)
        asked = [each for each, delay in delays.items() if delay <= 0]
        if board.has(State.WAITING) and any(each.races() for each in asked):
            # A rival's signal may have come, although its notification has not.
            await self._end_waits()
            delays = races.delays(board)
        permitted = [each for each in asked if delays[each] <= 0]
        winners = {each.fork: each for each in permitted if each.state is State.DONE}
        saves = [save_outcome(race, [each], each.key) for race, each in winners.items()]
        if winners:
            for error in filter(None, await asyncio.gather(*saves, return_exceptions=True)):
                raise error
            board.to_advance |= board.races
            board.changed.set()
        for branch in () if winners else permitted:
            branch.wake()
        return min((delay for delay in delays.values() if delay > 0), default=math.inf)

    def _suspend(self) -> None:
        waiting = self._waiting()
        refused = [each for each in self._board.states[State.REFUSED] if not each.lost_races()]
        if refused and not any(f.point.kind == "map" for each in waiting for f in each.path):
            refused[0].fork.point.fail(
                f"the job's saved values exceed {layout.MAX_JOB_BYTES} bytes, so the items from "
                f"index {refused[0].key} on were not started; save ids instead"
            )
        if not waiting:
            raise AssertionError(f"{self._point} has no branch that runs or waits")
        for branch in waiting:
            branch.point.suspend()
        self._workflow.waits.failures = self._failures()
        self._workflow.waits.turn = self._board.turns.taken
        self._board.changed.set()

    def _waiting(self) -> list[ForkBranch]:
        return [each for each in self._board.states[State.WAITING] if not each.must_stop()]

    def _failures(self) -> dict[str, str]:
        """Return the error of each branch whose fork still waits for other branches."""
        finished = (each for fork in self._board.forks for each in fork.finished)
        return {each.name: storable_error(each.error) for each in finished if each.error}


def _start_branch(fork: Fork) -> None:
    """Start a fork's next branch."""
    key, function = fork.functions[len(fork.branches)]
    fork.branches[key] = branch = ForkBranch(fork, key)
    fork.alive += 1
    work = _run(branch, function, is_refused=_lacks_room(branch))
    branch.runner = start_task(work, context=fork.context.copy())


def _lacks_room(branch: ForkBranch) -> bool:
    """Return whether a branch is a new `map` item in a job that has exceeded its size limit."""
    if branch.workflow.passed_size <= layout.MAX_JOB_BYTES:
        return False
    # The items of an inner `map` are part of an item that has started.
    maps = [fork for fork in branch.path if fork.point.kind == "map"]
    replay = branch.board.replay
    has_started = branch.name in replay.branches or branch.name in replay.whole
    return maps == [branch.fork] and not has_started


async def _run(branch: ForkBranch, function: Callable[[], Any], *, is_refused: bool) -> None:
    """Run a branch's function until it has an outcome or is stopped. Never raise."""
    workflow, fork = branch.workflow, branch.fork
    # An eager task runs before `create_task` has returned it.
    branch.runner = asyncio.current_task() or branch.runner
    inside.set(branch)
    try:
        if is_refused:
            await branch.block(State.REFUSED)
        await workflow.run_branch(branch, function)
    except BaseException as error:  # noqa: BLE001 - it ends the attempt.
        if not (branch.is_stopped or workflow.ending):
            is_error = isinstance(error, Exception)
            problem: Any = (
                error if is_error else imposed_failure(f"branch {branch.name!r} raised {error!r}")
            )
            workflow.end(problem)
        branch.is_stopped = True
    fork.alive -= 1
    if not branch.is_stopped:
        fork.finished.append(branch)
        fork.moment = max(fork.moment, branch.moment)
    branch.board.to_advance[fork] = None
    branch.become(State.DONE)
