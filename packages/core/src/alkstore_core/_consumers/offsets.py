"""Track a consumer's progress and save it in batches."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from typing import TYPE_CHECKING, Final

from alkstore_core._store.fencing import read_epoch
from alkstore_core._store.process.timers import Alarm
from alkstore_core._store.records import Records
from alkstore_core.errors import AlkstoreError, DatabaseError
from alkstore_core.support.outages import OutageLog, outages_of
from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from alkstore_core._consumers.controls import Controls
    from alkstore_core._consumers.leases import Lease
    from alkstore_core._store.runtime.checkpoint import Checkpoint
    from alkstore_core._store.store import Store
    from alkstore_core._store.streams import StreamHandle
    from alkstore_core.spi import Session
    from alkstore_core.support.logs import Events
    from alkstore_core.values import StreamEvent

_log = logging.getLogger("alkstore_core.worker.streams")

SAVE_EVERY: Final = 100
SAVE_AFTER_S: Final = 1.0
LOCK_WAIT_S: Final = 2.0


class MovedError(Exception):
    """Rolls back a transaction, because an operator may have moved or removed the consumer."""


class Offsets:
    """Saves the offset of the last handled event, after 100 events or one second."""

    def __init__(
        self,
        store: Store,
        stream: StreamHandle,
        name: str,
        label: str,
        event: Events,
        lease: Lease,
        controls: Controls,
    ) -> None:
        self._store = store
        self._stream = stream
        self._name = name
        self._lease = lease
        self._controls = controls
        self._saving = asyncio.Lock()
        text = "%s: cannot save offset %d: %s"
        self._outage = OutageLog(outages_of(store), _log, event("offset.refused"), text, label)
        self._pending: tuple[Checkpoint, StreamEvent] | None = None
        self._unsaved = 0
        self._dirty = Alarm(store)
        self._is_registered = False
        self._locking: asyncio.Task[bool] | None = None

    async def register(self, *, again: bool = False) -> None:
        """Save the offset 0 for a new consumer, so that code which trims the stream can see it."""
        if self._is_registered and not again:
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
            await self.read_epoch()

    async def read_epoch(self) -> bool:
        """Read the epoch, so that the store reports a failover. Return false if that fails."""
        with contextlib.suppress(AlkstoreError):
            await read_epoch(Records(self._store))
            return True
        return False

    async def save(self) -> bool:
        """Save the offset, and return whether it is up to date. A failed save is retried later."""
        self._unsaved = 0
        # The lock makes this call wait for earlier saves, so that none commits during a pause.
        async with self._saving:
            if (pending := self._pending) is None:
                return True
            checkpoint, event = pending
            try:
                await (checkpoint.save(event) if self._lease.live else self._save_late(*pending))
            except AlkstoreError as error:
                self._outage(error, event.offset, offset=event.offset)
                self._dirty.ring()
            else:
                self._outage.recovered()
                if self._pending is pending:
                    self._pending = None
            return self._pending is None

    async def _save_late(self, checkpoint: Checkpoint, event: StreamEvent) -> None:
        with contextlib.suppress(MovedError):
            async with Records(self._store).transaction() as session:
                await self.lock(session)
                await checkpoint.save_in(session, event)

    async def lock(self, session: Session) -> int:
        """Lock the saved offset for a transaction that advances it, and return it.

        Raises:
            MovedError: The lease may have expired, and an operator has acted.

        """
        saved = await session.lock_offset(self._stream.name, self._name)
        if not self._lease.live and await self._controls.has_acted(session):
            raise MovedError
        return saved

    async def wait_until_unlocked(self) -> bool:
        """Wait briefly until no transaction is changing the offset. Return whether none is."""
        # A cancelled query keeps its connection until it gets the row lock, so run one at a time.
        if self._locking is None or self._locking.done():
            self._locking = start_task(self._pass_lock())
        task = self._locking
        try:
            await asyncio.wait([task], timeout=LOCK_WAIT_S)
        finally:
            if not task.cancelling():
                task.cancel()
        return task.done() and not task.cancelled() and task.result()

    async def _pass_lock(self) -> bool:
        with contextlib.suppress(AlkstoreError):
            async with Records(self._store).transaction() as session:
                await session.lock_offset(self._stream.name, self._name)
            return True
        return False

    async def can_be_saved(self) -> bool:
        """Return whether the database accepts writes, using a write that changes nothing."""
        try:
            await self._stream.save_offset(self._name, 0)
        except DatabaseError:
            return False
        return True
