"""A subscriber's saved offset, guarded against a database that has lost recent commits."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.spi import Progress

if TYPE_CHECKING:
    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.spi import Session
    from alkstore_core.values import StreamEvent


class Checkpoint:
    """Saves a subscriber's offset, unless the database has lost commits that the subscriber saw.

    After a failover or restore, saving an offset from memory could skip new events that reuse lost
    offsets, or events whose processing was lost. The checkpoint then becomes `stale` permanently
    and saves nothing. The subscriber must reload its offset and create a new checkpoint.
    """

    def __init__(self, runtime: Runtime, stream: str, consumer: str, saved: int) -> None:
        self._runtime = runtime
        self._stream = stream
        self._consumer = consumer
        self._saved = saved
        self.stale = False

    async def verify(self, event: StreamEvent | None) -> bool:
        """Return whether the database still has the saved offset and `event`, the last one read."""
        if not self.stale and await self._runtime.session().has_lost(self._progress(event)):
            self.stale = True
        return not self.stale

    async def save(self, event: StreamEvent) -> None:
        """Save and commit the offset of `event`, unless the checkpoint is stale."""
        if self._runtime.slot.taken:
            await self._runtime.wait_to_write("save_offset", "save_offset_tx")
        if await self.save_in(self._runtime.session(), event):
            self.committed(event)

    async def save_in(self, session: Session, event: StreamEvent) -> bool:
        """Save the offset of `event` in a session; return `False` if the checkpoint is stale."""
        if self.stale:
            return False
        if await session.save_progress(self._progress(event), event.offset):
            return True
        self.stale = True
        return False

    def committed(self, event: StreamEvent) -> None:
        """Record that the transaction that saved the offset of `event` has committed."""
        self._saved = max(self._saved, event.offset)

    def _progress(self, event: StreamEvent | None) -> Progress:
        return Progress(self._stream, self._consumer, self._saved, event)
