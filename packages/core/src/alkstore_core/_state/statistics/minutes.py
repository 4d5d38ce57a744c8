"""Statistics that each process writes by the minute, and that one process later compacts."""

from __future__ import annotations

import functools
import json
import time
from typing import TYPE_CHECKING, Final

from alkstore_core._store.records import record
from alkstore_core.support.names import RESERVED_PREFIX

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite, StoredRecord

MINUTE: Final = 60
HOUR: Final = 3600
KEEP_S: Final = 25 * HOUR
OPEN_S: Final = 2 * MINUTE
"""Seconds from the start of a minute until its counts are final and may be compacted."""

COMPACT_S: Final = 40
"""Seconds for which the process that starts a compaction keeps others from starting one."""

_SHARED: Final = f"{RESERVED_PREFIX}task:"


class Minutes:
    """The records `SERIES/new/MINUTE/PROCESS` of one series that are not compacted yet.

    Each process overwrites its own record, so writers never contend and a write can be repeated.
    """

    def __init__(self, prefix: str, chore_key: str) -> None:
        self._prefix = prefix
        self._chore_key = chore_key

    def write(self, minute: int, writer: str, rows: object) -> RecordWrite:
        """Build the record of one process for one minute."""
        return record(f"{self._prefix}{minute}/{writer}", rows, KEEP_S)

    async def read(self, records: Records) -> list[StoredRecord]:
        """Return the records of all processes.

        Call this before reading the compacted records. A minute that is being compacted is then
        seen twice, rather than missed.
        """
        return [stored async for stored in records.scan(self._prefix)]

    async def compact(
        self,
        records: Records,
        merge: Callable[[Records, list[StoredRecord]], Awaitable[list[RecordWrite]]],
    ) -> None:
        """Replace finished minutes with the writes of `merge`, unless another process does so."""
        deadline = time.monotonic() + COMPACT_S / 2
        # An idle worker should not commit a claim for nothing.
        first = await records.reader().scan_previews(self._prefix, "", 1, 1)
        if not first or not await records.claim_chore(self._chore_key, COMPACT_S):
            return
        finished = [s for s in await self.read(records) if minute_of(s) + OPEN_S <= s.read_at]
        if not finished:
            return
        # Empty the per-minute records in the same `put_records` call. That makes the move atomic
        # without holding a transaction open.
        writes = await merge(records, finished) + [record(s.key, {}, 1) for s in finished]
        session = await records.writer()
        if time.monotonic() < deadline:
            await session.put_records(writes)


def minute_of(stored: StoredRecord) -> int:
    """Return the Unix time at which the minute of a process's record starts."""
    return int(stored.key.split("/")[-2])


@functools.lru_cache(maxsize=4096)
def shared_name(queue: str, task: str) -> str:
    """Return the name under which a task is counted if it shares its queue with other tasks.

    It is used like the name of a queue, but is reserved. The queue has its own counts as well.
    """
    return _SHARED + json.dumps([queue, task], ensure_ascii=False)


def is_shared(name: str) -> bool:
    """Return whether a name is a result of `shared_name`, and not that of a queue."""
    return name.startswith(_SHARED)


def queue_and_task(name: str) -> tuple[str, str]:
    """Undo `shared_name`."""
    queue, task = json.loads(name.removeprefix(_SHARED))
    return queue, task
