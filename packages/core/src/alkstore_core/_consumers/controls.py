"""Detect that an operator has paused, resumed or moved a consumer, or skipped an event."""

from __future__ import annotations

import contextlib
import logging
from typing import TYPE_CHECKING, Final

from alkstore_core._state.consumers import pause_in, was_passed
from alkstore_core._store.process.timers import Alarm
from alkstore_core._store.records import OptionalRecords
from alkstore_core.errors import DatabaseError
from alkstore_core.spi.without_records import optional
from alkstore_core.support.outages import OutageLog, outages_of
from alkstore_core.support.own_saves import OwnSaves

if TYPE_CHECKING:
    from alkstore_core._state.consumers import ConsumerKeys, Pause
    from alkstore_core._store.runtime.checkpoint import Checkpoint
    from alkstore_core._store.store import Store
    from alkstore_core.spi import Session, StoredRecord
    from alkstore_core.support.logs import Events
    from alkstore_core.values import StreamEvent

_log = logging.getLogger("alkstore_core.worker.streams")

POLL_S: Final = 10
"""Seconds between checks for an operator's action, in case its notification was lost."""

BLOCKED_POLL_S: Final = 2
"""Replaces `POLL_S` while an event blocks the consumer, as `save_offset` sends no notification."""


class Controls:
    """Watches a consumer's control record, and its saved offset while an event blocks it."""

    def __init__(self, store: Store, keys: ConsumerKeys, label: str, event: Events) -> None:
        self._store = store
        self._records = OptionalRecords(store)
        self._keys = keys
        self._version: str | None = None
        self._blocked_at: int | None = None
        self._alarm = Alarm(store)
        text, extra = "%s: cannot check for a pause or a skip: %s", event("consumer.refused")
        self.outage = OutageLog(outages_of(store), _log, extra, text, label, optional=True)
        self.pause: Pause | None = None
        self.checkpoint: Checkpoint | None = None
        """The subscription's checkpoint at the latest event, used to detect a failover."""
        self._may_read = True
        self.own_saves = OwnSaves(keys.stream, keys.name)
        self.unfinished: StreamEvent | None = None
        """An event that still needs a retry, although its handler called `save_offset` for it.

        It is remembered across a pause, because a new subscription would start after it.
        """

    async def note_failure(self, event: StreamEvent) -> None:
        """Keep a failed event for its retry, if the handler has called `save_offset`."""
        own = self.own_saves
        if own.offset >= event.offset:
            # The handler's save may have failed, so read which offset is really stored.
            with contextlib.suppress(DatabaseError):
                saved = await self._records.reader().get_offset(own.stream, own.consumer)
                own.offset = min(own.offset, saved)
                # Check the role's rights now. `is_freed` cannot, because it may be called inside a
                # transaction that holds the only connection.
                self._may_read = await self._records.runtime.role_may("SELECT", "records")
        self.unfinished = event if own.offset >= event.offset else None

    async def event_to_resume(self, saved: int) -> StreamEvent | None:
        """Return the `unfinished` event if it must be retried before the events after `saved`."""
        event, session = self.unfinished, self._records.reader()
        if (
            event is None
            or saved < event.offset
            or await self.is_freed(session, event.offset, saved)
        ):
            self.forget_own_saves()
        return self.unfinished

    def forget_own_saves(self) -> None:
        """Let the saved offset alone decide where the consumer continues."""
        self.own_saves.offset = self.own_saves.in_tx = 0
        self.unfinished = None

    async def is_freed(self, session: Session, offset: int, saved: int) -> bool:
        """Return whether other code, such as a skip, has moved the consumer past `offset`.

        `saved` is the stored offset. The handler's own `save_offset` does not count.
        """
        if saved < offset:
            return False
        if saved > self.own_saves.offset:
            return True
        return self._may_read and await was_passed(session, self._keys, offset)

    def start_from(self, control: StoredRecord | None) -> None:
        """Apply a control record's pause, and remember its version for `has_acted`."""
        self._version = None if control is None else control.version
        self.pause, self._blocked_at = pause_in(control), None

    def block_at(self, offset: int | None) -> None:
        """Set the event that blocks the consumer, or `None` once it has passed that event."""
        was_free, self._blocked_at = self._blocked_at is None, offset
        if was_free and offset is not None:
            self.check_now()

    def check_now(self) -> None:
        """Make `until_changed` check at once."""
        self._alarm.ring()

    async def until_changed(self) -> None:
        """Return when `must_restart` is true."""
        while True:
            interval = POLL_S if self._blocked_at is None else BLOCKED_POLL_S
            await self._alarm.wait(self._store.mark() + interval)
            if await self.must_restart():
                return

    async def must_restart(self) -> bool:
        """Return whether the blocking event was skipped or an operator has acted.

        Return false if the database cannot be read.
        """
        session, blocked_at = self._records.reader(), self._blocked_at
        try:
            if blocked_at is not None and await self._has_moved(session, blocked_at):
                return True
            has_acted = await self.has_acted(session)
        except DatabaseError as error:
            self.outage(error)
            return False
        self.outage.recovered()
        return has_acted

    async def _has_moved(self, session: Session, blocked_at: int) -> bool:
        """Return whether the saved offset has passed the event, or has gone back in a failover."""
        saved = await session.get_offset(self._keys.stream, self._keys.name)
        if await self.is_freed(session, blocked_at, saved):
            return True
        return self.checkpoint is not None and not await self.checkpoint.verify(None)

    async def has_acted(self, session: Session) -> bool:
        """Return whether an operator has acted since `start_from`."""
        found = await optional(session).get_records((self._keys.control,))
        return any(control.version != self._version for control in found)
