"""Make due jobs ready a few at a time, so that claims keep flowing when many come due together.

To promote a job is to change its state from delayed to ready. A claim needs only the first due jobs
in claim order to be ready. Finding those reads all due jobs, so the store remembers the last job
that it promoted, its `Frontier`. Later claims check cheaply that enough jobs before the frontier
are still ready, and that no job that sorts before it has come due.

That check compares priority and run time but not ids, which the index of delayed jobs lacks. So if
a job commits after its run time, and has the frontier's priority and run time, equal jobs with
higher ids can be claimed before it for up to `LIFE_SECONDS`.
"""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from sqlalchemy import BigInteger, func, literal_column, or_, select, tuple_, union_all, update

from alkstore_core.sql.dialect import FOREVER, NOW, Elements, unindexed
from alkstore_core.sql.expressions import ONE, ZERO, argument, as_json, claim_order, of_queue, up_to
from alkstore_core.sql.ops.claims import CHUNK
from alkstore_core.sql.tables import DELAYED, READY, jobs
from alkstore_postgres._ops.expressions import among, in_index_order, locked, materialized

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from sqlalchemy import CTE, Select
    from sqlalchemy.sql.elements import ColumnElement

    from alkstore_core.sql.op import Op

STEP: Final = 2000
"""The number of due jobs that one claim makes ready, in total over all its queues."""

RESERVE: Final = 4
"""Each batch of due jobs that is made ready is large enough for at least this many claims.

The next batch is made ready when 1/`RESERVE` of those jobs are left, so that concurrent claims do
not run out of jobs.
"""

FEW: Final = 50
"""Queues with fewer due jobs than this are promoted together, in one statement."""

MOST_QUEUES: Final = 100
"""The most queues in `PROMOTE_FEW`. Each takes an entry in the server's shared lock table."""

LIFE_SECONDS: Final = 5.0
"""Seconds for which a saved `Frontier` is used, before all due jobs are read again."""

# This uses COALESCE, because an OR could make the planner read two whole index ranges and sort
# them.
unexpired = func.coalesce(jobs.c.expires_at, FOREVER) > NOW

_seed = literal_column(str(int.from_bytes(b"alk-prep", "big")), BigInteger)
_queue_lock = func.pg_advisory_xact_lock(func.hashtextextended(argument("queue"), _seed))


class Frontier(NamedTuple):
    """The sort key of the last job made ready, in a queue that has more due jobs waiting."""

    priority: int
    run_at: int
    id: int
    found_at: float


def lock_after_promotions(
    chosen: Select[Any] | CTE, state: ColumnElement[str], *conditions: ColumnElement[bool]
) -> CTE:
    """Lock those of the `chosen` jobs that are still in `state` and meet the conditions.

    An advisory lock makes this claim wait while another claim is making jobs of the same queue
    ready, so that it does not miss those jobs. Locked rows are skipped, because otherwise an
    application's open transaction could block the claims of all of a worker's queues.

    After such a wait, Postgres also locks the jobs that the other claim made ready, until this
    statement commits. A claim in that moment skips them, and a later one takes them.
    """
    waited = select(_queue_lock.is_not(None)).scalar_subquery()
    unchanged = (unindexed(jobs.c.state) == state, *conditions)
    return locked(jobs, waited, among(jobs.c.id, chosen), *unchanged, skip=True)


_key = (jobs.c.priority, jobs.c.run_at, jobs.c.id)
_due = (jobs.c.run_at <= NOW, unexpired)


