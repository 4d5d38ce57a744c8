"""Let a long `map` wait briefly in its worker, because each suspension replays its finished items.

Otherwise a `map` of quick children would take CPU time in proportion to the square of its length.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from alkstore_core._workflows.engine.messages import WRAPPED_S

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._workflows.engine.forks.branches import ForkBranch
    from alkstore_core._workflows.engine.run_state import RunState

MIN_TURNS: Final = 50
"""A job whose branches have had fewer turns is cheap to replay, and is suspended at once."""

LINGER_S: Final = 1.0
"""The most real seconds for which all branches wait before the job is suspended."""

MIN_TIMEOUT_S: Final = 5
"""A job with a shorter timeout is suspended at once, or it could time out while it waits."""

POLL_S: Final = 0.05
"""Seconds between checks whether the job must give up its slot."""


class Lingering:
    """Decides for one outermost fork whether to put off the job's suspension."""

    def __init__(self, workflow: RunState) -> None:
        self._workflow = workflow
        self._turn, self._since = -1, 0.0
        """The last turn after which all branches waited, and from when by `Store.mark`."""

    def goes_on(self, waiting: Sequence[ForkBranch]) -> bool:
        """Return whether to keep the job running, although no branch has anything to do."""
        workflow, run = self._workflow, self._workflow.run
        now = workflow.context.store.mark()
        if not (self._is_worthwhile(waiting) and self._is_harmless(now)):
            return False
        if self._turn != workflow.turn:
            self._turn, self._since = workflow.turn, now
            # Restart the task's timeout, as a suspension and a new run would have done.
            waiting[0].board.waits.count_as_ended()
            waiting[0].board.extend_timeout()
        return now < self._since + LINGER_S and workflow.host.keep_slot(run)

    def close(self) -> None:
        """Let another job linger in place of this one."""
        self._workflow.host.slot_keepers.discard(self._workflow.run)

    def _is_worthwhile(self, waiting: Sequence[ForkBranch]) -> bool:
        # A run that has only replayed, such as a deploy check, has no reason to expect an event.
        if self._workflow.turn < MIN_TURNS or not self._workflow.has_advanced:
            return False
        # A sleep lasts at least a second, so only children, signals and messages can come in time.
        expecting = (each for each in waiting if any(each.point.wait[1:]))
        return any(fork.point.kind == "map" for each in expecting for fork in each.path)

    def _is_harmless(self, now: float) -> bool:
        workflow, run = self._workflow, self._workflow.run
        if run.timeout and run.timeout < MIN_TIMEOUT_S:
            return False
        if workflow.is_wrapped and now - run.began_at > WRAPPED_S:
            return False
        # An open transaction may lock out the very children that the branches wait for.
        return not workflow.open_steps
