"""Start strands, give them their turns, end their waits, and suspend the job when all wait."""

from __future__ import annotations

import asyncio
import math
import time
from typing import TYPE_CHECKING, Final

from alkstore_core._attempts.exceptions import Fail, Parked, Suspended
from alkstore_core._policy.error_text import storable_error
from alkstore_core.support.spawning import start_task
from alkstore_core.worker._tasks.workflows.engine.forks import races
from alkstore_core.worker._tasks.workflows.engine.forks.outcomes import save_outcome
from alkstore_core.worker._tasks.workflows.engine.forks.strands import CANCELLED, State, Strand
from alkstore_core.worker._tasks.workflows.lenient.forks.functions import StrandFunction

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.engine.forks.strands import Fork

STALL_S: Final = 30.0
"""Real seconds for which strands that await something else may hold up all the others."""
LOCK_STALL_S: Final = 1.0
"""The same on a manual clock if they are at locks, because it moves only between runs."""
LOCK_RETRY_S: Final = 300
"""Seconds until a job runs again if a strand was at a lock, which another job may have held."""

_BLOCKED: Final = State.WAITING, State.BEGINNING, State.LEAVING
_ACTIVE: Final = State.RUNNING, State.STORING, State.CALLING


class Scheduler:
    """Runs an outermost fork and those inside it, in the asyncio task that has called it."""

    def __init__(self, fork: Fork) -> None:
        self._point, self._board, self._workflow = fork.point, fork.board, fork.point.workflow
        self._is_patient = True
        """Whether a replay still waits for strands that await something else."""

    async def run(self) -> None:
        """Return when no strand is left."""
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

    async def _abort(self, error: BaseException) -> None:
        """Cancel the strands, so that no step outlives the job's claim."""
        workflow = self._workflow
        # After a cancellation, this ending counts only if the function catches that.
        ending = Parked(0) if workflow.is_interrupted() else Fail(f"{self._point} {CANCELLED}")
        workflow.end(error if isinstance(error, Exception) else ending)
        runners = [each.runner for each in self._board.strands(*State)]
        self._board.is_aborted = True
        for runner in runners:
            runner.cancel()
        await asyncio.gather(*runners, return_exceptions=True)

    def _take_turn(self) -> bool:
        """Let the next strands run their own code, in the saved order. Return whether any does."""
        board = self._board
        if board.states[State.RUNNING]:
            return True
        self._stop_strands()
        if first := next(iter(board.inserted), None):
            if first.state is State.READY:
                first.wake(State.RUNNING)
            return board.changed.is_set()
        while board.to_advance and not board.changed.is_set():
            del board.to_advance[fork := next(iter(board.to_advance))]
            self._advance(fork)
        if not board.changed.is_set() and self._workflow.ending is None:
            may_come = board.has(State.STORING) or (self._is_patient and board.has(State.AWAITING))
            if strand := board.turns.take():
                strand.wake(State.RUNNING)
            elif board.turns.is_replaying() and not may_come:
                self._pass_missing_turn()
        return board.changed.is_set()

    def _pass_missing_turn(self) -> None:
        """Go on with a replay although no strand has come to the next saved turn."""
        for fork in self._board.forks:
            # A redriven strand holds the place that its failure had freed for the next one.
            if self._board.turns.next_name().startswith(
                tuple(f"{fork.point.name}/{key}/" for key, _ in fork.functions[len(fork.strands) :])
            ):
                _start(fork)
                return
        self._board.turns.skip()
        self._board.changed.set()

    def _advance(self, fork: Fork) -> None:
        """Start the strands for which there is room, or end the fork."""
        board, goes_on = self._board, self._workflow.ending is None
        while goes_on and len(fork.strands) < min(
            len(fork.functions), len(fork.finished) + fork.limit
        ):
            _start(fork)
        has_lost = fork.owner is not None and fork.owner.lost_races()
        needs_winner = goes_on and fork.is_undecided() and fork.finished and not has_lost
        if fork in board.forks and not (fork.alive or needs_winner):
            del board.forks[fork]
            board.races.pop(fork, None)
            board.changed.set()
            if fork.owner is not None:
                fork.owner.wake()

    def _stop_strands(self) -> None:
        """Stop the losers of races, or all strands if the run has ended. Steps finish first."""
        board = self._board
        if self._workflow.ending is not None:
            board.to_advance |= board.races
            stopped = board.strands(*_BLOCKED, State.READY)
            stopped += [each for each in board.states[State.AWAITING] if _is_replayable(each)]
        elif won := {race for race in board.races if race.has_winner_ended()}:
            # Between checkpoints, a loser runs on to the next one, in every run alike.
            idle = [each for each in board.states[State.AWAITING] if not each.has_checkpoints()]
            others = (*board.strands(*_BLOCKED), *idle)
            stopped = [each for each in others if won.intersection(each.lost_races())]
        else:
            return
        for strand in stopped:
            _stop(strand)

    async def _unblock(self) -> float:
        """End waits and answer requests. Return the real seconds after which to try again."""
        board, workflow, seconds = self._board, self._workflow, math.inf
        if workflow.ending is not None:
            return seconds
        if board.waits.is_due():
            await self._end_waits()
        if not board.turns.is_replaying() and races.requests(board):
            seconds = await self._answer_requests()
        busy = (board.states[state] for state in (State.CALLING, State.AWAITING))
        board.waits.extend_timeout(each.resumed_at for strands in busy for each in strands)
        if board.has(State.CALLING, State.AWAITING):
            board.waits.arm()
            if workflow.deferred:
                await self._point.flush()
        if board.changed.is_set() or board.has(*_ACTIVE):
            return seconds
        if board.has(State.AWAITING):
            return min(seconds, self._check_stall())
        self._suspend()
        return seconds

    async def _end_waits(self) -> None:
        for point in await self._board.waits.ended([each.point for each in self._waiting()]):
            point.strand.wake()

    async def _answer_requests(self) -> float:
        board = self._board
        delays = races.delays(board, is_patient=self._is_patient)
        asked = [each for each, delay in delays.items() if delay <= 0]
        if board.has(State.WAITING) and any(each.races() for each in asked):
            # A rival's signal may have come, although its notification has not.
            await self._end_waits()
            delays = races.delays(board, is_patient=self._is_patient)
        permitted = [each for each in asked if delays[each] <= 0]
        winners = {each.fork: each for each in permitted if each.state is State.DONE}
        saves = [save_outcome(race, [each], each.key) for race, each in winners.items()]
        if winners:
            for error in filter(None, await asyncio.gather(*saves, return_exceptions=True)):
                raise error
            board.to_advance |= board.races
            board.changed.set()
        for strand in () if winners else permitted:
            strand.wake()
        return min((delay for delay in delays.values() if delay > 0), default=math.inf)

    def _check_stall(self) -> float:
        """Handle strands that may be awaiting a sibling. Return the real seconds they have left."""
        board, workflow = self._board, self._workflow
        awaiting = [each for each in board.states[State.AWAITING] if not each.is_stopped]
        at_locks = all(each.is_at_lock for each in awaiting)
        limit = LOCK_STALL_S if at_locks and not workflow.host.has_real_clock else STALL_S
        if (left := board.changed_at + limit - time.monotonic()) > 0:
            return left
        if self._is_patient:
            self._is_patient = False
        elif losers := [each for each in awaiting if each.lost_races()]:
            for strand in losers:
                _stop(strand)
        elif not (awaiting and all(map(_is_replayable, awaiting))):
            return math.inf  # A branch without checkpoints is a step, and may take any time.
        elif at_locks and self._waiting():
            if workflow.host.has_real_clock:
                workflow.waits.end_by(self._point.store.mark() + LOCK_RETRY_S)
            self._suspend()
        elif (failures := self._failures()) or self._waiting():
            sibling = next((f"{k!r} has failed with {v}" for k, v in failures.items()), "waits")
            self._point.fail(
                f"branch {awaiting[0].name!r} has awaited something other than a checkpoint for "
                f"{limit:g} s, and its sibling {sibling}; put slow calls in steps, and do not let "
                "branches wait for each other"
            )
        else:
            return math.inf
        return 0

    def _suspend(self) -> None:
        if not (waiting := self._waiting()):
            raise AssertionError(f"{self._point} has no branch that runs or waits")
        for strand in waiting:
            strand.point.suspend()
        self._workflow.waits.failures = self._failures()
        self._board.changed.set()

    def _waiting(self) -> list[Strand]:
        return [each for each in self._board.states[State.WAITING] if not each.lost_races()]

    def _failures(self) -> dict[str, str]:
        """Return the error of each strand whose fork still waits for other strands."""
        finished = (each for fork in self._board.forks for each in fork.finished)
        return {each.name: storable_error(each.error) for each in finished if each.error}


def _is_replayable(strand: Strand) -> bool:
    return strand.has_checkpoints() or strand.is_at_lock


def _start(fork: Fork) -> None:
    key, function = fork.functions[len(fork.strands)]
    fork.strands[key] = strand = Strand(fork, key)
    fork.alive += 1
    work = StrandFunction(strand, function).run()
    strand.runner = start_task(work, context=fork.context.copy())


def _stop(strand: Strand) -> None:
    was_stopped, strand.is_stopped = strand.is_stopped, True
    if strand.state is not State.AWAITING:
        strand.wake(State.RUNNING)
    elif not was_stopped:  # Otherwise it is cleaning up.
        strand.runner.cancel()
