"""Store, read and delete finished jobs."""

from __future__ import annotations

import functools
from itertools import accumulate, chain
from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import (
    JSON,
    BigInteger,
    Text,
    bindparam,
    cast,
    delete,
    func,
    literal_column,
    null,
    select,
)

from alkstore_core.spi import FinishedJob
from alkstore_core.sql.dialect import NOW, Bytes, Elements, by_dialect, in_rows, upsert
from alkstore_core.sql.expressions import ZERO, as_json, up_to
from alkstore_core.sql.tables import finished_jobs

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from sqlalchemy import ColumnCollection, Select
    from sqlalchemy.dialects.postgresql import Insert
    from sqlalchemy.sql.elements import ColumnElement

    from alkstore_core.sql.op import Op

MAX_ROWS: Final = 64
"""The most jobs that one statement stores. Each power of two up to this has a statement."""

_c = finished_jobs.c
_JSON: Final = ("arguments", "headers", "details")

is_kept: ColumnElement[bool] = _c.keep_until + ZERO > NOW
"""The job is not past its time. The sum keeps planners from choosing the index for pruning."""

columns: dict[str, ColumnElement[Any]] = {
    c.name: by_dialect(cast(c, Text), sqlite=c).label(c.name) if c.name in _JSON else c for c in _c
}
"""The fields of `FinishedJob`. JSON is read as text, which no driver decodes."""


def as_row(given: Iterable[ColumnElement[Any]]) -> dict[str, ColumnElement[Any]]:
    """Return the values to insert, from a text or number for each column."""
    return {
        name: by_dialect(cast(value, JSON), sqlite=value) if name in _JSON else value
        for name, value in zip(FinishedJob._fields, given, strict=True)
    }


def replacing(new: Insert) -> Insert:
    """Make an insert replace the stored jobs that have the same refs."""
    changed = {c.name: new.excluded[c.name] for c in _c if c is not _c.ref}
    return new.on_conflict_do_update(index_elements=[_c.ref], set_=changed)


def from_jobs(
    job: ColumnCollection[str, Any], ref: ColumnElement[str], sent: Iterable[ColumnElement[Any]]
) -> Select[Any]:
    """Select the rows of `PlainFinish` jobs. `sent` has their two times and `shared` columns."""
    *times, task, queue, keep_until, details = sent
    text = func.convert_from(job.payload, literal_column("'UTF8'"))
    given = (
        *(ref, job.id, task, queue, literal_column("'succeeded'", Text)),
        *(by_dialect(text, sqlite=cast(job.payload, Text)), literal_column("'{}'", Text)),
        *(job.priority, job.attempts, job.worker_id, job.last_error, job.created_at),
        *(*times, keep_until, details),
    )
    return select(*as_row(given).values())


def keep_rows(rows: Select[Any]) -> Insert:
    """Build the statement that stores the selected rows."""
    return replacing(upsert(finished_jobs).from_select(list(_c), rows))


@functools.cache
def _keep(count: int) -> tuple[Insert, list[str]]:
    """Build the statement that stores `count` jobs, and list its parameters in row order.

    On SQLite, a parameter for each value is three times as fast as one JSON array.
    """
    rows = [
        [bindparam(f"{c.name}_{row}", type_=Text if c.name in _JSON else c.type) for c in _c]
        for row in range(count)
    ]
    new = upsert(finished_jobs).values([as_row(row) for row in rows])
    return replacing(new), [value.key for row in rows for value in row]


KEEP_TWO = _keep(2)[0]

_by_ref = in_rows(_c.ref, select(Elements("refs").text))
_brief = columns | {"arguments": literal_column("'null'", Text), "details": null()}
GET = select(*columns.values()).where(_by_ref, is_kept)
GET_BRIEF = select(*_brief.values()).where(_by_ref, is_kept)
FORGET = delete(finished_jobs).where(_by_ref)


def _size(name: str) -> ColumnElement[int]:
    size = by_dialect(func.octet_length(columns[name]), sqlite=func.length(cast(_c[name], Bytes)))
    return cast(func.coalesce(size, ZERO), BigInteger)


size: ColumnElement[int] = _size("arguments") + _size("details")
_sizes = select(_c.ref, size)
SCAN = up_to(
    "limit", _sizes.where(_c.ref > bindparam("after", type_=Text), is_kept).order_by(_c.ref)
)

_old = up_to("limit", select(_c.ref).where(_c.keep_until <= NOW).order_by(_c.keep_until))
# `pg_column_size` does not read a large value.
_stored = func.pg_column_size(_c.arguments) + func.coalesce(func.pg_column_size(_c.details), ZERO)
FIND_OLD = _old.add_columns(by_dialect(_stored, sqlite=size))
PRUNE = delete(finished_jobs).where(
    in_rows(_c.ref, _old.correlate(None).with_for_update(skip_locked=True))
)


def keep(jobs: Sequence[FinishedJob]) -> Op[None]:
    """Store finished jobs."""
    # Postgres rejects a statement that writes the same row twice.
    rows, start = list({job.ref: job for job in jobs}.values()), 0
    while start < len(rows):
        count = min(MAX_ROWS, 2 ** ((len(rows) - start).bit_length() - 1))
        statement, names = _keep(count)
        yield statement, dict(zip(names, chain(*rows[start : start + count]), strict=True))
        start += count


def get(refs: Sequence[str], brief: bool) -> Op[list[FinishedJob]]:
    """Read the jobs with these refs."""
    rows = (yield GET_BRIEF if brief else GET, {"refs": as_json(refs)}).rows
    return [FinishedJob(*row) for row in rows]


def scan(after: str, limit: int, max_bytes: int) -> Op[list[FinishedJob]]:
    """Read a page of jobs in the order of their refs."""
    while rows := (yield SCAN, {"after": after, "limit": limit}).rows:
        count = 1 + sum(total < max_bytes for total in accumulate(size for _, size in rows))
        refs = [ref for ref, _ in rows[:count]]
        if found := (yield from get(refs, brief=False)):
            return sorted(found, key=lambda job: job.ref)
        after = refs[-1]  # They were deleted between the two statements.
    return []


def forget(refs: Sequence[str]) -> Op[int]:
    """Delete the jobs with these refs."""
    return (yield FORGET, {"refs": as_json(refs)}).count


def find_old(limit: int) -> Op[list[tuple[str, int]]]:
    """Return the refs and sizes of jobs that are past their time, oldest first."""
    return [(ref, size or 0) for ref, size in (yield FIND_OLD, {"limit": limit}).rows]


def prune(limit: int) -> Op[int]:
    """Delete jobs that are past their time, oldest first."""
    return (yield PRUNE, {"limit": limit}).count
