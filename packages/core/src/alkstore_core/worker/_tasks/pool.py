"""Share an App's concurrency among its tasks."""

from __future__ import annotations

import math
from typing import Protocol


class Member(Protocol):
    """The worker of one task."""

    def used(self) -> int:
        """Return the slots that it occupies or is claiming jobs for."""

    def wake(self) -> None:
        """Make it call `SlotPool.allowance` again."""


class SlotPool:
    """Gives free slots to the waiting task that has the fewest, then to the longest waiting."""

    def __init__(self, size: int) -> None:
        self.size = size
        self._waiting: dict[Member, None] = {}
        self._busy: set[Member] = set()

    def allowance(self, member: Member, wanted: int) -> int:
        """Return how many of the `wanted` slots a member may take now. Zero leaves the line."""
        if wanted:
            self._waiting[member] = None
        else:
            self._waiting.pop(member, None)
        self._busy = {each for each in self._busy if each.used()}
        free = self.size - sum(each.used() for each in self._busy)
        if free <= 0 or not self._waiting:
            return 0
        first = min(self._waiting, key=lambda each: each.used())
        if first is not member:
            first.wake()
            return 0
        return min(wanted, math.ceil(free / len(self._waiting)))

    def take(self, member: Member) -> None:
        """Start counting a member's slots, and serve the next one in line."""
        self._busy.add(member)
        self.allowance(member, 0)
