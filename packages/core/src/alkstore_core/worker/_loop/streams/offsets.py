"""Track a consumer's progress and save it in batches."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Final

from alkstore_core._process.timers import Alarm
from alkstore_core.errors import AlkstoreError, DatabaseError
from alkstore_core.support.outages import OutageLog, outages_of

if TYPE_CHECKING:
    from alkstore_core._runtime.checkpoint import Checkpoint
    from alkstore_core.store import Store
    from alkstore_core.streams import StreamHandle
    from alkstore_core.support.logs import Events
    from alkstore_core.values import StreamEvent

_log = logging.getLogger("alkstore_core.worker._streams.offsets")

SAVE_EVERY: Final = 100
SAVE_AFTER_S: Final = 1.0


class Offsets:
    """Saves the offset of the last handled event, after 100 events or one second."""

    def __init__(
        self, store: Store, stream: StreamHandle, name: str, label: str, event: Events
    ) -> None:
        self._store = store
        self._stream = stream
        self._name = name
        text = "%s: cannot save offset %d: %s"
        self._outage = OutageLog(outages_of(store), _log, event("offset.refused"), text, label)
        self._pending: tuple[Checkpoint, StreamEvent] | None = None
        self._unsaved = 0
        self._dirty = Alarm(store)
        self._is_registered = False

    async def register(self) -> None:
        """Save the offset 0 for a new consumer, so that code which trims the stream can see it."""
        if self._is_registered:
            return
        # Read first, because the write would wait for the transaction of the active consumer.
        if all(each.consumer != self._name for each in await self._stream.consumers()):
            await self._stream.save_offset(self._name, 0)
        self._is_registered = True

    def reset(self) -> None:
        """Forget the unsaved offset. Call this when a later one was committed, or on a restart."""
        self._outage.stopped()
        self._pending = None
        self._unsaved = 0

    def skipped(self, checkpoint: Checkpoint, event: StreamEvent) -> None:
        """Record that an event was skipped, so that its offset is saved."""
        self._pending = checkpoint, event
        self._dirty.ring()

    async def handled(self, checkpoint: Checkpoint, event: StreamEvent) -> None:
        """Record that an event was handled. Save its offset if `SAVE_EVERY` events are unsaved."""
        self._pending = checkpoint, event
        self._unsaved += 1
        if self._unsaved == 1:
            self._dirty.ring()
        elif self._unsaved >= SAVE_EVERY:
            await self.save()

    async def save_in_time(self) -> None:
        """Save the offset a second after it changes. Runs until cancelled."""
        while True:
            await self._dirty.wait()
            await self._store.sleep_until(self._store.mark() + SAVE_AFTER_S)
            await self.save()

    async def save(self) -> None:
        """Save the offset now. A failure is logged and retried later."""
        pending, self._unsaved = self._pending, 0
        if pending is None:
            return
        checkpoint, event = pending
        handled = event.offset
        try:
            await checkpoint.save(event)
        except AlkstoreError as error:
            self._outage(error, handled, offset=handled)
            self._dirty.ring()
        else:
            self._outage.recovered()
            if self._pending is pending:
                self._pending = None

    async def can_be_saved(self) -> bool:
        """Return whether the database accepts writes, using a write that changes nothing."""
        try:
            await self._stream.save_offset(self._name, 0)
        except DatabaseError:
            return False
        return True
