"""The model of key-value records, each with a version, an optional expiry and an optional owner."""

from __future__ import annotations

from typing import NamedTuple

from alkstore_contract.model.numbers import later

PINNED = 2**63 - 2


class Record(NamedTuple):
    """A stored record."""

    key: str
    value: str
    version: str
    expires_at: int | None
    owner: str | None

    def expired(self, now: int) -> bool:
        """Check whether the TTL has run out."""
        return self.expires_at is not None and self.expires_at <= now


class Records:
    """All records of a database."""

    def __init__(self) -> None:
        self.all: dict[str, Record] = {}

    def present(self, now: int) -> list[Record]:
        """Return the visible records in key order.

        An expired record is hidden, unless a job owns it: then it stays visible until pruned.
        """
        return sorted(row for row in self.all.values() if row.owner or not row.expired(now))

    def put(self, record: Record) -> None:
        """Create or replace a record."""
        self.all[record.key] = record

    def add(self, now: int, record: Record) -> int:
        """Create a record unless its key exists. Return the number created, 0 or 1."""
        if self._has(now, record.key, None):
            return 0
        self.put(record)
        return 1

    def swap(self, now: int, record: Record, version: str) -> bool:
        """Replace the stored record if it has `version`. Return whether it was replaced."""
        return self.delete(now, record.key, version) and bool(self.add(now, record))

    def delete(self, now: int, key: str, version: str | None) -> bool:
        """Delete a record if it has `version` (any if `None`). Return whether it was deleted."""
        return self._has(now, key, version) and bool(self.all.pop(key))

    def prune(self, now: int, refs: set[str], pinned: set[str]) -> range:
        """Delete expired records, and return the possible numbers deleted or kept.

        `refs` identifies the jobs that still exist. An expired record that one of these jobs owns
        is kept for another hour, unless the engine has pinned it: its key is then in `pinned`. An
        engine may also process a record again that it pinned earlier.
        """
        expired = [row for row in self.all.values() if row.expired(now)]
        earlier = [row for row in self.all.values() if row.expires_at == PINNED and row.owner]
        count = len(expired) + sum(row.owner not in refs for row in earlier)
        for row in expired + earlier:
            del self.all[row.key]
            if row.owner in refs:
                self.put(row._replace(expires_at=PINNED if row.key in pinned else later(now, 3600)))
        return range(count, len(expired) + len(earlier) + 1)

    def _has(self, now: int, key: str, version: str | None) -> bool:
        return any(row.key == key and version in (None, row.version) for row in self.present(now))
