"""Group a queue's dead jobs, or its retries, by the first line of their error."""

from __future__ import annotations

import asyncio
import hashlib
import re
from collections import defaultdict
from http import HTTPStatus
from operator import itemgetter
from typing import TYPE_CHECKING, Final

from attrs import frozen

from alkstore_core._state.frameworks import call_in
from alkstore_core._state.raised import raised_pages
from alkstore_core._store.records import Records
from alkstore_core.fleet._checks.latest_deaths import dead_errors
from alkstore_core.fleet._details.shared_queues import MOST_BYTES, tasks_of_dead
from alkstore_core.support.names import outbox_behind
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Collection, Sequence

    from alkstore_core._store.store import Store
    from alkstore_core.values import Job

MAX_JOBS: Final = 250_000
"""Grouping stops after this many dead jobs of one queue."""

MAX_VARIANTS: Final = 5
"""Merge errors that differ only in numbers if there are more distinct texts than this.

Even then, a short number with no more values than this, such as an error code, keeps them apart.
"""

_PREFIX: Final = 160
"""The length of the errors that `dead_errors` returns."""
_BATCH: Final = 5_000
MOST_COMPARED: Final = 1_000
"""How many dead jobs of one queue are loaded to compare the ends of their long errors."""
_LOADED_AT_ONCE: Final = 50
_ZEROS: Final = bytes.maketrans(b"123456789", b"0" * 9)
_HEX_TAIL: Final = re.compile(rb"[0-9][0-9a-fA-F-]{7,}")
_CODE: Final = re.compile(rb"(?<!0[.:/,-])[A-Za-z_]*0[0A-Z]{0,4}(?!\w|[.:/,-]0)")
"""A short number that is not part of a time, an address or an amount."""
_STATUSES: Final = {b"%d" % status for status in (*HTTPStatus, 499, *range(520, 531))}
_VARIABLE: Final = re.compile(rb"\b(?:[0a-fA-F]{8}-[0a-fA-F-]*|[A-Za-z_]*+0\w*)")

_Row = tuple[int, str, str, str, int, int | None]
"""A job's id, first error line, ref if it is kept, Celery task, time of death, and ending.

A live job has the time at which it was enqueued instead. The ending is a hash of the rest of the
error, or `None` if that has not been read.
"""


@frozen(kw_only=True)
class ErrorGroup:
    """Jobs that have the same error.

    Celery's tasks share a queue, so their messages and kept failures are also grouped by `task`.

    If `merged` is set, the errors differ in numbers or ids, which `text` replaces with `#`.
    `codes` has the positions, among those numbers, of the ones that it keeps.
    """

    text: str
    merged: bool
    count: int
    last_id: int
    first_at: int
    last_at: int
    latest: tuple[int, str]
    """The id of the job that died last, and its ref if it is kept."""
    codes: Sequence[int] = ()
    task: str = ""
    endings: int = 1
    """In how many ways the errors go on after `text`."""
    examples: Sequence[tuple[int, str]] = ()
    """A job for each of the first endings, in the form of `latest`."""
    has_unread: bool = False
    """Whether some endings have not been compared."""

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
        varying: set[int] = set()
        for short in map(_shortened, lines):
            _, texts, places = self[short.translate(_ZEROS)]
            for n in places.keys() - varying:
                seen[n].add(short[places[n]])
                if len(seen[n]) > MAX_VARIANTS and not seen[n] <= _STATUSES:
                    varying.add(n)
            if varying and len(varying) == len(texts) - 1:
                break
        return sorted(seen.keys() - varying)

    def __missing__(self, zeroed: bytes) -> tuple[str, list[bytes], dict[int, slice]]:
        texts, numbers = _VARIABLE.split(zeroed), enumerate(_VARIABLE.finditer(zeroed))
        places = {n: slice(*at.span()) for n, at in numbers if _CODE.match(zeroed, at.start())}
        return self.setdefault(zeroed, (b"#".join(texts).decode(), texts, places))


def _shortened(line: str) -> bytes:
    return _HEX_TAIL.sub(b"000000", line.encode())


def _first_line(error: str | None) -> str:
    return (error or "")[:_PREFIX].lstrip().partition("\n")[0]


def _ending(error: str | None) -> int:
    return hash((error or "").lstrip().removeprefix(_first_line(error)))


async def _dead_rows(store: Store, queue: str, after: int, tasks: dict[int, str]) -> list[_Row]:
    errors = await dead_errors(Records(store), queue, _BATCH, after)
    return [
        (
            n,
            _first_line(text),
            "",
            tasks.get(n, ""),
            at,
            _ending(text) if len(text) < _PREFIX else None,
        )
        for (n, text), at in zip(errors, errors.died_at, strict=True)
    ]


