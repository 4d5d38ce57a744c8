"""Record that a trim deletes events which a consumer has not passed, and notice the loss.

Offsets have gaps, so a gap alone proves nothing. The trim therefore stores the offset of the last
event that it deletes. A reader that passes this offset without getting the event has missed it.

These records only serve warnings, so a store that cannot read or write them works without them.
"""

from __future__ import annotations

import contextlib
import json
import logging
from typing import TYPE_CHECKING, Any, Final, cast

from alkstore_core._store.job_records.ids import digest, new_id
from alkstore_core.errors import DatabaseError, NotSupported
from alkstore_core.spi import RecordWrite
from alkstore_core.support.capabilities import ChecksPrivileges
from alkstore_core.support.logs import event
from alkstore_core.support.stored_names import MISSED_PREFIX, TRIMMED_PREFIX

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.spi import Session
    from alkstore_core.values import StreamEvent

_log = logging.getLogger("alkstore_core.streams")

TRIMMED_TTL: Final = 30 * 86_400
MISSED_TTL: Final = 86_400


def consumer_key(prefix: str, stream: str, consumer: str) -> str:
    """Return the key of a consumer's record under `TRIMMED_PREFIX` or `MISSED_PREFIX`."""
    return f"{prefix}{digest(stream)}/{digest(consumer)}"


async def record_trim(runtime: Runtime, stream: str, horizon: int) -> None:
    """Store the last event up to `horizon` for each consumer whose saved offset is below it.

    Call it before deleting, so that a reader that finds the gap also finds the record.
    """
    with contextlib.suppress(DatabaseError, NotSupported):
        session = runtime.session()
        may_read = may_write = True
        if runtime.is_joined and isinstance(runtime.engine, ChecksPrivileges):
            may_read, may_write = await cast("Any", session).trim_privileges()
        if not may_read:
            return
        consumers = await session.list_consumers(stream)
        lowest = min((each.offset for each in consumers), default=horizon)
        last = await last_offset(session, stream, lowest, horizon)
        behind = [each.consumer for each in consumers if each.offset < last]
        if not may_write:
            for name in behind:
                _log.warning(
                    "consumer %r of stream %r will skip the events up to offset %d, which are "
                    "being trimmed; this role may not write the record that reports it",
                    *(name, stream, last),
                    extra=event("stream.trimmed", stream=stream, consumer=name, offset=last),
                )
        elif keys := sorted(consumer_key(TRIMMED_PREFIX, stream, name) for name in behind):
            await _put(runtime, keys, last, TRIMMED_TTL)


class TrimCheck:
    """Warns if a receiver passes events that were trimmed before it read them."""

    def __init__(self, runtime: Runtime, stream: str, consumer: str) -> None:
        self._runtime, self._stream, self._consumer = runtime, stream, consumer
        self._reported = 0
        self._is_idle = False
        self.records_loss = False
        """Whether to store the loss for `doctor`. An application's own `recv` must never write."""

    async def check(self, position: int, page: Sequence[StreamEvent]) -> None:
        """Check the page that a read after the offset `position` has returned."""
        may_have_gap = page[0].offset > position + 1 if page else not self._is_idle
        if may_have_gap:
            with contextlib.suppress(DatabaseError, NotSupported):
                key = consumer_key(TRIMMED_PREFIX, self._stream, self._consumer)
                for stored in await self._runtime.session().get_records((key,)):
                    last = json.loads(stored.value)
                    if max(position, self._reported) < last and (not page or last < page[0].offset):
                        await self._report(position, last)
        self._is_idle = not page

    async def _report(self, position: int, last: int) -> None:
        stream, consumer, self._reported = self._stream, self._consumer, last
        _log.warning(
            "consumer %r of stream %r skips the events after offset %d up to %d, which were "
            "trimmed; trim only as far as the slowest consumer",
            *(consumer, stream, position, last),
            extra=event("stream.trimmed", stream=stream, consumer=consumer, offset=last),
        )
        if self.records_loss:
            key = consumer_key(MISSED_PREFIX, stream, consumer)
            await _put(self._runtime, [key], last, MISSED_TTL)


async def last_offset(session: Session, stream: str, low: int, high: int) -> int:
    """Return the offset of the last event above `low` and up to `high`, or else `low`.

    Engines only read forwards, so this bisects. It tries `high` first, which is usually an event.
    """
    after = high - 1
    while low < high:
        # In a transaction, `read` would also return its own events beyond an uncommitted offset.
        found = await session.read_page(stream, after, 1, 1)
        if found and after < found[0].offset <= high:
            low = found[0].offset
        else:
            high = after
        after = (low + high) // 2
    return low


async def _put(runtime: Runtime, keys: Sequence[str], offset: int, ttl: int) -> None:
    session = await runtime.writer("trim_to")
    writes = [RecordWrite(key, json.dumps(offset), new_id(), ttl) for key in keys]
    await session.put_records(writes)
