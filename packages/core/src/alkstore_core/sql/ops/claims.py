"""Claim jobs at a cost that does not depend on the size of the backlog.

A claim takes only jobs in the state `ready`, so delayed jobs that have come due must first be
promoted to that state. One cheap query checks for such jobs, and usually finds none.

Each statement promotes at most `CHUNK` jobs, so that a million jobs due at once do not lock the
database for seconds. The first statement goes by due time. If it reaches the limit, a second
promotes the next `CHUNK` by claim order. Every job that is left then sorts behind at least as many
ready jobs as one claim takes, so jobs are still claimed in the right order.
"""

from __future__ import annotations

from bisect import bisect_left
from itertools import accumulate
from operator import itemgetter
from typing import TYPE_CHECKING, Any

from sqlalchemy import and_, case, exists, func, literal_column, or_, select, update

from alkstore_core.integers import I64_MAX
from alkstore_core.spi._claims import PREFETCH_ATTEMPTS, needs_slot
from alkstore_core.sql.dialect import NOW, Elements, later, unindexed
from alkstore_core.sql.expressions import (
    ONE,
    argument,
    as_json,
    claim_order,
    expired,
    job_ids,
    lapsed,
    of_queue,
    unclaimed,
    unexpired,
    up_to,
)
from alkstore_core.sql.ops.dead_letters import bury_ids
from alkstore_core.sql.ops.oversized import fits, report, writable
from alkstore_core.sql.rows import claimed_from_row
from alkstore_core.sql.tables import DELAYED, EXPIRED, PROCESSING, READY, jobs
from alkstore_core.support.sizes import LARGE_PAYLOAD_BYTES

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from sqlalchemy import FromClause, Select, Update
    from sqlalchemy.sql.elements import ColumnElement

    from alkstore_core.sql.op import Op
    from alkstore_core.values import Job

CHUNK = 20_000

EXHAUSTED = "max attempts exceeded"

_due = (jobs.c.state == DELAYED, jobs.c.run_at <= NOW, unexpired)
_past_expiry = (of_queue, jobs.c.state.in_([DELAYED, READY]), expired)


def probes(in_queue: ColumnElement[bool]) -> list[ColumnElement[bool]]:
    """Return three SQL conditions: the queue has due jobs, expired claims, and expired jobs."""

    def some(*conditions: ColumnElement[bool]) -> ColumnElement[bool]:
        return exists(select(jobs.c.id).where(in_queue, *conditions).correlate_except(jobs))

    return [
        some(*_due),
        some(jobs.c.state == PROCESSING, jobs.c.claim_expires_at < NOW),
        # Test the two states separately, because SQLite would build a temporary table for IN.
        or_(some(jobs.c.state == DELAYED, expired), some(jobs.c.state == READY, expired)),
    ]


def can_prefetch(table: FromClause) -> ColumnElement[bool]:
    """Return the SQL form of `may_prefetch`, for a job that is not claimed yet."""
    enough = table.c.max_attempts >= literal_column(str(PREFETCH_ATTEMPTS))
    return and_(table.c.attempts < ONE, enough, table.c.expires_at.is_(None))


PROBE = select(*probes(of_queue))


def _change(chosen: Select[Any], **changes: ColumnElement[Any]) -> Update:
    return update(jobs).where(jobs.c.id.in_(chosen), fits).values(**changes)


SET_ASIDE = _change(up_to("chunk", job_ids(*_past_expiry)), state=EXPIRED)
LAPSED = up_to(
    "chunk",
    select(jobs.c.id, and_(jobs.c.attempts >= jobs.c.max_attempts, unexpired).label("spent"))
    .where(lapsed, fits)
    .order_by(jobs.c.claim_expires_at),
)
REQUEUE_EXPIRED = (
    update(jobs)
    .where(jobs.c.id.in_(select(Elements("ids").integer)))
    .values(state=case((expired, EXPIRED), else_=READY), **unclaimed)
)
REQUEUE_BEST_EXPIRED = _change(
    up_to(
        "chunk",
        job_ids(lapsed, unexpired, jobs.c.attempts < jobs.c.max_attempts).order_by(*claim_order),
    ),
    state=READY,
    **unclaimed,
)

