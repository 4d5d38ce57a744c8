"""Split work into batches of bounded size."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, TypeVar

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

T = TypeVar("T")

BATCH_BYTES: Final = 16 * 1024 * 1024
"""Payload bytes that one transaction deletes or moves, unless a single row is larger."""

LARGE_PAYLOAD_BYTES: Final = 16 * 1024 * 1024
"""A larger payload might not fit in memory, so it is read only when it is needed."""

RECORD_BATCH_BYTES: Final = 4 * 1024 * 1024
"""The maximum bytes of records per read or delete statement, unless a single record is larger."""


def in_batches(sized: Iterable[tuple[T, int]], max_bytes: int) -> Iterator[list[T]]:
    """Group the items of (item, size) pairs, in order, into batches of at most `max_bytes`.

    An item that is larger than `max_bytes` gets a batch of its own.
    """
    batch: list[T] = []
    total = 0
    for item, size in sized:
        if batch and total + size > max_bytes:
            yield batch
            batch, total = [], 0
        batch.append(item)
        total += size
    if batch:
        yield batch
