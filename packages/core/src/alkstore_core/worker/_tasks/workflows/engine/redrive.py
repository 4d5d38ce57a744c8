"""Decide which failures of a dead workflow a redrive resumes: those that it did not act on.

The function acts on a failure when it goes on to another checkpoint. Each branch keeps its own
failures in the same way, and passes them to the checkpoint of its fork.
"""

from __future__ import annotations

from typing import Generic, TypeVar

from alkstore_core.worker._tasks.workflows.engine.checkpoint import Checkpoint

P = TypeVar("P", bound=Checkpoint)


class Failures(Generic[P]):
    """The failed and unfinished checkpoints that one run has not acted on, outside branches."""

    def __init__(self) -> None:
        self.raised: list[P] = []
        """Every checkpoint that has failed permanently, whether or not the function acted on it."""
        self._last: list[P] = []

    def entered(self, point: P) -> None:  # noqa: ARG002
        """Note that the function has entered a checkpoint."""
        self._last = []

    def left(self, point: P) -> None:
        """Note that the function has left a checkpoint."""
        if point.error is not None:
            self.raised.append(point)
        self._last = [point] if point.resets else []

    def to_reset(self, unhandled: list[P]) -> list[P]:  # noqa: ARG002
        """Return the checkpoints to run again. The function raised the errors of `unhandled`."""
        return self._last