PROMOTE = _change(up_to("chunk", job_ids(of_queue, *_due).order_by(jobs.c.run_at)), state=READY)
PROMOTE_BEST = _change(up_to("chunk", job_ids(of_queue, *_due).order_by(*claim_order)), state=READY)

_claimed: dict[str, ColumnElement[Any]] = {
    "state": PROCESSING,
    "attempts": jobs.c.attempts + ONE,
    "worker_id": argument("worker_id"),
    "claimed_at": NOW,
    "claim_expires_at": later(jobs.c.visibility_timeout_s),
}

_known = {"queue", "state", "worker_id"}

# A job's columns with the values that they will have after the claim. On SQLite, selecting these
# and then updating takes a third of the time of `UPDATE … RETURNING`, which also returns rows in no
# defined order. Omitting the columns that the caller already knows saves another fifth.
as_claimed: list[ColumnElement[Any]] = [
    _claimed.get(name, column) for name, column in jobs.c.items() if name not in _known
]
BEST = up_to(
    "limit",
    select(*as_claimed).where(jobs.c.state == READY, of_queue, unexpired).order_by(*claim_order),
)
# SQLite takes the length of a blob from the row header, without reading the blob.
payload_size: ColumnElement[int] = func.length(jobs.c.payload)
_if_small = case((payload_size <= argument("share"), jobs.c.payload))
as_claimed_if_small: list[ColumnElement[Any]] = [
    _if_small if column is jobs.c.payload else column for column in as_claimed
]
SIZES = BEST.with_only_columns(payload_size.label("size"))
BEST_IF_SMALL = BEST.with_only_columns(*as_claimed_if_small)
FITTING_SIZES = SIZES.where(fits)
FITTING_IF_SMALL = BEST_IF_SMALL.where(fits)
DUE_OVERSIZED = up_to("chunk", select(jobs.c.id, payload_size).where(of_queue, *_due, ~fits))
SMALL_BY_ID = select(jobs.c.queue, *as_claimed).where(
    jobs.c.id.in_(select(Elements("ids").integer)),
    unindexed(jobs.c.state) == READY,
    can_prefetch(jobs),
    payload_size <= argument("share"),
)
CLAIM = update(jobs).where(jobs.c.id == argument("id")).values(_claimed)
# OR FAIL is faster, because SQLite then keeps no journal to undo just this statement. That is safe:
# after any error the driver rolls back the whole transaction.
CLAIM_MANY = (
    update(jobs)
    .prefix_with("OR FAIL", dialect="sqlite")
    .where(jobs.c.id.in_(select(Elements("ids").integer)))
    .values(_claimed)
)


def claim(queue: str, worker_id: str, limit: int) -> Op[list[Job]]:
    """Claim up to `limit` jobs in claim order. No two callers get the same job."""
    found = yield from choose(queue, worker_id, limit, None)
    yield from take(found, worker_id)
    return found


def choose(
    queue: str,
    worker_id: str,
    limit: int,
    max_bytes: int | None,
    size_limit: Mapping[str, Any] | None = None,
) -> Op[list[Job]]:
    """Return the jobs that `claim` would take, as they will be after `take`.

    Stop after the job that brings the payloads to `max_bytes`. `size_limit` is `Oversized.limit`.
    """
    (flags,) = (yield PROBE, {"queue": queue}).rows
    if any(flags):
        yield from prepare(queue, max(limit, CHUNK), *flags)
    while True:
        rows = yield from _best(queue, limit, max_bytes, size_limit)
        found = [claimed_from_row(row, queue, worker_id) for row in rows]
        exhausted = [job.id for job in found if job.attempts > job.max_attempts]
        if not exhausted:
            return found
        # These jobs were pending with no attempts left, which happens only to jobs copied from
        # another store. Dead-letter them and read again.
        yield from bury_ids(exhausted, EXHAUSTED)