def _promote(by: Sequence[ColumnElement[Any]], *where: ColumnElement[bool]) -> Select[Any]:
    """Build a statement that makes the first `chunk` due jobs ready, in the order `by`.

    It returns one row: the sort key of the chosen job that is last in claim order, and the number
    of jobs chosen.
    """
    first: Select[Any] = select(*_key).where(*where, *_due).order_by(*by)
    chosen = materialized(up_to("chunk", first), "chosen").c
    held = lock_after_promotions(select(chosen.id), DELAYED, *_due)
    promoted = update(jobs).where(among(jobs.c.id, held)).values(state=READY).cte("promoted")
    # The count includes jobs that a concurrent claim made ready while this statement waited for the
    # queue's advisory lock.
    last: Select[Any] = select(*chosen, func.count().over().label("found")).add_cte(promoted)
    return (
        last.order_by(chosen.priority, chosen.run_at.desc(), chosen.id.desc())
        .limit(ONE)
        .offset(ZERO)
    )


_priority, _run_at = argument("priority"), argument("run_at")

PROMOTE = _promote([jobs.c.run_at], of_queue, jobs.c.state == DELAYED)
PROMOTE_BEST = _promote(claim_order, of_queue, jobs.c.state == DELAYED)
# Makes ready the next due jobs that have the same priority and run time as the last job made ready.
# Such jobs were often enqueued together and have nearby ids, so a primary key scan finds them.
PROMOTE_TIED = _promote(
    [jobs.c.id],
    jobs.c.id > argument("id"),
    jobs.c.id <= argument("last_id"),
    unindexed(jobs.c.queue) == argument("queue"),
    unindexed(jobs.c.state) == DELAYED,
    jobs.c.priority + ZERO == _priority,
    jobs.c.run_at + ZERO == _run_at,
)


def _promote_few() -> Select[Any]:
    """Build a statement that makes all due jobs ready in those `queues` that have few of them.

    It returns each such queue and whether it got the queue's advisory lock. The statement takes
    many of these locks, so it never waits for one, which could deadlock.
    """
    queues, most = Elements("queues"), literal_column(str(FEW), BigInteger)
    first = select(jobs.c.id).where(jobs.c.queue == queues.text, jobs.c.state == DELAYED, *_due)
    first = first.order_by(jobs.c.run_at).limit(most).offset(ZERO).correlate(queues.table)
    ids = func.array(first.scalar_subquery()).label("ids")
    due = materialized(select(queues.text.label("queue"), ids), "due").c
    is_ours = func.pg_try_advisory_xact_lock(func.hashtextextended(due.queue, _seed))
    tried = select(*due, is_ours.label("is_ours")).where(func.cardinality(due.ids) < most)
    few = materialized(tried, "few").c
    chosen = among(jobs.c.id, select(func.unnest(few.ids)).where(few.is_ours))
    held = locked(jobs, chosen, unindexed(jobs.c.state) == DELAYED, *_due, skip=True)
    promoted = update(jobs).where(among(jobs.c.id, held)).values(state=READY).cte("promoted")
    return select(few.queue, few.is_ours).add_cte(promoted)


PROMOTE_FEW = _promote_few()


def _ready(*range_: ColumnElement[bool]) -> Select[Any]:
    found = select(jobs.c.id).where(of_queue, jobs.c.state == READY, unexpired, *range_)
    return select(up_to("limit", in_index_order(found.order_by(*claim_order), jobs)).subquery())


def _is_due(*range_: ColumnElement[bool]) -> ColumnElement[bool]:
    found = select(jobs.c.id).where(of_queue, jobs.c.state == DELAYED, *_due, *range_)
    return found.order_by(jobs.c.run_at).limit(ONE).offset(ZERO).scalar_subquery().is_not(None)


_ahead = union_all(
    _ready(jobs.c.priority > _priority),
    _ready(
        jobs.c.priority == _priority,
        tuple_(jobs.c.run_at, jobs.c.id) <= tuple_(_run_at, argument("id")),
    ),
).subquery("ahead")
CHECK_FRONTIER = select(
    select(func.count(_ahead.c.id) >= argument("limit")).scalar_subquery().label("enough"),
    # Check whether any due job sorts before the frontier (the last job made ready). Three separate
    # index ranges avoid reading the many jobs that may have the frontier's own priority and run
    # time.
    or_(
        _is_due(jobs.c.run_at < _run_at, jobs.c.priority >= _priority),
        _is_due(jobs.c.run_at == _run_at, jobs.c.priority > _priority),
        _is_due(jobs.c.run_at > _run_at, jobs.c.priority > _priority),
    ).label("overtaken"),
)


