"""The engine reads of contract 0.3 that find records without loading large values."""

# ruff: noqa: ARG002 - the defaults return whole values.
from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from alkstore_core.spi._records import RecordSession, StoredRecord

if TYPE_CHECKING:
    from collections.abc import Sequence


class RecordPreview(NamedTuple):
    """A record whose value may be truncated."""

    record: StoredRecord

    full_size: int | None = None
    """The size of the whole value in UTF-8 bytes, or `None` if `record` has all of it."""


class PreviewSession(RecordSession):
    """Optional `Session` reads that let core load records in batches of bounded size.

    A value of more than `length` (> 0) bytes may be truncated to its first `length` characters.
    The defaults never truncate.
    """

    async def get_previews(self, keys: Sequence[str], length: int) -> list[RecordPreview]:
        """Like `get_records`, but long values may be truncated."""
        return [RecordPreview(record) for record in await self.get_records(keys)]

    async def scan_previews(
        self, prefix: str, after: str, limit: int, length: int
    ) -> list[RecordPreview]:
        """Like `scan_records`, but long values may be truncated."""
        return [RecordPreview(record) for record in await self.scan_records(prefix, after, limit)]
