"""Copy and verify keyed records: task results, once markers, unique keys and the like.

Records expire while a copy runs or waits to be resumed, so they are not part of the source's
digest. Both sides are read in key order instead, and whatever the target lacks is written.
"""

from __future__ import annotations

import functools
from collections import deque
from typing import TYPE_CHECKING, Final

from alkstore_core.copying._report import CopyProgress
from alkstore_core.copying._verify import Different
from alkstore_core.errors import CopyRefused, NotSupported
from alkstore_core.spi import RecordWrite

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._runtime.lifecycle import Runtime
    from alkstore_core.copying._marker import Marked
    from alkstore_core.copying._report import Tell
    from alkstore_core.spi import Session, StoredRecord

TRANSIENT: Final = ("chore/", "failure/", "history/", "worker/")
"""Monitoring data about one database's workers and job ids. A copy ignores it on both sides."""

_PAGE: Final = 200
"""Smaller than a batch of jobs, because results can be large."""

_DRIFT_S: Final = 600
"""A record is written with a TTL, so its copy expires later by the time that the write took."""


class _Scan:
    """A store's lasting records, in key order. A store without record support has none."""

    def __init__(self, session: Callable[[], Session]) -> None:
        self._session = session
        self._after = ""
        self._page: deque[StoredRecord] = deque()

    async def next(self) -> StoredRecord | None:
        while not self._page:
            try:
                page = await self._session().scan_records("", self._after, _PAGE)
            except NotSupported:
                return None
            if not page:
                return None
            self._after = page[-1].key
            self._page.extend(found for found in page if not found.key.startswith(TRANSIENT))
        return self._page.popleft()


async def has_records(session: Session) -> bool:
    """Return whether a store has any record that a copy would carry."""
    return await _Scan(lambda: session).next() is not None


class RecordCopier:
    """Copies the records of one store to another."""

    def __init__(self, source: Runtime, target: Runtime, batch: int, tell: Tell) -> None:
        self._source = source
        self._target = target
        self._batch = min(batch, _PAGE)
        self._tell = tell

    async def check_supported(self) -> None:
        """Raise `CopyRefused` if the target cannot store the source's records."""
        if await has_records(self._source.session()):
            try:
                await self._target.session().scan_records("", "", 1)
            except NotSupported as error:
                raise CopyRefused(
                    "the target would lose the source's task results, once markers, unique keys, "
                    f"cron positions and pause flags: {error}"
                ) from error

    async def copy(self, marked: Marked) -> None:
        """Write the records that the target lacks, one batch per transaction."""
        scan, done = _Scan(self._source.session), 0
        while True:
            page: list[StoredRecord] = []
            while len(page) < self._batch and (found := await scan.next()):
                page.append(found)
            if not page:
                return
            done += len(page)
            add = functools.partial(_add, page, await self._target.engine.now())
            await marked.advance(add, {}, {"records": done})
            if self._tell is not None:
                self._tell(CopyProgress(step="copying", kind="records", done=done, total=None))

    async def verify(self) -> int:
        """Return the number of records on both sides, or raise `Different`."""
        source, target, count = _Scan(self._source.session), _Scan(self._target.session), 0
        old, new = await source.next(), await target.next()
        while old or new:
            if old and new and old.key == new.key:
                if not _is_copy(old, new):
                    raise Different(f"the record {old.key!r} differs")
                count += 1
                old, new = await source.next(), await target.next()
            elif old and (not new or old.key < new.key):
                _check_expired(old, await self._target.engine.now(), "target")
                old = await source.next()
            elif new:
                now = max(new.read_at, await self._source.engine.now())
                _check_expired(new, now + _DRIFT_S, "source")
                new = await target.next()
        if count and self._tell is not None:
            self._tell(CopyProgress(step="verifying", kind="records", done=count, total=count))
        return count


async def _add(page: list[StoredRecord], now: int, session: Session) -> None:
    writes = []
    for old in page:
        ttl = None if old.expires_at is None else max(old.expires_at - now, 1)
        writes.append(RecordWrite(old.key, old.value, old.version, ttl, old.owner))
    await session.add_records(writes)


def _is_copy(old: StoredRecord, new: StoredRecord) -> bool:
    if (old.value, old.version, old.owner) != (new.value, new.version, new.owner):
        return False
    if old.expires_at is None or new.expires_at is None:
        return old.expires_at == new.expires_at
    return new.expires_at >= old.expires_at


def _check_expired(record: StoredRecord, now: int, side: str) -> None:
    if record.owner is not None or record.expires_at is None or record.expires_at > now:
        raise Different(f"the record {record.key!r} is missing from the {side}")
