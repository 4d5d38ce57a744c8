"""Claim jobs, in a single statement unless jobs have come due since the last claim.

It takes from the ready jobs only and passes over rows that another claim is just taking. What
came due meanwhile has to be made ready before, or the order would not hold; so the statement
takes nothing when there is any, and returns a row of nulls to say so. Each step is a
transaction of its own, holding its locks for one statement, in the order of ids: workers of one
queue wait for each other's steps, never in a circle.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from sqlalchemy import and_, case, delete, func, insert, not_, null, or_, select, update

from alkstore_core.spi import CLAIM_BYTES
from alkstore_core.sql.dialect import FOREVER, NOW, Elements, later, unindexed
from alkstore_core.sql.expressions import (
    ONE,
    ZERO,
    argument,
    as_json,
    claim_order,
    expired,
    of_queue,
    unclaimed,
    up_to,
)
from alkstore_core.sql.ops.claims import CHUNK, EXHAUSTED
from alkstore_core.sql.ops.dead_letters import as_dead
from alkstore_core.sql.rows import claimed_from_row
from alkstore_core.sql.tables import DELAYED, EXPIRED, PROCESSING, READY, dead_jobs, jobs
from alkstore_postgres._ops.claim_cursor import (
    MADE_READY,
    MARK,
    MARK_IF_SLOW,
    SLOW_SECONDS,
    behind,
    newcomer,
)
from alkstore_postgres._ops.expressions import among, in_index_order, locked, materialized

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from sqlalchemy import CTE, CompoundSelect, Insert, ScalarSelect, Update
    from sqlalchemy.sql.elements import ColumnElement

    from alkstore_core.sql.op import Op
    from alkstore_core.values import Job
    from alkstore_postgres._ops.claim_cursor import Fronts


def _first(*order: ColumnElement[Any], where: Sequence[ColumnElement[bool]]) -> ScalarSelect[Any]:
    """The first row of an index. A plain EXISTS may become a scan past all that does not match."""
    found = select(jobs.c.id).where(of_queue, *where).order_by(*order).correlate(None)
    return found.limit(ONE).offset(ZERO).scalar_subquery()


# Each look ends at the present: behind it stand all claims that are live, and those that were
# acked and whose rows an old snapshot keeps from being cleared away.
_due = _first(jobs.c.run_at, where=[jobs.c.state == DELAYED, jobs.c.run_at <= NOW])
_lapsed = _first(
    jobs.c.claim_expires_at, where=[jobs.c.state == PROCESSING, jobs.c.claim_expires_at < NOW]
)
_ready_expired = _first(jobs.c.expires_at, where=[jobs.c.state == READY, expired])
_delayed_expired = _first(jobs.c.expires_at, where=[jobs.c.state == DELAYED, expired])

# Not as an OR: that the planner may read as two ranges of an index, all of both, and sort them.
_unexpired = func.coalesce(jobs.c.expires_at, FOREVER) > NOW

# Ready all the same: another worker was faster to make what came due ready.
_next_ready = in_index_order(
    select(jobs.c.id).where(jobs.c.state == READY, of_queue, _unexpired).order_by(*claim_order),
    jobs,
)
_ready = _next_ready.limit(ONE).offset(ZERO).scalar_subquery()

PROBE = select(
    _due.is_not(None),
    _lapsed.is_not(None),
    or_(_ready_expired.is_not(None), _delayed_expired.is_not(None)),
    _ready.is_not(None),
)

_claimed: dict[str, ColumnElement[Any]] = {
    "state": PROCESSING,
    "attempts": jobs.c.attempts + ONE,
    "worker_id": argument("worker_id"),
    "claimed_at": NOW,
    "claim_expires_at": later(jobs.c.visibility_timeout_s),
}


_returned = [column for column in jobs.c if column.name not in {"queue", "state", "worker_id"}]


def _take(
    *conditions: ColumnElement[bool], mark: ColumnElement[Any], sized: bool = False
) -> Update:
    best = up_to("limit", _next_ready.where(*conditions))
    best = best.with_for_update(of=jobs, skip_locked=True)
    if sized:
        # The length of a TOASTed value is in its pointer, so this reads no large payload.
        size = func.octet_length(jobs.c.payload).label("size")
        rows = best.add_columns(size).subquery("candidates").c
        # The rows arrive in claim order; an ORDER BY in the window would sort them again.
        total = func.sum(rows.size).over(rows=(None, 0))
        totals = select(rows.id, (total - rows.size).label("ahead")).subquery("totals").c
        best = select(totals.id).where(totals.ahead < argument("max_bytes"))
    # Materialised: joined into the change, the choice could be made again and take more.
    taken = materialized(best, "best")
    return (
        update(jobs)
        .where(among(jobs.c.id, taken))
        .values(_claimed)
        .returning(*_returned, mark.label("mark"))
    )


_nothing_due = [due.is_(None) for due in (_due, _lapsed, _ready_expired, _delayed_expired)]
# By its own index, whatever the planner believes of the others: they lead past all that is done.
_newcomer = (
    select(jobs.c.id)
    .where(
        unindexed(jobs.c.queue) == argument("queue"),
        jobs.c.state == READY,
        _unexpired,
        *newcomer,
    )
    .order_by(MADE_READY)
    .limit(ONE)
    .offset(ZERO)
    .scalar_subquery()
)


def _take_unless_due(*, sized: bool = False) -> CompoundSelect[Any]:
    """Claim jobs, or return one row of nulls if some must be made ready or set aside first."""
    checked = materialized(select(and_(*_nothing_due).label("clear")), "checked")
    taken = _take(select(checked.c["clear"]).scalar_subquery(), mark=MARK_IF_SLOW, sized=sized).cte(
        "taken"
    )
    nulls = select(*(null().label(f"no_{n}") for n in range(len(taken.c))))
    return select(taken).union_all(nulls.where(not_(checked.c["clear"])))


CLAIM = _take_unless_due()
CLAIM_ANYWAY = _take(mark=null())
CLAIM_BEHIND = _take(*_nothing_due, _newcomer.is_(None), behind, mark=MARK)

CLAIM_SIZED = _take_unless_due(sized=True)
CLAIM_ANYWAY_SIZED = _take(mark=null(), sized=True)
CLAIM_BEHIND_SIZED = _take(*_nothing_due, _newcomer.is_(None), behind, mark=MARK, sized=True)


def _locked(
    state: ColumnElement[str],
    *conditions: ColumnElement[bool],
    by: Sequence[ColumnElement[Any]],
) -> CTE:
    """Some rows of a state, best `by` first, locked in the order of their ids.

    The conditions are asked again once a row is locked: somebody may have changed it meanwhile.
    """
    first = select(jobs.c.id).where(of_queue, jobs.c.state == state, *conditions).order_by(*by)
    chosen = materialized(up_to("chunk", first), "chosen")
    return locked(jobs, among(jobs.c.id, chosen), unindexed(jobs.c.state) == state, *conditions)


def _change(chosen: CTE, **changes: ColumnElement[Any]) -> Update:
    return update(jobs).where(among(jobs.c.id, chosen)).values(**changes)


def _bury(chosen: CTE, **changes: Callable[[CTE], ColumnElement[Any]]) -> Insert:
    gone = delete(jobs).where(among(jobs.c.id, chosen)).returning(*jobs.c).cte("gone")
    dead = {**as_dead(gone), **{name: change(gone) for name, change in changes.items()}}
    return insert(dead_jobs).from_select(list(dead), select(*dead.values()))


# One for each state: so each is a range of the expiry index.
SET_READY_ASIDE = _change(_locked(READY, expired, by=[jobs.c.expires_at]), state=EXPIRED)
SET_DELAYED_ASIDE = _change(_locked(DELAYED, expired, by=[jobs.c.expires_at]), state=EXPIRED)

_by_deadline = (jobs.c.claim_expires_at,)
_late = jobs.c.claim_expires_at < NOW
_spent = jobs.c.attempts >= jobs.c.max_attempts

BURY_LAPSED = _bury(_locked(PROCESSING, _late, _spent, _unexpired, by=_by_deadline))

_back: dict[str, ColumnElement[Any]] = {
    "state": case((expired, EXPIRED), else_=READY),
    **unclaimed,
}
TURN_BACK = _change(
    _locked(PROCESSING, _late, or_(not_(_spent), expired), by=_by_deadline), **_back
)
TURN_BEST_BACK = _change(
    _locked(PROCESSING, _late, not_(_spent), _unexpired, by=claim_order), **_back
)

_reached = jobs.c.run_at <= NOW
PROMOTE = _change(_locked(DELAYED, _reached, _unexpired, by=[jobs.c.run_at]), state=READY)
PROMOTE_BEST = _change(_locked(DELAYED, _reached, _unexpired, by=claim_order), state=READY)

_overdrawn = locked(
    jobs,
    among(jobs.c.id, select(Elements("ids").integer)),
    unindexed(jobs.c.state) == PROCESSING,
)
# As they stood before the claim that found out.
BURY_OVERDRAWN = _bury(
    _overdrawn,
    attempts=lambda gone: gone.c.attempts - ONE,
    **{name: lambda _: null() for name in unclaimed},
)


def claim(
    fronts: Fronts, found: list[Job], queue: str, worker_id: str, limit: int
) -> Op[list[Job]]:
    """Hand out up to `limit` jobs in claim order, each to exactly one caller.

    They are put into `found` as soon as they are claimed: what one step took is taken, also when
    a later one fails. When the op runs again it goes on from there.
    """
    max_bytes = CLAIM_BYTES.get() if limit > 1 else None

    def remaining() -> dict[str, Any] | None:
        """Return the parameters that claim the rest of the batch, or `None` if it is full."""
        room = {"limit": limit - len(found)}
        if max_bytes is not None and room["limit"]:
            room["max_bytes"] = max_bytes - sum(len(job.payload) for job in found)
        return {"queue": queue, "worker_id": worker_id, **room} if min(room.values()) > 0 else None

    if rest := remaining():
        found += yield from _claim_behind(fronts, rest)
    if rest := remaining():
        found += yield from _claim_from_the_beginning(fronts, rest)
    while spent := [job.id for job in found if is_spent(job)]:
        # Pending without an attempt left: only a job loaded from elsewhere stands like that.
        yield BURY_OVERDRAWN, {"ids": as_json(sorted(spent)), "last_error": EXHAUSTED}
        found[:] = [job for job in found if not is_spent(job)]
        if rest := remaining():
            found += yield from _claim_anyway(rest)
    found.sort(key=claim_order_of)
    return found


def _claim_behind(fronts: Fronts, row: Mapping[str, Any]) -> Op[list[Job]]:
    """Go on where the last claim arrived, if there is such a place."""
    front = fronts.get(row["queue"])
    if front is None:
        return []
    statement = CLAIM_BEHIND_SIZED if "max_bytes" in row else CLAIM_BEHIND
    rows = (yield statement, {**row, **front.parameters}).rows
    marked = _marked(rows, row["queue"], row["worker_id"])
    if len(marked) == row["limit"]:
        fronts.put(row["queue"], marked, moved=front)
    else:
        fronts.drop(row["queue"])
    return [job for job, _ in marked]


def _claim_from_the_beginning(fronts: Fronts, row: Mapping[str, Any]) -> Op[list[Job]]:
    queue: str = row["queue"]
    statement = CLAIM_SIZED if "max_bytes" in row else CLAIM
    rows = (yield statement, {**row, "slow": SLOW_SECONDS}).rows
    if not rows:
        return []
    if rows[0][0] is not None:
        if rows[0][-1] is None:
            return _jobs(rows, queue, row["worker_id"])
        marked = _marked(rows, row["queue"], row["worker_id"])
        fronts.put(queue, marked)
        return [job for job, _ in marked]
    flags = (yield PROBE, {"queue": queue}).rows[0]
    if not any(flags):
        return []
    yield from _promote(queue, max(row["limit"], CHUNK), *flags[:3])
    return (yield from _claim_anyway(row))


def _claim_anyway(row: Mapping[str, Any]) -> Op[list[Job]]:
    statement = CLAIM_ANYWAY_SIZED if "max_bytes" in row else CLAIM_ANYWAY
    return _jobs((yield statement, row).rows, row["queue"], row["worker_id"])


def _jobs(rows: Sequence[Sequence[Any]], queue: str, worker_id: str) -> list[Job]:
    """Claimed jobs, in whatever order; their last column is the mark."""
    return [claimed_from_row(row[:-1], queue, worker_id) for row in rows]


def _marked(
    rows: Sequence[Sequence[Any]], queue: str, worker_id: str
) -> list[tuple[Job, int | None]]:
    """Claimed jobs in claim order, each with its mark."""
    marked = [(claimed_from_row(row[:-1], queue, worker_id), row[-1]) for row in rows]
    return sorted(marked, key=lambda each: claim_order_of(each[0]))


def _promote(queue: str, chunk: int, due: bool, lapses: bool, expiries: bool) -> Op[None]:
    """Make ready what came due, bury what has no attempt left, set aside what expired."""
    row = {"queue": queue, "chunk": chunk}
    if expiries:
        yield SET_READY_ASIDE, row
        yield SET_DELAYED_ASIDE, row
    if lapses:
        yield BURY_LAPSED, {**row, "last_error": EXHAUSTED}
        if (yield TURN_BACK, row).count == chunk:
            yield TURN_BEST_BACK, row
    if due and (yield PROMOTE, row).count == chunk:
        yield PROMOTE_BEST, row


def stopped_at_byte_limit(found: Sequence[Job], limit: int) -> bool:
    """Return whether a claim may have locked jobs that it then left in the queue.

    Concurrent claims skipped those jobs, so their workers need another wake.
    """
    max_bytes = CLAIM_BYTES.get()
    if max_bytes is None or len(found) == limit:
        return False
    return sum(len(job.payload) for job in found) >= max_bytes


def is_spent(job: Job) -> bool:
    """Whether a claim has taken a job that had no attempt left."""
    return job.attempts > job.max_attempts


def claim_order_of(job: Job) -> tuple[int, int, int]:
    """What claims sort by."""
    return -job.priority, job.run_at, job.id