def prepare(queue: str, count: int, due: bool, lapses: bool, expiries: bool) -> Op[None]:
    """Update job states before a claim: mark expired jobs, and make claimable jobs `ready`.

    If there are more than `count` claimable jobs, at least the first `count` become ready. The
    flags say whether the queue has due jobs, expired claims and expired jobs.
    """
    chunk = {"queue": queue, "chunk": count, "writable": writable()}
    if expiries:
        yield SET_ASIDE, chunk
    if lapses:
        yield from _requeue_expired(chunk)
    if not due:
        return
    if (promoted := (yield PROMOTE, chunk).count) == count:
        yield PROMOTE_BEST, chunk
    elif not promoted:
        for job_id, size in (yield DUE_OVERSIZED, chunk).rows:
            report(queue, job_id, size)


def claim_ids(ids: Sequence[int], worker_id: str, max_bytes: int) -> Op[list[Job]]:
    """Claim those of these jobs that are ready, may be prefetched and are small enough."""
    rows = (yield SMALL_BY_ID, {"ids": as_json(ids), "share": max_bytes}).rows
    found = [claimed_from_row(row[1:], row[0], worker_id) for row in rows]
    yield from take(found, worker_id)
    return found


def take(found: Sequence[Job], worker_id: str) -> Op[None]:
    """Mark the jobs as claimed in the database. The `found` objects already have the new values."""
    if len(found) == 1:
        yield CLAIM, {"id": found[0].id, "worker_id": worker_id}
    elif found:
        yield CLAIM_MANY, {"ids": as_json([job.id for job in found]), "worker_id": worker_id}


def slots_left(slots: int | None, found: Sequence[Job], excluded: Collection[str] = ()) -> int:
    """Return how many more jobs that must not be prefetched a call may take after `found`."""
    return I64_MAX if slots is None else slots - sum([needs_slot(job, excluded) for job in found])


def reaches(found: Sequence[Job], max_bytes: int | None) -> bool:
    """Return whether the payloads total at least `max_bytes`, which ends a claim early."""
    return max_bytes is not None and bytes_left(found, max_bytes) <= 0


def bytes_left(found: Sequence[Job], max_bytes: int) -> int:
    """Return how many more bytes a call may take after `found`. An unread payload uses them all."""
    unread = max_bytes if max_bytes < I64_MAX else 0
    return max_bytes - sum([len(job.payload) or unread for job in found])


def largest_read(max_bytes: int | None) -> int:
    """Return the size of the largest payload that a claim reads. It leaves larger ones empty."""
    return I64_MAX if max_bytes is None else max(max_bytes, LARGE_PAYLOAD_BYTES)


def _best(
    queue: str, limit: int, max_bytes: int | None, size_limit: Mapping[str, Any] | None
) -> Op[list[tuple[Any, ...]]]:
    """Read the next `limit` ready jobs, or fewer if their payloads reach `max_bytes`.

    If no payload exceeds `max_bytes // limit`, one query is enough. Otherwise read the sizes first.
    """
    best = {"queue": queue, "limit": limit}
    if max_bytes is None:
        return (yield BEST, best).rows
    if_small, sizes = BEST_IF_SMALL, SIZES
    if size_limit:
        if_small, sizes, best = FITTING_IF_SMALL, FITTING_SIZES, {**best, **size_limit}
    if limit > 1:
        rows = (yield if_small, {**best, "share": max_bytes // limit}).rows
        if None not in map(itemgetter(1), rows):
            return rows
        totals = list(accumulate(size for (size,) in (yield sizes, best).rows))
        best["limit"] = min(bisect_left(totals, max_bytes) + 1, limit)
    return (yield if_small, {**best, "share": largest_read(max_bytes)}).rows


def _requeue_expired(chunk: dict[str, Any]) -> Op[None]:
    """Requeue the jobs whose claims have expired.

    A job past its own expiry is marked as expired instead, and one that is out of attempts is
    dead-lettered.
    """
    rows = (yield LAPSED, chunk).rows
    yield from bury_ids([id_ for id_, exhausted in rows if exhausted], EXHAUSTED)
    yield REQUEUE_EXPIRED, {"ids": as_json(id_ for id_, exhausted in rows if not exhausted)}
    if len(rows) == chunk["chunk"]:
        yield REQUEUE_BEST_EXPIRED, chunk
