"""The engine interface for streams and their consumers' offsets."""

# ruff: noqa: ARG002 - the defaults ignore some arguments.
from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, NamedTuple

from alkstore_core.errors import NotSupported

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.spi._signals import Topic
    from alkstore_core.values import (
        ConsumerPosition,
        StreamBounds,
        StreamEvent,
    )


class Progress(NamedTuple):
    """A subscriber's last saved offset and last read event.

    If the database no longer has them, it has lost commits, as in a failover.
    """

    stream: str
    consumer: str
    saved: int
    event: StreamEvent | None


class Entry(NamedTuple):
    """An event to append. `headers` is JSON text."""

    payload: bytes
    key: str | None = None
    headers: str | None = None


class EventCount(NamedTuple):
    """How many events a range of offsets has."""

    events: int
    first_at: int | None
    """The `created_at` of the event with the lowest offset, or `None` if there is no event."""


class StreamSession(ABC):
    """The `Session` methods for streams."""

    @abstractmethod
    async def append(
        self, stream: str, entries: Sequence[Entry], *, wake: Sequence[Topic] = ()
    ) -> list[int]:
        """Append events and return their offsets in input order.

        The offsets ascend and are never reused.
        """

    @abstractmethod
    async def read(self, stream: str, after: int, limit: int) -> list[StreamEvent]:
        """Return up to `limit` events above the offset `after`, in order.

        Never return an offset while a lower one in this stream can still commit.
        """

    @abstractmethod
    async def read_from(self, stream: str, consumer: str, limit: int) -> list[StreamEvent]:
        """Read events after the consumer's saved offset. Lock that offset as `get_offset` does."""

    @abstractmethod
    async def save_offset(self, stream: str, consumer: str, offset: int) -> None:
        """Advance a consumer to `offset`; a lower offset than the saved one changes nothing."""

    @abstractmethod
    async def get_offset(self, stream: str, consumer: str) -> int:
        """Return the consumer's saved offset, or 0.

        In a transaction, make other transactions that read it wait for this one.
        """

    @abstractmethod
    async def trim(self, stream: str, horizon: int, limit: int) -> int:
        """Delete up to `limit` events with an offset <= `horizon`, lowest first."""

    @abstractmethod
    async def list_consumers(self, stream: str) -> list[ConsumerPosition]:
        """Return every consumer that has saved an offset, ordered by name."""

    @abstractmethod
    async def bounds(self, stream: str) -> StreamBounds:
        """Return the first offset, last offset and event count; zeros for an empty stream."""

    async def read_page(
        self,
        stream: str,
        after: int,
        limit: int,
        max_bytes: int,
    ) -> list[StreamEvent]:
        """Like `read`, but may stop after the event that brings the payloads to `max_bytes`."""
        return await self.read(stream, after, limit)

    async def lock_offset(self, stream: str, consumer: str) -> int:
        """Return a consumer's offset and keep others from saving it until the transaction ends."""
        await self.save_offset(stream, consumer, 0)
        return await self.get_offset(stream, consumer)

    async def has_lost(self, progress: Progress) -> bool:
        """Return whether a failover or restore has lost the offset or event in `progress`.

        A trimmed event is not lost. Override this and `save_progress` if the database can lose
        commits while a store stays open.
        """
        return False

    async def save_progress(self, progress: Progress, offset: int) -> bool:
        """Save `offset` and return true.

        If the database has lost the saved offset or last read event in `progress`, as after a
        failover, save nothing and return false. The check and the write must be atomic.
        """
        await self.save_offset(progress.stream, progress.consumer, offset)
        return True

    async def count_events(self, stream: str, after: int, until: int, limit: int) -> EventCount:
        """Count up to `limit` (> 0) events with an offset above `after` and up to `until`.

        Unlike `read`, this covers every committed event.
        """
        raise self._cannot_control("count_events")

    async def first_offset_since(self, stream: str, since: int) -> int | None:
        """Return the lowest offset among the events with a `created_at` of `since` or later.

        A later offset can have an earlier time, as after the clock was set back.
        """
        raise self._cannot_control("first_offset_since")

    async def last_issued_offset(self) -> int:
        """Return an offset that no event has exceeded, in any stream, and that new events will."""
        raise self._cannot_control("last_issued_offset")

    async def set_offset(self, stream: str, consumer: str, offset: int) -> None:
        """Create or replace a consumer's offset (>= 0), even with a lower one."""
        raise self._cannot_control("set_offset")

    async def delete_consumer(self, stream: str, consumer: str) -> bool:
        """Delete a consumer's saved offset. Return whether it had one."""
        raise self._cannot_control("delete_consumer")

    async def bounds_many(self, streams: Sequence[str]) -> dict[str, StreamBounds]:
        """Return the `bounds` of each stream, even if it is empty."""
        return {stream: await self.bounds(stream) for stream in streams}

    async def list_consumers_many(self, streams: Sequence[str]) -> list[ConsumerPosition]:
        """Return the consumers of these streams. Those of each stream are ordered by name."""
        return [each for stream in streams for each in await self.list_consumers(stream)]

    async def count_events_many(
        self, ranges: Sequence[tuple[str, int, int]], limit: int
    ) -> list[EventCount]:
        """Do as `count_events` does for each `(stream, after, until)`, with a `limit` for each."""
        return [await self.count_events(*each, limit) for each in ranges]

    def _cannot_control(self, method: str) -> NotSupported:
        return NotSupported(
            f"this feature needs Session.{method}(), which {type(self).__name__} does not "
            "implement; upgrade the engine"
        )
