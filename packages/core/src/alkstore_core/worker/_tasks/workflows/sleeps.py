"""Keep a saved step from overtaking an `asyncio.sleep` that ended before it in an earlier run.

A sleep has no name, and a branch may sleep too often to save a turn for each. So a step saves how
many sleeps were left when its turn came, and a replay holds it back until no more are left.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.branches import Branches
    from alkstore_core.worker._tasks.workflows.checkpoint import Checkpoint

MARGIN_S: Final = 1.0


class Sleeps:
    """Orders the steps of one run against the sleeps of its asyncio branches."""

    def __init__(self, branches: Branches) -> None:
        self._branches = branches
        self._began = _time()
        self._held_since: float | None = None
        self._extension = 0.0
        """The seconds that have been added to the task's timeout."""
        self._held: set[str] = set()
        self._noted: set[str] = set()

    async def delay(self, point: Checkpoint) -> bool:
        """Return whether to put off a checkpoint's turn, because it must wait or had to write."""
        if point.kind not in {"step", "transaction"} or not point.has("value"):
            return False
        saved, left = point.get("turn"), len(self._branches.sleeps)
        if saved and point.name not in self._noted:
            return left > saved["sleeps"] and self._hold(point, saved)
        if self._branches.slept < point.entered or (saved and left >= saved["sleeps"]):
            return False
        self._noted.add(point.name)
        point.check_claim()
        seconds, cut_short = _time() - self._began, self._branches.cut_short > point.entered
        await point.put([point.write("turn", sleeps=left, seconds=seconds, cut_short=cut_short)])
        point.sequencer.unblock(point)
        return True

    def _hold(self, point: Checkpoint, saved: dict[str, Any]) -> bool:
        """Wait for sleeps, but no longer than the earlier run took: a new one may never end."""
        seconds: float = saved["seconds"] + MARGIN_S
        if point.name not in self._held:
            self._held.add(point.name)
            (due, end), *others = self._branches.sleeps.values()
            is_timed = any(each.live_timeouts() for each in list(self._branches.tasks.values()))
            if not (others or is_timed or saved.get("cut_short")) and due < _time() + seconds:
                end()  # There is no doubt which sleep had ended, so do not wait for it again.
            elif seconds > self._extension:
                point.workflow.run.ends_at += seconds - self._extension
                self._extension = seconds
        self._held_since = self._held_since or _time()
        return _time() < self._held_since + seconds


def _time() -> float:
    return asyncio.get_running_loop().time()
