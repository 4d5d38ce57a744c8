"""Claim from many queues in a few statements, on a database with a single writer.

A *share* is a group of queues with a limit on the total number of jobs to claim from them. One
statement reads the sort keys of each queue's first jobs from the index, and Python merges them.
More of a queue is read only if all the jobs read from it so far were chosen.
"""

from __future__ import annotations

import json
from bisect import bisect_left
from collections import Counter, defaultdict
from itertools import accumulate
from typing import TYPE_CHECKING, Any

from sqlalchemy import func, or_, select

from alkstore_core.spi import Claimed
from alkstore_core.spi._claims import needs_slot
from alkstore_core.sql.dialect import Elements
from alkstore_core.sql.expressions import as_json, claim_order, unexpired, up_to
from alkstore_core.sql.ops import claims
from alkstore_core.sql.ops.dead_letters import bury_ids
from alkstore_core.sql.ops.oversized import fits
from alkstore_core.sql.rows import claimed_from_row
from alkstore_core.sql.tables import READY, jobs

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from sqlalchemy import Select
    from sqlalchemy.sql.elements import ColumnElement

    from alkstore_core.spi import Share
    from alkstore_core.sql.op import Op
    from alkstore_core.sql.ops.oversized import Oversized
    from alkstore_core.values import Job

    Candidate = tuple[int, int, int, str]
    """A ready job's negated priority, `run_at`, id and queue. These sort in claim order."""

_queues = Elements("queues")
_in_queue = jobs.c.queue == _queues.text
_probes = claims.probes(_in_queue)


def _candidates(*conditions: ColumnElement[bool]) -> Select[Any]:
    first = up_to(
        "depth",
        select(_queues.ordinal, jobs.c.priority, jobs.c.run_at, jobs.c.id)
        .where(jobs.c.state == READY, _in_queue, unexpired, *conditions)
        .order_by(*claim_order)
        .correlate(_queues.table),
    ).subquery("first")
    keys = select(func.group_concat(func.json_array(*first.c))).scalar_subquery()
    # Aggregate the results into one row of JSON. `sqlite3` has to reacquire the GIL for each row,
    # and there may be a thousand queues.
    return select(
        select(func.group_concat(func.json_array(_queues.ordinal, *_probes)))
        .select_from(_queues.table)
        .where(or_(*_probes))
        .scalar_subquery(),
        select(func.group_concat(keys)).select_from(_queues.table).scalar_subquery(),
    )


CANDIDATES = _candidates()
FITTING_CANDIDATES = _candidates(fits)

_chosen = jobs.c.id.in_(select(Elements("ids").integer))
READ = select(*claims.as_claimed).where(_chosen)
READ_IF_SMALL = select(*claims.as_claimed_if_small).where(_chosen)
SIZES = select(jobs.c.id, claims.payload_size).where(_chosen)


def claim_many(
    oversized: Oversized,
    shares: Sequence[Share],
    worker_id: str,
    max_bytes: int | None,
    excluded: Collection[str] | None = None,
    slots: int = 0,
) -> Op[Claimed]:
    """Claim up to each `Share`'s limit from its queues, in claim order.

    Stop early once the payloads total `max_bytes`. With `excluded`, work as `claim_ahead`.
    """
    while True:
        found, left = yield from _find(shares, worker_id, max_bytes, oversized.limit)
        if not found or (last := found[-1]).payload:  # An unread payload ends a claim.
            break
        ((_, size),) = (yield SIZES, {"ids": as_json([last.id])}).rows
        if not oversized.passes_over(last.queue, last.id, size):
            break
    if oversized.limit:
        oversized.note(queue for share in shares for queue in share.queues)
    if excluded is not None:
        found = _within_slots(found, shares, excluded, slots)
    yield from claims.take(found, worker_id)
    for job in found if left else ():
        if job.queue in left:
            left[job.queue] -= 1
    return Claimed(found, [queue for queue, count in left.items() if not count])


def _within_slots(
    found: list[Job], shares: Sequence[Share], excluded: Collection[str], slots: int
) -> list[Job]:
    """Stop each share before its first job that needs a slot and gets none."""
    taken: list[Job] = []
    stopped: Collection[str] = ()
    for job in found:
        if job.queue in stopped:
            continue
        if needs_slot(job, excluded) and (slots := slots - 1) < 0:
            stopped = next(share.queues for share in shares if job.queue in share.queues)
        else:
            taken.append(job)
    return taken