def promote_each(frontiers: dict[str, Frontier], limits: Mapping[str, int]) -> Op[None]:
    """Make the due jobs of each queue in `limits` ready, usually in one statement.

    The effect is that of calling `promote` with each queue and its limit.
    """
    together = [queue for queue in limits if queue not in frontiers]
    alone = [queue for queue in limits if queue in frontiers]
    while len(together) > 1:
        batch, together = together[:MOST_QUEUES], together[MOST_QUEUES:]
        few = {row[0]: row[1] for row in (yield PROMOTE_FEW, {"queues": as_json(batch)}).rows}
        alone += [queue for queue in batch if queue not in few]
        if busy := [queue for queue, is_ours in few.items() if not is_ours]:
            # Wait for the claim that holds the first busy queue's lock. That claim probably holds
            # the other queues' locks too.
            yield from promote(frontiers, busy[0], limits[busy[0]], len(limits))
            together += busy[1:]
    for queue in together + alone:
        yield from promote(frontiers, queue, limits[queue], len(limits))


def promote(frontiers: dict[str, Frontier], queue: str, limit: int, queues: int = 1) -> Op[None]:
    """Make at least the first `limit` due jobs ready, in claim order.

    `queues` is the number of queues for which this claim calls `promote`. The batch size `STEP` is
    divided among them.
    """
    largest = max(CHUNK, limit)
    chunk = min(max(STEP // queues, RESERVE * limit), largest)
    reserve = max(chunk // RESERVE, limit)
    if queue not in frontiers:
        # Usually only a few jobs are due, so first try to make them all ready without sorting.
        rows = (yield PROMOTE, {"queue": queue, "chunk": reserve}).rows
        if not rows or rows[0][-1] < reserve:
            return
    elif (yield from _resume(frontiers, queue, chunk, reserve)):
        return
    while True:
        rows = (yield PROMOTE_BEST, {"queue": queue, "chunk": chunk}).rows
        if not rows or rows[0][-1] < chunk:
            frontiers.pop(queue, None)
            return
        priority, run_at, job_id, _ = rows[0]
        frontier = frontiers[queue] = Frontier(priority, run_at, job_id, time.monotonic())
        # Promote more if too few are ready: open transactions may have locked the chosen jobs, or
        # other claims may already have taken them.
        if chunk == largest or (yield from _check(frontier, queue, reserve))[0]:
            return
        chunk = min(2 * chunk, largest)


def _resume(frontiers: dict[str, Frontier], queue: str, chunk: int, reserve: int) -> Op[bool]:
    """Make more due jobs ready if needed, continuing after the last one (the frontier).

    This avoids reading all due jobs. Return true if enough jobs are now ready and no due job sorts
    before the frontier.
    """
    frontier = frontiers[queue]
    if time.monotonic() - frontier.found_at > LIFE_SECONDS:
        return False
    enough, overtaken = yield from _check(frontier, queue, reserve)
    if not (enough or overtaken):
        given = {"queue": queue, "chunk": chunk, "last_id": frontier.id + CHUNK}
        if rows := (yield PROMOTE_TIED, given | frontier._asdict()).rows:
            frontier = frontiers[queue] = frontier._replace(id=rows[0][2])
            enough, overtaken = yield from _check(frontier, queue, reserve)
    return enough and not overtaken


def _check(frontier: Frontier, queue: str, reserve: int) -> Op[tuple[bool, bool]]:
    """Return two flags about the frontier, which is the last job that was made ready.

    The first is true if at least `reserve` ready jobs sort at or before the frontier. The second is
    true if a job that is due but not ready yet sorts before it.
    """
    given = {"queue": queue, "limit": reserve, **frontier._asdict()}
    ((enough, overtaken),) = (yield CHECK_FRONTIER, given).rows
    return enough, overtaken
