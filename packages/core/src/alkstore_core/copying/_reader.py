"""Read stored rows in pages, and compute their counts and digests."""

from __future__ import annotations

import hashlib
import json
from collections import deque
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from attrs import frozen

from alkstore_core.copying._report import CopyProgress
from alkstore_core.errors import DatabaseError

if TYPE_CHECKING:
    from collections.abc import Mapping

    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.copying._report import Numbered, OnProgress
    from alkstore_core.spi import Record, RecordKind, Scalar

NUMBERED: Final[tuple[Numbered, ...]] = ("jobs", "dead_jobs", "events")
"""The kinds of rows that get new ids or offsets in the target. They are read in pages."""

PAGE_BYTES: Final = 4 * 1024 * 1024
"""The number of payload bytes to aim for in a page. With large payloads, a page has fewer rows."""


class Rows:
    """Reads the rows of one kind in storage order, starting after a position."""

    def __init__(
        self, runtime: Runtime, kind: RecordKind, batch: int, after: tuple[Scalar, ...] | None
    ) -> None:
        self._runtime = runtime
        self._kind = kind
        self._batch = self._limit = batch
        self._after = after
        self._unread: deque[Record] = deque()

    async def page(self) -> list[Record]:
        """Return the next page of rows, or an empty list at the end.

        Raises:
            DatabaseError: The read failed, or the engine returned rows out of order.

        """
        page = await self._runtime.session().dump(self._kind, self._after, self._limit)
        if not page:
            return page
        if self._kind in NUMBERED:
            self._check_ascending(page)
        self._after = page[-1].position
        size = sum(len(_payload(record)) for record in page)
        fitting = len(page) * PAGE_BYTES // size if size else self._batch
        self._limit = max(1, min(self._batch, fitting))
        return page

    async def next(self) -> Record | None:
        """Return the next row, or `None` at the end."""
        if not self._unread:
            self._unread.extend(await self.page())
        return self._unread.popleft() if self._unread else None

    def _check_ascending(self, page: list[Record]) -> None:
        before = 0 if self._after is None else number_of(self._after)
        for record in page:
            number = number_of(record.position)
            if number <= before:
                raise DatabaseError(
                    f"the engine's dump gave {self._kind} {number} after {before}; "
                    "a copy needs them in ascending order, each once"
                )
            before = number


def number_of(position: tuple[Scalar, ...]) -> int:
    """Return the id or offset in a job's or event's position."""
    (number,) = position
    if not isinstance(number, int):
        raise DatabaseError(f"the engine's dump gave the position {number!r}, not a number")
    return number


def _payload(record: Record) -> Any:
    return record.fields.get("payload") or b""


class Tally:
    """Counts rows and computes an order-dependent SHA-256 digest of them."""

    def __init__(self) -> None:
        self.count: int = 0
        self._digest = hashlib.sha256()

    def add(self, fields: Mapping[str, Scalar]) -> None:
        """Add a row."""
        self.count += 1
        self._digest.update(_encode(fields).encode() + b"\n")

    def digest(self) -> str:
        """Return the digest of the rows added so far."""
        return self._digest.hexdigest()


def _text(value: bytes) -> str:
    return bytes(value).decode("utf-8", "backslashreplace")


_encode = json.JSONEncoder(sort_keys=True, separators=(",", ":"), default=_text).encode


Named: TypeAlias = "dict[tuple[Scalar, ...], dict[str, Scalar]]"


@frozen(kw_only=True)
class Census:
    """The row counts and digests of a database, with all its consumers and schedules."""

    counts: dict[RecordKind, int]
    digests: dict[RecordKind, str]
    last: dict[RecordKind, int]
    """The highest id or offset of each kind in `NUMBERED`, or 0 if the kind has no rows."""

    consumers: Named
    schedules: Named

    @property
    def digest_of_all(self) -> str:
        """A digest of the whole database, including its highest ids and offsets."""
        fields = [
            sorted(self.digests.items()),
            sorted(self.counts.items()),
            sorted(self.last.items()),
        ]
        return hashlib.sha256(json.dumps(fields).encode()).hexdigest()


async def read_named(runtime: Runtime, kind: RecordKind, batch: int) -> Named:
    """Return all consumers or schedules in a dict by key, with keys in code point order.

    They are sorted here because each database sorts by its own collation, so the orders of two
    databases may differ.
    """
    found: Named = {}
    rows = Rows(runtime, kind, batch, None)
    while (record := await rows.next()) is not None:
        if record.position in found:
            raise DatabaseError(f"the engine's dump gave {kind} {record.position!r} twice")
        found[record.position] = record.fields
    return {key: found[key] for key in sorted(found, key=_code_points)}


def _code_points(key: tuple[Scalar, ...]) -> list[str]:
    return [str(part) for part in key]


async def take_census(runtime: Runtime, batch: int, on_progress: OnProgress) -> Census:
    """Read a whole database once, and return its counts and digests."""
    counts: dict[RecordKind, int] = {}
    digests: dict[RecordKind, str] = {}
    last: dict[RecordKind, int] = {}
    for kind in NUMBERED:
        tally = Tally()
        last[kind] = 0
        rows = Rows(runtime, kind, batch, None)
        while page := await rows.page():
            for record in page:
                tally.add(record.fields)
            last[kind] = number_of(page[-1].position)
            if on_progress is not None:
                on_progress(CopyProgress(step="reading", kind=kind, done=tally.count, total=None))
        counts[kind], digests[kind] = tally.count, tally.digest()
    consumers = await read_named(runtime, "consumers", batch)
    schedules = await read_named(runtime, "schedules", batch)
    named: dict[RecordKind, Named] = {"consumers": consumers, "schedules": schedules}
    for key, found in named.items():
        tally = Tally()
        for fields in found.values():
            tally.add(fields)
        counts[key], digests[key] = tally.count, tally.digest()
    return Census(
        counts=counts, digests=digests, last=last, consumers=consumers, schedules=schedules
    )
