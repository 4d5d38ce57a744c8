"""Group a queue's dead jobs by the first line of their error."""

from __future__ import annotations

import asyncio
import hashlib
import re
from collections import defaultdict
from http import HTTPStatus
from typing import TYPE_CHECKING, Final

from attrs import frozen

from alkstore_core._state.raised import raised_pages
from alkstore_core._store.records import Records
from alkstore_core.fleet._shared_queues import tasks_of_dead
from alkstore_core.support.names import outbox_behind

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Collection, Sequence

    from alkstore_core.store import Store

MAX_JOBS: Final = 250_000
"""Grouping stops after this many dead jobs of one queue."""

MAX_VARIANTS: Final = 5
"""Merge errors that differ only in numbers if there are more distinct texts than this.

Even then, a short number with no more values than this, such as an error code, keeps them apart.
"""

_PREFIX: Final = 160
"""The length of the errors that `dead_errors` returns."""
_BATCH: Final = 5_000
_ZEROS: Final = bytes.maketrans(b"123456789", b"0" * 9)
_HEX_TAIL: Final = re.compile(rb"[0-9][0-9a-fA-F-]{7,}")
_CODE: Final = re.compile(rb"(?<!0[.:/,-])[A-Za-z_]*0[0A-Z]{0,4}(?!\w|[.:/,-]0)")
"""A short number that is not part of a time, an address or an amount."""
_STATUSES: Final = {b"%d" % status for status in (*HTTPStatus, 499, *range(520, 531))}
_VARIABLE: Final = re.compile(rb"\b(?:[0a-fA-F]{8}-[0a-fA-F-]*|[A-Za-z_]*+0\w*)")


@frozen(kw_only=True)
class ErrorGroup:
    """Dead jobs that have the same error.

    Celery's tasks share a queue, so their messages and kept failures are also grouped by `task`.

    If `merged` is set, the errors differ in numbers or ids, which `text` replaces with `#`.
    `codes` has the positions, among those numbers, of the ones that it keeps.
    """

    text: str
    merged: bool
    count: int
    last_id: int
    codes: Sequence[int] = ()
    task: str = ""

    @property
    def key(self) -> str:
        """The group's identifier in URLs. It is a hash, to keep error text out of access logs."""
        digest = _digest(self.text, self.task)
        return "-".join([("p" if self.merged else "e") + digest, *map(str, self.codes)])


def _digest(text: str, task: str) -> str:
    return hashlib.sha256((f"{text}\n{task}" if task else text).encode()).hexdigest()[:24]


class _Patterns(dict[bytes, tuple[str, list[bytes], dict[int, slice]]]):
    """Replaces the numbers and ids in an error line with `#`, and caches the results.

    The cache key is the line with its digits zeroed, so similar errors share one entry.
    """

    def of(self, line: str, codes: Collection[int] = ()) -> str:
        """Return a line's pattern, keeping the numbers at the positions `codes`."""
        short = _shortened(line)
        pattern, (text, *rest), places = self[short.translate(_ZEROS)]
        if not codes:
            return pattern
        for n, after in enumerate(rest):
            text += (short[places[n]] if n in codes and n in places else b"#") + after
        return text.decode()

    def codes(self, lines: Collection[str]) -> list[int]:
        """Return the positions of the numbers that look like error codes in similar lines."""
        seen: dict[int, set[bytes]] = defaultdict(set)
        for short in map(_shortened, lines):
            for n, place in self[short.translate(_ZEROS)][2].items():
                seen[n].add(short[place])
        return [n for n, each in seen.items() if len(each) <= MAX_VARIANTS or each <= _STATUSES]

    def __missing__(self, zeroed: bytes) -> tuple[str, list[bytes], dict[int, slice]]:
        texts, numbers = _VARIABLE.split(zeroed), enumerate(_VARIABLE.finditer(zeroed))
        places = {n: slice(*at.span()) for n, at in numbers if _CODE.match(zeroed, at.start())}
        return self.setdefault(zeroed, (b"#".join(texts).decode(), texts, places))


def _shortened(line: str) -> bytes:
    return _HEX_TAIL.sub(b"000000", line.encode())


async def _batches(
    store: Store, queue: str, after: int
) -> AsyncIterator[list[tuple[int, str, str, str]]]:
    """Yield dead jobs and kept failures in order: id, first error line, kept ref and task."""
    pages, dead = raised_pages(store, queue, after), list[tuple[int, str, str, str]]()
    kept = dead[:]
    tasks = {} if outbox_behind(queue) else await tasks_of_dead(store.queue(queue))
    while True:
        if not dead:
            errors = await Records(store).reader().dead_errors(queue, _BATCH, after)
            dead = [(n, text, "", tasks.get(n, "")) for n, text in errors]
        if not kept and (page := await anext(pages, None)):
            kept = [(row.job_id, (row.error or "")[:_PREFIX], row.ref, row.task) for row in page]
        if not (dead or kept):
            return
        after = min(rows[-1][0] for rows in (dead, kept) if rows)
        yield [
            (n, text.lstrip().partition("\n")[0], ref, task)
            for n, text, ref, task in sorted(dead + kept)
            if n <= after
        ]
        dead, kept = ([row for row in rows if row[0] > after] for rows in (dead, kept))


async def error_groups(store: Store, queue: str) -> list[ErrorGroup]:
    """Group a queue's dead jobs by error, and return the groups, largest first."""
    patterns = _Patterns()
    found: dict[tuple[str, str], list[tuple[int, str]]] = defaultdict(list)
    total = 0
    async for rows in _batches(store, queue, 0):
        for job_id, line, _, task in rows:
            found[patterns.of(line), task].append((job_id, line))
        total += len(rows)
        if total >= MAX_JOBS:
            break
    # This takes seconds for `MAX_JOBS`, and the event loop may be an application's.
    return await asyncio.to_thread(_groups, patterns, found)


def _groups(
    patterns: _Patterns, found: dict[tuple[str, str], list[tuple[int, str]]]
) -> list[ErrorGroup]:
    groups = []
    for (pattern, task), rows in found.items():
        lines = {line for _, line in rows}
        merged = len(lines) > MAX_VARIANTS
        codes = patterns.codes(lines) if merged else []
        ids: dict[str, list[int]] = defaultdict(list)
        for job_id, line in rows:
            ids[patterns.of(line, codes) if codes else pattern if merged else line].append(job_id)
        groups += [
            ErrorGroup(
                text=text, merged=merged, count=len(some), last_id=some[-1], codes=codes, task=task
            )
            for text, some in ids.items()
        ]
    return sorted(groups, key=lambda group: (-group.count, group.text, group.task))


async def members(
    store: Store, queue: str, key: str, *, after: int = 0, limit: int = MAX_JOBS
) -> list[tuple[int, str]]:
    """Return the ids of the dead jobs in a group, in order, each with its ref if it is kept."""
    patterns, digest = _Patterns(), key[1:].partition("-")[0]
    codes = {int(n) for n in re.findall("-([0-9]{1,3})", key)}
    ids: list[tuple[int, str]] = []
    async for rows in _batches(store, queue, after):
        groups = [
            (patterns.of(line, codes) if key.startswith("p") else line, task)
            for _, line, _, task in rows
        ]
        wanted = {group for group in set(groups) if _digest(*group) == digest}
        ids += [
            (row[0], row[2]) for row, group in zip(rows, groups, strict=True) if group in wanted
        ]
        if len(ids) >= limit:
            break
    return ids[:limit]
