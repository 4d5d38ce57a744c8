"""Schedule strands that await something other than a checkpoint, which may never end."""

from __future__ import annotations

import math
import time
from typing import TYPE_CHECKING, Final, cast

from alkstore_core._attempts.exceptions import Parked
from alkstore_core.worker._tasks.workflows.engine.forks.scheduler import Scheduler
from alkstore_core.worker._tasks.workflows.engine.forks.strands import State
from alkstore_core.worker._tasks.workflows.lenient.forks.moves import undo_forks

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.lenient.forks.strands import LenientStrand
    from alkstore_core.worker._tasks.workflows.lenient.run_state import LenientState

STALL_S: Final = 30.0
"""Real seconds for which strands that await something else may hold up all the others."""
LOCK_STALL_S: Final = 1.0
"""The same on a manual clock if they are at locks, because it moves only between runs."""
LOCK_RETRY_S: Final = 300
"""Seconds until a job runs again if a strand was at a lock, which another job may have held."""


class LenientScheduler(Scheduler):
    """Runs the forks of an `App.task`."""

    _workflow: LenientState

    async def run(self) -> None:
        self._workflow.is_patient = True
        await super().run()
        if self._workflow.has_moved and self._workflow.ending is not None:
            await undo_forks(self._point)

    def _may_come(self) -> bool:
        return super()._may_come() or (
            self._workflow.is_patient and self._board.has(State.AWAITING)
        )

    def _stop_strands(self) -> None:
        super()._stop_strands()
        if (ending := self._workflow.ending) is not None:
            # In a race, a strand may await something that never comes, and count on losing.
            # A worker that is stopping gives it the rest of the grace period.
            racers = [] if isinstance(ending, Parked) else self._awaiting()
            stopped = list(filter(_is_replayable, self._awaiting()))
            stopped += [each for each in racers if each.races() or each.lost_races()]
        elif won := {race for race in self._board.races if race.has_winner_ended()}:
            idle = (each for each in self._awaiting() if not each.has_checkpoints())
            stopped = [each for each in idle if won.intersection(each.lost_races())]
        else:
            return
        for strand in stopped:
            _cancel(strand)

    def _when_idle(self) -> float:
        return self._check_stall() if self._board.has(State.AWAITING) else super()._when_idle()

    def _check_stall(self) -> float:
        """Handle strands that may be awaiting a sibling. Return the real seconds they have left."""
        board, workflow = self._board, self._workflow
        awaiting = [each for each in self._awaiting() if not each.is_stopped]
        at_locks = all(each.is_at_lock for each in awaiting)
        limit = LOCK_STALL_S if at_locks and not workflow.host.has_real_clock else STALL_S
        if (left := board.changed_at + limit - time.monotonic()) > 0:
            return left
        if workflow.is_patient:
            workflow.is_patient = False
        elif losers := [each for each in awaiting if each.lost_races()]:
            for strand in losers:
                _cancel(strand)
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

    def _awaiting(self) -> list[LenientStrand]:
        return cast("list[LenientStrand]", self._board.strands(State.AWAITING))


def _is_replayable(strand: LenientStrand) -> bool:
    return strand.has_checkpoints() or strand.is_at_lock


def _cancel(strand: LenientStrand) -> None:
    if not strand.is_stopped:  # Otherwise it is cleaning up.
        strand.is_stopped = True
        strand.runner.cancel()
