"""Store the records of many branches in one statement, instead of taking a connection for each."""

from __future__ import annotations

import asyncio
import functools
from typing import TYPE_CHECKING, Final

from alkstore_core._store.records import PAGE

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core.spi import RecordWrite

MAX_LENGTH: Final = 8192
"""A longer record is stored alone, which limits the size of a statement."""


class Batcher:
    """Collects the records that arrive while an earlier batch is being stored."""

    def __init__(self) -> None:
        self._lock = asyncio.Lock()
        self._pending: dict[str, RecordWrite] = {}

    def queue(self, *writes: RecordWrite) -> None:
        """Queue records for the next batches, in order. The caller must still `add` each one."""
        self._pending.update((write.key, write) for write in writes)

    async def add(self, point: Checkpoint, write: RecordWrite) -> bool:
        """Insert a record in a batch. Return false unless it is known to have been inserted."""
        if point.workflow.saved.get(write.key) is write:
            return True
        if len(write.value) > MAX_LENGTH:
            return False
        self.queue(write)
        async with self._lock:
            while write.key in self._pending:
                batch = [self._pending.pop(key) for key in list(self._pending)[:PAGE]]
                if await point.on_store(functools.partial(_add, batch)) == len(batch):
                    point.workflow.remember(batch)
        return point.workflow.saved.get(write.key) is write


async def _add(batch: list[RecordWrite], records: Records) -> int:
    return await (await records.writer()).add_records(batch)
