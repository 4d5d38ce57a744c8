"""Decide which failures of a dead workflow a redrive resumes: those that it did not act on.

The function acts on a failure when it goes on to another checkpoint. Each branch keeps its own
failures in the same way, and passes them to the checkpoint of its fork.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from alkstore_core._workflows.engine.checkpoint import Checkpoint


class Failures:
    """The failed and unfinished checkpoints that one run has not acted on, outside branches."""

    def __init__(self) -> None:
        self.raised: list[Checkpoint] = []
        """Every checkpoint that has failed permanently, whether or not the function acted on it."""
        self._open: dict[Checkpoint, bool] = {}
        """Those that their caller has not acted on, and whether another caller may have."""
        self._running: dict[Checkpoint, bool] = {}
        """The same flag for the steps in other asyncio tasks, which may fail later."""

    def entered(self, point: Checkpoint) -> None:
        """Note that the function has entered a checkpoint."""
        if self._open:
            self._open = {p: True for p in self._open if point.stranger not in {None, p.stranger}}
            self._running = dict.fromkeys(self._running, True)
        if point.stranger:
            self._running[point] = False

    def left(self, point: Checkpoint) -> None:
        """Note that the function has left a checkpoint."""
        is_followed = self._running.pop(point, False)
        if point.error is not None:
            self.raised.append(point)
        if point.resets:
            self._open[point] = is_followed

    def to_reset(self, unhandled: list[Checkpoint]) -> list[Checkpoint]:
        """Return the checkpoints to run again. The function raised the errors of `unhandled`."""
        return [p for p, is_followed in self._open.items() if p in unhandled or not is_followed]
