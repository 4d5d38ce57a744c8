"""The methods of `SyncFleet` for streams, their consumers and locks."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from alkstore_core.sync._fleet_access import SyncFleetAccess

if TYPE_CHECKING:
    from datetime import datetime, timedelta

    from alkstore_core.fleet import ConsumerDetails, ConsumerMove, StreamTrim


class SyncFleetStreams(SyncFleetAccess):
    """The part of `SyncFleet` that controls streams and their consumers, and releases locks."""

    def consumers(self, stream: str | None = None) -> list[ConsumerDetails]:
        """List the consumers of one stream or of all, sorted by stream and name."""
        return self._store.call(self._fleet.consumers, stream)

    def pause_consumer(self, stream: str, consumer: str) -> bool:
        """Ask a consumer to stop after its current event. Return false if it was already paused."""
        return self._store.call(self._fleet.pause_consumer, stream, consumer)

    def resume_consumer(self, stream: str, consumer: str) -> bool:
        """End a pause, or make a stopped consumer try again. Return false if it was neither."""
        return self._store.call(self._fleet.resume_consumer, stream, consumer)

    def skip_event(self, stream: str, consumer: str, offset: int) -> bool:
        """Skip the event that blocks a consumer. Return false if it is already past that event."""
        return self._store.call(self._fleet.skip_event, stream, consumer, offset)

    def move_consumer(
        self,
        stream: str,
        consumer: str,
        to: Literal["start", "end"] | int | datetime,
        *,
        previous: int | None = None,
        timeout: float | timedelta | str = 15,
        dry_run: bool = False,
    ) -> ConsumerMove:
        """Change a paused consumer's saved offset, as `Fleet.move_consumer` does."""
        move = self._fleet.move_consumer
        return self._store.call(
            move, stream, consumer, to, previous=previous, timeout=timeout, dry_run=dry_run
        )

    def remove_consumer(self, stream: str, consumer: str) -> bool:
        """Forget a retired consumer. Return false if the stream has no such consumer."""
        return self._store.call(self._fleet.remove_consumer, stream, consumer)

    def trim_stream(
        self,
        stream: str,
        *,
        older_than: float | timedelta | str | datetime,
        keep_unread: bool = True,
        dry_run: bool = False,
    ) -> StreamTrim:
        """Permanently delete a stream's old events, as `Fleet.trim_stream` does."""
        trim = self._fleet.trim_stream
        return self._store.call(
            trim, stream, older_than=older_than, keep_unread=keep_unread, dry_run=dry_run
        )

    def release_lock(self, name: str, token: int) -> bool:
        """Release a lock whose holder is gone. Return false if it is not held with this token."""
        return self._store.call(self._fleet.release_lock, name, token)
