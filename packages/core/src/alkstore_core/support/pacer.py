"""Pause bulk writes, so that the application gets the write lock of a shared database file.

Time is divided into periods, and a long series of batches writes only in the first part of each.
The periods follow the host's clock. If each process chose its own pauses, the others would fill
them.
"""

from __future__ import annotations

from asyncio import sleep
from time import monotonic
from typing import TYPE_CHECKING, Final, TypeVar

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Iterable

T = TypeVar("T")

PERIOD_S: Final = 0.6
RUN_S: Final = 0.25
"""The part of each period in which batches may start. Shorter work never pauses.

The rest is much longer than `PAUSE_S`, because another process's last batch may run into it.
"""

PAUSE_S: Final = 0.11
"""The shortest pause. SQLite's busy handler, which applications use, retries every 0.1 s."""


class Pacer:
    """Paces one series of batches. Write each in `async with`, entered outside any transaction."""

    def __init__(self, *, is_needed: bool = True) -> None:
        self._is_needed = is_needed
        self._busy = 0.0
        """The seconds recently spent in batches, minus those between them."""
        self._since = self._run_ends = 0.0

    def is_pausing(self) -> bool:
        """Return whether a batch that has waited for the lock should release it without writing."""
        now = monotonic()
        return self._busy + now - self._since > RUN_S and now % PERIOD_S >= RUN_S

    async def each(self, items: Iterable[T]) -> AsyncIterator[T]:
        """Yield the items, and treat each pass of the caller's loop as a batch."""
        for item in items:
            async with self:
                yield item

    async def __aenter__(self) -> None:
        now = monotonic()
        self._busy, self._since = max(self._busy - (now - self._since), 0), now
        if self._is_needed and self._busy > RUN_S and now >= self._run_ends:
            period, offset = divmod(now + PAUSE_S, PERIOD_S)
            start = (period + (offset >= RUN_S)) * PERIOD_S
            await sleep(max(start - now, PAUSE_S))
            self._since, self._run_ends = monotonic(), start + RUN_S

    async def __aexit__(self, *_: object) -> None:
        now = monotonic()
        self._busy, self._since = min(self._busy + now - self._since, 2 * PERIOD_S), now
