"""Schedule branches that await something other than a checkpoint, which may never end."""

from __future__ import annotations

import math
import time
from typing import TYPE_CHECKING, Final, cast

from alkstore_core._attempts.exceptions import Parked
from alkstore_core.worker._tasks.workflows.engine.forks.branches import State
from alkstore_core.worker._tasks.workflows.engine.forks.scheduler import Scheduler
from alkstore_core.worker._tasks.workflows.lenient.forks.moves import undo_forks

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.lenient.forks.branches import LenientForkBranch
    from alkstore_core.worker._tasks.workflows.lenient.run_state import LenientState

STALL_S: Final = 30.0
"""Real seconds for which branches that await something else may hold up all the others."""
LOCK_STALL_S: Final = 1.0
"""Replaces `STALL_S` for branches at locks on a manual clock, which moves only between runs."""
LOCK_RETRY_S: Final = 300
"""Seconds until a job runs again if a branch was at a lock, which another job may have held."""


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

    def _stop_branches(self) -> None:
        super()._stop_branches()
        if (ending := self._workflow.ending) is not None:
            # In a race, a branch may await something that never comes, and rely on being cancelled.
            # If the worker is stopping, the branch gets the rest of the grace period instead.
            racers = [] if isinstance(ending, Parked) else self._awaiting()
            stopped = list(filter(_is_replayable, self._awaiting()))
            stopped += [each for each in racers if each.races() or each.lost_races()]
        elif won := {race for race in self._board.races if race.has_winner_ended()}:
            idle = (each for each in self._awaiting() if not each.has_checkpoints())
            stopped = [each for each in idle if won.intersection(each.lost_races())]
        else:
            return
        for branch in stopped:
            _cancel(branch)

    def _when_idle(self) -> float:
        return self._check_stall() if self._board.has(State.AWAITING) else super()._when_idle()

    def _check_stall(self) -> float:
        """Handle branches that may be awaiting a sibling. Return their remaining real seconds."""
        board, workflow = self._board, self._workflow
        awaiting = [each for each in self._awaiting() if not each.is_stopped]
        at_locks = all(each.is_at_lock for each in awaiting)
        limit = LOCK_STALL_S if at_locks and not workflow.host.has_real_clock else STALL_S
        if (left := board.changed_at + limit - time.monotonic()) > 0:
            return left
        if workflow.is_patient:
            workflow.is_patient = False
        elif losers := [each for each in awaiting if each.lost_races()]:
            for branch in losers:
                _cancel(branch)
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

    def _awaiting(self) -> list[LenientForkBranch]:
        return cast("list[LenientForkBranch]", self._board.branches(State.AWAITING))


def _is_replayable(branch: LenientForkBranch) -> bool:
    return branch.has_checkpoints() or branch.is_at_lock


def _cancel(branch: LenientForkBranch) -> None:
    if not branch.is_stopped:  # Otherwise it is cleaning up.
        branch.is_stopped = True
        branch.runner.cancel()
