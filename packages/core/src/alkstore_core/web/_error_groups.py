"""Group a queue's dead jobs by the first line of their error."""

from __future__ import annotations

import hashlib
import re
from collections import defaultdict
from typing import TYPE_CHECKING, Final

from attrs import frozen

from alkstore_core._store.records import Records

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from alkstore_core.store import Store

MAX_JOBS: Final = 250_000
"""Grouping stops after this many dead jobs of one queue."""

MAX_VARIANTS: Final = 5
"""Merge errors that differ only in numbers if there are more distinct texts than this.

Errors with few variants, such as different HTTP statuses, stay in separate groups.
"""

_BATCH: Final = 5_000
_ZEROS: Final = bytes.maketrans(b"123456789", b"0" * 9)
_HEX_TAIL: Final = re.compile(rb"0[0a-fA-F-]{7,}")
_VARIABLE: Final = re.compile(rb"\b(?:[0a-fA-F]{8}-[0a-fA-F-]*|[A-Za-z_]*+0\w*)")


@frozen(kw_only=True)
class ErrorGroup:
    """Dead jobs that have the same error.

    If `merged` is set, the errors differ in numbers or ids, which `text` replaces with `#`.
    """

    text: str
    merged: bool
    count: int
    last_id: int

    @property
    def key(self) -> str:
        """The group's identifier in URLs. It is a hash, to keep error text out of access logs."""
        return ("p" if self.merged else "e") + _digest(self.text)


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:24]


class _Patterns(dict[bytes, str]):
    """Replaces the numbers and ids in an error line with `#`, and caches the results.

    The cache key is the line with its digits zeroed, so similar errors share one entry.
    """

    def of(self, line: str) -> str:
        return self[_HEX_TAIL.sub(b"0", line.encode().translate(_ZEROS))]

    def __missing__(self, zeroed: bytes) -> str:
        pattern = self[zeroed] = _VARIABLE.sub(b"#", zeroed).decode()
        return pattern


async def _batches(store: Store, queue: str, after: int) -> AsyncIterator[list[tuple[int, str]]]:
    while rows := await Records(store).reader().dead_errors(queue, _BATCH, after):
        yield [(job_id, error.lstrip().partition("\n")[0]) for job_id, error in rows]
        after = rows[-1][0]


async def error_groups(store: Store, queue: str) -> list[ErrorGroup]:
    """Group a queue's dead jobs by error, and return the groups, largest first."""
    patterns = _Patterns()
    found: dict[str, list[tuple[int, str]]] = defaultdict(list)
    total = 0
    async for rows in _batches(store, queue, 0):
        for row in rows:
            found[patterns.of(row[1])].append(row)
        total += len(rows)
        if total >= MAX_JOBS:
            break
    groups = []
    for pattern, rows in found.items():
        lines = {line for _, line in rows}
        merged = len(lines) > MAX_VARIANTS
        for text in [pattern] if merged else lines:
            ids = [job_id for job_id, line in rows if merged or line == text]
            groups.append(ErrorGroup(text=text, merged=merged, count=len(ids), last_id=ids[-1]))
    return sorted(groups, key=lambda group: (-group.count, group.text))


async def members(
    store: Store, queue: str, key: str, *, after: int = 0, limit: int = MAX_JOBS
) -> list[int]:
    """Return the ids of the dead jobs in a group, in order."""
    patterns = _Patterns()
    ids: list[int] = []
    async for rows in _batches(store, queue, after):
        texts = [(n, patterns.of(line)) for n, line in rows] if key.startswith("p") else rows
        wanted = {text for text in {text for _, text in texts} if _digest(text) == key[1:]}
        ids += [job_id for job_id, text in texts if text in wanted]
        if len(ids) >= limit:
            break
    return ids[:limit]