async def _batches(store: Store, queue: str, after: int) -> AsyncIterator[list[_Row]]:
    """Yield dead jobs and kept failures in the order of their ids."""
    pages, dead, kept = raised_pages(store, queue, after), list[_Row](), list[_Row]()
    tasks = {} if outbox_behind(queue) else await tasks_of_dead(store.queue(queue))
    while True:
        dead = dead or await _dead_rows(store, queue, after, tasks)
        if not kept and (page := await anext(pages, None)):
            kept = [
                (
                    r.job_id,
                    _first_line(r.error),
                    r.ref,
                    r.task,
                    int(r.finished_at),
                    _ending(r.error),
                )
                for r in page
            ]
        if not (dead or kept):
            return
        after = min(rows[-1][0] for rows in (dead, kept) if rows)
        yield [row for row in sorted(dead + kept) if row[0] <= after] if kept else dead
        dead, kept = ([row for row in rows if row[0] > after] for rows in (dead, kept))


async def error_groups(store: Store, queue: str) -> list[ErrorGroup]:
    """Group a queue's dead jobs by error, and return the groups, largest first."""
    found: list[_Row] = []
    async for rows in _batches(store, queue, 0):
        found += rows
        if len(found) >= MAX_JOBS:
            break
    endings = await _read_endings(store, queue, [row[0] for row in found if row[5] is None])
    found = [(*row[:5], endings.get(row[0])) if row[5] is None else row for row in found]
    # This takes seconds for `MAX_JOBS`, and the event loop may be an application's.
    return await asyncio.to_thread(_groups, found)


async def _read_endings(store: Store, queue: str, ids: Sequence[int]) -> dict[int, int]:
    """Return the endings of the dead jobs with these ascending ids, as far as the limits allow."""
    endings, size = dict[int, int](), 0
    read = Records(store).reader().preview_jobs
    for job_id in ids:
        if len(endings) >= MOST_COMPARED or size >= MOST_BYTES:
            break
        if job_id not in endings:
            for job in await read(queue, JobState.DEAD, _LOADED_AT_ONCE, job_id - 1):
                endings[job.id] = _ending(job.last_error)
                size += len(job.payload)
    return endings


def retry_groups(jobs: Sequence[Job]) -> list[ErrorGroup]:
    """Group live jobs of one queue by error, and return the groups, largest first."""
    return _groups([*map(_live_row, jobs)])


def retry_members(jobs: Sequence[Job], key: str) -> list[Job]:
    """Return the live jobs that are in a group."""
    ids = {row[0] for row in _in_group(_Patterns(), [*map(_live_row, jobs)], key)}
    return [job for job in jobs if job.id in ids]


def _live_row(job: Job) -> _Row:
    call = call_in(job.payload)
    error = job.last_error or (call.error if call else None)
    return job.id, _first_line(error), "", call.task if call else "", job.created_at, _ending(error)


def _groups(all_rows: Sequence[_Row]) -> list[ErrorGroup]:
    patterns = _Patterns()
    found: dict[tuple[str, str], list[_Row]] = defaultdict(list)
    for row in all_rows:
        found[patterns.of(row[1]), row[3]].append(row)
    groups = []
    for (pattern, task), rows in found.items():
        lines = {row[1] for row in rows}
        merged = len(lines) > MAX_VARIANTS
        codes = patterns.codes(lines) if merged else []
        parts: dict[str, list[_Row]] = defaultdict(list)
        for row in rows:
            parts[patterns.of(row[1], codes) if codes else pattern if merged else row[1]].append(
                row
            )
        for text, some in parts.items():
            by_death = sorted(some, key=itemgetter(4))
            job_id, _, ref, _, last_at, _ = by_death[-1]
            examples = {row[5]: (row[0], row[2]) for row in some if row[5] is not None}
            group = ErrorGroup(
                text=text,
                merged=merged,
                count=len(some),
                last_id=some[-1][0],
                first_at=by_death[0][4],
                last_at=last_at,
                latest=(job_id, ref),
                codes=codes,
                task=task,
                endings=len(examples),
                examples=[*examples.values()][:MAX_VARIANTS],
                has_unread=any(row[5] is None for row in some),
            )
            groups.append(group)
    return sorted(groups, key=lambda group: (-group.count, group.text, group.task))


async def members(
    store: Store,
    queue: str,
    key: str,
    *,
    after: int = 0,
    limit: int = MAX_JOBS,
    died_by: int | None = None,
) -> list[tuple[int, str]]:
    """Return the ids of the dead jobs in a group, in order, each with its ref if it is kept."""
    patterns = _Patterns()
    ids: list[tuple[int, str]] = []
    async for rows in _batches(store, queue, after):
        found = _in_group(patterns, rows, key)
        ids += [(row[0], row[2]) for row in found if died_by is None or row[4] <= died_by]
        if len(ids) >= limit:
            break
    return ids[:limit]


def _in_group(patterns: _Patterns, rows: Sequence[_Row], key: str) -> list[_Row]:
    digest, codes = key[1:].partition("-")[0], {int(n) for n in re.findall("-([0-9]{1,3})", key)}
    groups = [
        (patterns.of(line, codes) if key.startswith("p") else line, task)
        for _, line, _, task, _, _ in rows
    ]
    wanted = {group for group in set(groups) if _digest(*group) == digest}
    return [row for row, group in zip(rows, groups, strict=True) if group in wanted]
