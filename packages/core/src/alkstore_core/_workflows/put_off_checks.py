"""Postpone the checks of a group while each job that ends releases the next one itself.

Such a check only repairs a failed release, and the end of the next job shows that the release has
worked. The watch records are stored, so another worker's sweep finds them if this worker dies.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core.spi import RecordWrite

QUIET_S: Final = 0.3
"""A group is checked when none of its jobs has ended here for this many real seconds."""

IDLE_S: Final = 0.03
"""A worker with nothing to claim checks all groups if no job of theirs has ended for this long."""


class PutOffChecks:
    """Holds the watch records of groups, and passes them to `check` when they are due."""

    def __init__(
        self, check: Callable[[list[RecordWrite]], None], has_backlog: Callable[[], bool]
    ) -> None:
        self._check = check
        self._has_backlog = has_backlog
        self._idle: asyncio.TimerHandle | None = None
        self._groups: dict[str, tuple[list[RecordWrite], asyncio.TimerHandle]] = {}

    def __contains__(self, group: str) -> bool:
        return group in self._groups

    def add(self, group: str, watch: RecordWrite) -> None:
        """Hold a watch record, and restart the group's timer."""
        loop = asyncio.get_running_loop()
        if self._idle is not None:
            self._idle.cancel()
        self._idle = loop.call_later(IDLE_S, self._flush_if_idle)
        timer = loop.call_later(QUIET_S, self._expire, group)
        self._groups[group] = [*self.take(group), watch], timer

    def take(self, group: str) -> list[RecordWrite]:
        """Remove and return a group's watches."""
        if group not in self._groups:
            return []
        watches, timer = self._groups.pop(group)
        timer.cancel()
        return watches

    def flush(self) -> None:
        """Have all groups checked now."""
        self._check([watch for group in list(self._groups) for watch in self.take(group)])

    def _flush_if_idle(self) -> None:
        if not self._has_backlog():
            self.flush()

    def _expire(self, group: str) -> None:
        self._check(self.take(group))