def _find(
    shares: Sequence[Share], worker_id: str, max_bytes: int | None, size_limit: Mapping[str, Any]
) -> Op[tuple[list[Job], dict[str, int]]]:
    """Read the jobs to claim. Also return the lengths of the queues that were read to the end."""
    if len(shares) == 1 and len(shares[0].queues) == 1:
        ((queue, most),) = shares[0].queues.items()
        found = yield from claims.choose(queue, worker_id, most, max_bytes, size_limit)
        drained = len(found) < most and not claims.reaches(found, max_bytes)
        return found, {queue: len(found)} if drained else {}
    while True:
        chosen, left = yield from _choose(shares, size_limit)
        rows = yield from _read([job_id for _, _, job_id, _ in chosen], max_bytes)
        found = [
            claimed_from_row(rows[job_id], queue, worker_id)
            for _, _, job_id, queue in chosen[: len(rows)]
        ]
        exhausted = [job.id for job in found if job.attempts > job.max_attempts]
        if not exhausted:
            return found, left
        yield from bury_ids(exhausted, claims.EXHAUSTED)


def _choose(
    shares: Sequence[Share], size_limit: Mapping[str, Any]
) -> Op[tuple[list[Candidate], dict[str, int]]]:
    """Choose the jobs to claim for each `Share`, a group of queues with one limit.

    Also return the number of ready jobs in each queue whose ready jobs were all read.
    """
    lengths: dict[str, int] = {}
    best: list[list[Candidate]] = [[] for _ in shares]
    unread = {n: list(share.queues) for n, share in enumerate(shares) if share.queues}
    depths = dict.fromkeys(unread, 0)
    needed = max([share.limit for share in shares], default=0)
    while unread:
        by_depth: dict[int, list[str]] = defaultdict(list)
        for n, queues in unread.items():
            limit = shares[n].limit
            depths[n] = min(limit, max(1, 3 * depths[n], 2 * limit // len(queues)))
            by_depth[depths[n]] += queues
        first: dict[str, list[Candidate]] = {}
        for depth, queues in by_depth.items():
            found = yield from _first_jobs(queues, depth, needed, size_limit)
            lengths.update({queue: len(some) for queue, some in found.items() if len(some) < depth})
            first.update(found)
        needed = 0
        for n, queues in list(unread.items()):
            caps, limit = shares[n]
            if len(caps) == 1:
                # This group has only one queue, so its first jobs need no merging.
                best[n] = first[queues[0]][: caps[queues[0]]]
                del unread[n]
                continue
            merged = [job for job in best[n] if job[3] not in first]
            merged += [job for queue in queues for job in first[queue][: caps[queue]]]
            best[n] = sorted(merged)[:limit]
            # Read more of a queue only if every job read from it is among the best `limit - 1` so
            # far. Otherwise its unread jobs would sort too late to be chosen.
            ahead = [job[3] for job in best[n][: limit - 1]]
            counts = Counter(ahead).items() if ahead else ()
            unread[n] = [queue for queue, count in counts if count == depths[n] < caps[queue]]
            if not unread[n]:
                del unread[n]
    return [job for chosen in best for job in chosen], lengths


def _first_jobs(
    queues: Sequence[str], depth: int, needed: int, size_limit: Mapping[str, Any]
) -> Op[dict[str, list[Candidate]]]:
    """Return the sort keys of the first `depth` ready jobs of each queue.

    If `needed` is positive, first move each queue's due jobs to the ready state: at least `needed`
    of them, if it has that many.
    """
    given = {"queues": as_json(queues), "depth": depth, **size_limit}
    candidates = FITTING_CANDIDATES if size_limit else CANDIDATES
    ((pending, keys),) = (yield candidates, given).rows
    if pending is not None and needed:
        unprepared = json.loads(f"[{pending}]")
        # Divide `CHUNK` among the queues, so that the write lock is held no longer than in a claim
        # from a single queue.
        count = max(needed, claims.CHUNK // len(unprepared))
        for n, *flags in unprepared:
            yield from claims.prepare(queues[n], count, *flags)
        ((_, keys),) = (yield candidates, given).rows
    rows = json.loads(f"[{keys or ''}]")
    first: dict[str, list[Candidate]] = {queue: [] for queue in queues}
    for job in sorted([(-priority, run_at, id_, queues[n]) for n, priority, run_at, id_ in rows]):
        first[job[3]].append(job)
    return first


def _read(ids: list[int], max_bytes: int | None) -> Op[dict[int, tuple[Any, ...]]]:
    """Read jobs in the order of `ids` until the payloads reach `max_bytes`. Return rows by id."""
    if not ids:
        return {}
    given = {"ids": as_json(ids)}
    if max_bytes is None:
        return {row[0]: row for row in (yield READ, given).rows}
    rows = (yield READ_IF_SMALL, {**given, "share": max_bytes // len(ids)}).rows
    if not all(row[1] is not None for row in rows):
        sizes = {row[0]: row[1] for row in (yield SIZES, given).rows}
        totals = list(accumulate(sizes[job_id] for job_id in ids))
        given = {"ids": as_json(ids[: bisect_left(totals, max_bytes) + 1])}
        rows = (yield READ_IF_SMALL, {**given, "share": claims.largest_read(max_bytes)}).rows
    return {row[0]: row for row in rows}
