"""Share an App's concurrency among its tasks."""

from __future__ import annotations

import math
from typing import Protocol

from alkstore_core.worker._jobs.slots import HELD_BYTES


class Member(Protocol):
    """The worker of one task."""

    def used(self) -> int:
        """Return the slots that it occupies or is claiming jobs for."""

    def held_bytes(self) -> int:
        """Return the size of its running jobs' payloads."""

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
        if not self._waiting:
            return 0
        free, held = self.size, 0
        for each in tuple(self._busy):
            if used := each.used():
                free -= used
                held += each.held_bytes()
            else:
                self._busy.remove(each)
        if free <= 0 or held >= HELD_BYTES:
            return 0
        for first in self._waiting:
            if first not in self._busy:
                break
        else:
            first = min(self._waiting, key=lambda each: each.used())
        if first is not member:
            first.wake()
            return 0
        return min(wanted, math.ceil(free / len(self._waiting)))

    def take(self, member: Member) -> None:
        """Start counting a member's slots, and serve the next one in line."""
        self._busy.add(member)
        self.allowance(member, 0)
