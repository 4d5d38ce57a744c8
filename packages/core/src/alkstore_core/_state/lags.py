"""Count the events that the consumers of streams have not read."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core.errors import NotSupported

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from alkstore_core.spi import EventCount, Session
    from alkstore_core.values import ConsumerPosition, StreamBounds

COUNTED: Final = 100_000
"""The largest lag that is counted. A larger one is estimated."""


class Lag(NamedTuple):
    """The events after an offset."""

    events: int
    is_exact: bool
    """False if `events` is an upper bound."""
    oldest_at: int | None = None
    """When the first of them was published."""


class _Counter:
    """Counts one stream from its end, so that no event is counted for two consumers."""

    def __init__(self, stream: str, bounds: StreamBounds) -> None:
        self.stream, self._bounds = stream, bounds
        self._until, self._total = bounds.last, 0
        self._oldest_at: int | None = None

    def estimate(self, offset: int) -> Lag:
        """Return what the bounds alone say about the events after an offset."""
        bounds = self._bounds
        most = max(0, min(bounds.count, bounds.last - offset))
        # Streams share their offsets, so the difference of two offsets is usually too high.
        has_no_gaps = bounds.count == bounds.last - bounds.first + 1
        return Lag(most, not most or offset < bounds.first or has_no_gaps)

    def range_after(self, offset: int) -> tuple[str, int, int]:
        """Return the range from an offset to the events that have been counted."""
        return self.stream, offset, self._until

    def limit(self, offset: int) -> int:
        """Return how many events to count. One is enough to find the time of the oldest."""
        return 1 if self._total > COUNTED or self.estimate(offset).is_exact else COUNTED + 1

    def add(self, offset: int, counted: EventCount) -> Lag:
        """Add the count of `range_after(offset)`, and return the lag at that offset."""
        self._until, self._total = offset, self._total + counted.events
        if counted.events:
            self._oldest_at = counted.first_at
        if (estimate := self.estimate(offset)).is_exact or self._total > COUNTED:
            return estimate._replace(oldest_at=self._oldest_at)
        return Lag(self._total, is_exact=True, oldest_at=self._oldest_at)


async def read_lags(
    session: Session, positions: Iterable[ConsumerPosition], bounds: Mapping[str, StreamBounds]
) -> dict[tuple[str, int], Lag]:
    """Return the lag for each stream and saved offset.

    Each round counts for the highest remaining offset of every stream.
    """
    counters = {stream: _Counter(stream, each) for stream, each in bounds.items()}
    places = sorted({(each.stream, each.offset) for each in positions})
    lags = {(stream, offset): counters[stream].estimate(offset) for stream, offset in places}
    behind = defaultdict[_Counter, list[int]](list)
    for (stream, offset), lag in lags.items():
        if lag.events:
            behind[counters[stream]].append(offset)
    while turn := [(counter, offsets.pop()) for counter, offsets in behind.items() if offsets]:
        by_limit = defaultdict[int, list[tuple[_Counter, int]]](list)
        for counter, offset in turn:
            by_limit[counter.limit(offset)].append((counter, offset))
        for limit, some in by_limit.items():
            ranges = [counter.range_after(offset) for counter, offset in some]
            try:
                counts = await session.count_events_many(ranges, limit)
            except NotSupported:
                return lags
            for (counter, offset), counted in zip(some, counts, strict=True):
                lags[counter.stream, offset] = counter.add(offset, counted)
    return lags
