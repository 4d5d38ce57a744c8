"""Merge several callers' operations into one for group commit.

Fifty concurrent enqueues then cost one statement. Only operations whose result is the same when
merged are listed here. If a merged operation fails, its calls run separately, so that the error
reaches only the caller that caused it.
"""

from __future__ import annotations

from itertools import chain, islice
from operator import attrgetter, itemgetter
from typing import TYPE_CHECKING, Any, NamedTuple

from sqlalchemy import case, func, insert, select

from alkstore_core.sql.dialect import NOW, Elements, later
from alkstore_core.sql.expressions import ZERO, argument, as_json, many_claims
from alkstore_core.sql.ops import queues, streams
from alkstore_core.sql.ops.bulk import COPIED
from alkstore_core.sql.rows import ascending
from alkstore_core.sql.tables import DELAYED, READY, jobs

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence, Sized

    from alkstore_core.jobspec import JobSpec
    from alkstore_core.spi import Claim, Entry
    from alkstore_core.sql.op import Op

Arguments = tuple[Any, ...]


class Merge(NamedTuple):
    """Describes how to combine several calls of one database operation into a single call."""

    key: Callable[[Arguments], Hashable]
    """Returns a key for a call's arguments. Calls with equal keys may be merged."""

    run: Callable[[Sequence[Arguments]], Op[list[Any]]]
    """The merged operation. It returns each call's result, in order."""

    size: Callable[[Arguments], int] = lambda _: 0
    """Estimates the bytes that one call adds to the merged statement."""


_ROW_BYTES = 64


def jobs_size(arguments: Arguments) -> int:
    """Estimate the bytes of an `insert_jobs` call."""
    _, payloads, spec = arguments
    return sum(map(len, payloads)) + len(payloads) * (_ROW_BYTES + len(spec.headers or ""))


def events_size(arguments: Arguments) -> int:
    """Estimate the bytes of an `append` call."""
    return sum(
        _ROW_BYTES + len(payload) + len(key or "") + len(headers or "")
        for payload, key, headers in arguments[1]
    )


def split_ids(ids: Iterable[int], batches: Iterable[Sized]) -> list[list[int]]:
    """Split the ids of a merged insert into consecutive slices, one for each call."""
    remaining = iter(ids)
    return [list(islice(remaining, len(batch))) for batch in batches]


_options = attrgetter("headers", "delay", "run_at", "expires", *COPIED)

_jobs = Elements("jobs")
_delay, _run_at, _expires = map(_jobs.integer_at, (2, 3, 4))
_values: dict[str, Any] = {
    "queue": argument("queue"),
    "payload": _jobs.blob_at(0),
    "headers": _jobs.text_at(1),
    "state": case((_delay > ZERO, DELAYED), (_run_at > NOW, DELAYED), else_=READY),
    "run_at": func.coalesce(later(_delay), _run_at, NOW),
    "created_at": NOW,
    "expires_at": later(_expires),
    "attempts": ZERO,
    **{name: _jobs.integer_at(position) for position, name in enumerate(COPIED, 5)},
}

INSERT_MIXED = (
    insert(jobs)
    .from_select(list(_values), select(*_values.values()).order_by(_jobs.ordinal))
    .returning(jobs.c.id)
)
"""Inserts jobs that each have their own options and headers."""


def insert_together(calls: Sequence[tuple[str, Sequence[bytes], JobSpec]]) -> Op[list[list[int]]]:
    """Run several `insert_jobs` calls for one queue."""
    queue, _, spec = calls[0]
    if all(call[2] is spec or call[2] == spec for call in calls):
        payloads = [payload for call in calls for payload in call[1]]
        ids = yield from queues.insert_jobs(queue, payloads, spec)
    else:
        rows = [(payload.decode(), *_options(call[2])) for call in calls for payload in call[1]]
        result = yield INSERT_MIXED, {"queue": queue, "jobs": as_json(rows)}
        ids = ascending(result, len(rows))
    return split_ids(ids, (call[1] for call in calls))


def _append(calls: Sequence[tuple[str, Sequence[Entry]]]) -> Op[list[list[int]]]:
    entries = list(chain.from_iterable(call[1] for call in calls))
    offsets = yield from streams.append(calls[0][0], entries)
    return split_ids(offsets, (call[1] for call in calls))


ACK_EACH = queues.ACK_MANY.returning(jobs.c.id)


def _ack(calls: Sequence[tuple[str, Sequence[Claim]]]) -> Op[list[int]]:
    claims = {claim for call in calls for claim in call[1]}
    acked: set[tuple[int, int]] = set()
    for row in many_claims(calls[0][0], claims):
        acked.update((id_, row["attempt"]) for (id_,) in (yield ACK_EACH, row).rows)
    # If two calls have the same claim, it counts for the first, as if they had run in order.
    counts: list[int] = []
    for _, wanted in calls:
        mine = acked.intersection(wanted)
        acked -= mine
        counts.append(len(mine))
    return counts


MERGES: Mapping[Callable[..., Op[Any]], Merge] = {
    queues.insert_jobs: Merge(itemgetter(0), insert_together, jobs_size),
    queues.ack: Merge(itemgetter(0), _ack),
    streams.append: Merge(itemgetter(0), _append, events_size),
}
