# ruff: noqa: D102 - `spi` documents each method.
"""Keyed records, which hold the state of tasks and workers."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.integers import saturating_add
from alkstore_core.spi import StoredRecord
from dictstore.part import Part

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from alkstore_core.spi import RecordWrite
    from dictstore.data import Data


class RecordPart(Part):
    """The record methods. A database would index the key and `expires_at` instead of scanning."""

    async def get_records(self, keys: Sequence[str]) -> list[StoredRecord]:
        return _read(await self.view(), keys, self.now())

    async def scan_records(self, prefix: str, after: str, limit: int) -> list[StoredRecord]:
        data = await self.view()
        keys = (key for key in data.records if key.startswith(prefix) and key > after)
        return _read(data, keys, self.now())[:limit]

    async def put_records(self, writes: Sequence[RecordWrite]) -> None:
        _store(await self.change(), writes, self.now())

    async def add_records(self, writes: Sequence[RecordWrite]) -> int:
        data, now = await self.change(), self.now()
        absent = [write for write in writes if not _has(data, write.key, None, now)]
        _store(data, absent, now)
        return len(absent)

    async def swap_record(self, write: RecordWrite, version: str) -> bool:
        data, now = await self.change(), self.now()
        if found := _has(data, write.key, version, now):
            _store(data, [write], now)
        return found

    async def delete_record(self, key: str, version: str | None) -> bool:
        data = await self.change()
        if found := _has(data, key, version, self.now()):
            del data.records[key]
        return found

    async def prune_records(self, limit: int) -> int:
        data, now = await self.change(), self.now()
        expired = [row for row in data.records.values() if _is_expired(row, now)][:limit]
        for row in expired:
            if row.owner and any(backlog.find(row.owner) for _, backlog in data.queues):
                data.records[row.key] = row._replace(expires_at=saturating_add(now, 3600))
            else:
                del data.records[row.key]
        return len(expired)


def _is_expired(row: StoredRecord, now: int) -> bool:
    return row.expires_at is not None and row.expires_at <= now


def _read(data: Data, keys: Iterable[str], now: int) -> list[StoredRecord]:
    rows = (data.records[key] for key in sorted(set(keys)) if key in data.records)
    return [row._replace(read_at=now) for row in rows if row.owner or not _is_expired(row, now)]


def _has(data: Data, key: str, version: str | None, now: int) -> bool:
    return any(version in (None, row.version) for row in _read(data, [key], now))


def _store(data: Data, writes: Sequence[RecordWrite], now: int) -> None:
    for write in writes:
        expires_at = None if write.ttl is None else saturating_add(now, write.ttl)
        row = StoredRecord(write.key, write.value, write.version, expires_at, write.owner, now)
        data.records[write.key] = row
