"""A subscriber's saved offset, guarded against a database that has lost recent commits."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.spi import Progress

if TYPE_CHECKING:
    from alkstore_core._runtime.lifecycle import Runtime
    from alkstore_core.spi import Session
    from alkstore_core.values import StreamEvent


class Checkpoint:
    """Saves the offsets of events that were read since a subscriber last loaded its position.

    After a failover or restore, a remembered offset can lie beyond events that are new, or beyond
    events whose effects were lost. The checkpoint then becomes `stale` for good and saves nothing,
    and the subscriber starts again with a new one.
    """

    def __init__(self, runtime: Runtime, stream: str, consumer: str, saved: int) -> None:
        self._runtime = runtime
        self._stream = stream
        self._consumer = consumer
        self._saved = saved
        self.stale = False

    async def verify(self, event: StreamEvent | None) -> bool:
        """Check that the database still has the saved offset and `event`, the last one read."""
        if not self.stale and await self._runtime.session().has_lost(self._progress(event)):
            self.stale = True
        return not self.stale

    async def save(self, event: StreamEvent) -> None:
        """Save and commit the offset of `event`, unless the checkpoint is stale."""
        if self._runtime.slot.taken:
            await self._runtime.turn("save_offset", "save_offset_tx")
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
        """Record that the saved offset has reached `event`."""
        self._saved = max(self._saved, event.offset)

    def _progress(self, event: StreamEvent | None) -> Progress:
        return Progress(self._stream, self._consumer, self._saved, event)
