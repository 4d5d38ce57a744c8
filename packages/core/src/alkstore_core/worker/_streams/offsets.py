"""How far a consumer has come, and how much of that its stream knows."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Final

from alkstore_core.errors import AlkstoreError, DatabaseError
from alkstore_core.worker._timers import Alarm

if TYPE_CHECKING:
    from alkstore_core._runtime.checkpoint import Checkpoint
    from alkstore_core.store import Store
    from alkstore_core.streams import StreamHandle
    from alkstore_core.values import StreamEvent
    from alkstore_core.worker._logs import Events

_log = logging.getLogger(__name__)

SAVE_EVERY: Final = 100
SAVE_AFTER_S: Final = 1.0


class Offsets:
    """Remembers what was handled, and saves it each hundred events or a second after."""

    def __init__(
        self, store: Store, stream: StreamHandle, name: str, label: str, event: Events
    ) -> None:
        self._store = store
        self._stream = stream
        self._name = name
        self._label = label
        self._event = event
        self._pending: tuple[Checkpoint, StreamEvent] | None = None
        self._unsaved = 0
        self._dirty = Alarm(store)

    def reset(self) -> None:
        """Forget what is unsaved: a later offset was committed, or the consumer starts again."""
        self._pending = None
        self._unsaved = 0

    def skipped(self, checkpoint: Checkpoint, event: StreamEvent) -> None:
        """An event is left behind."""
        self._pending = checkpoint, event
        self._dirty.ring()

    async def handled(self, checkpoint: Checkpoint, event: StreamEvent) -> None:
        """An event was handled; saves if that is due."""
        self._pending = checkpoint, event
        self._unsaved += 1
        if self._unsaved == 1:
            self._dirty.ring()
        elif self._unsaved >= SAVE_EVERY:
            await self.save()

    async def save_in_time(self) -> None:
        """Save a second after there was something to save, for ever."""
        while True:
            await self._dirty.wait()
            await self._store.sleep_until(self._store.mark() + SAVE_AFTER_S)
            await self.save()

    async def save(self) -> None:
        """Save how far we came; what fails is told, and done with the next events."""
        pending, self._unsaved = self._pending, 0
        if pending is None:
            return
        checkpoint, event = pending
        handled = event.offset
        try:
            await checkpoint.save(event)
        except AlkstoreError as error:
            told = self._event("offset.refused", offset=handled)
            _log.warning("%s: cannot save offset %d: %s", self._label, handled, error, extra=told)
            self._dirty.ring()
        else:
            if self._pending is pending:
                self._pending = None

    async def can_be_saved(self) -> bool:
        """Whether the database takes a write; this one changes nothing."""
        try:
            await self._stream.save_offset(self._name, 0)
        except DatabaseError:
            return False
        return True
