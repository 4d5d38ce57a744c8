"""Job operations that are safe with concurrent writers."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from sqlalchemy import (
    ARRAY,
    BigInteger,
    any_,
    bindparam,
    case,
    column,
    delete,
    func,
    insert,
    select,
    true,
    tuple_,
    update,
)

from alkstore_core.sql.dialect import NOW, Elements, later, unindexed
from alkstore_core.sql.expressions import ZERO, argument, as_json, of_queue, one_claim, unlapsed
from alkstore_core.sql.ops import queues
from alkstore_core.sql.rows import ascending
from alkstore_core.sql.tables import DELAYED, PROCESSING, READY, jobs
from alkstore_postgres._notify.gate import notifying
from alkstore_postgres._ops.expressions import among, locked

if TYPE_CHECKING:
    from collections.abc import Sequence

    from sqlalchemy import CTE, Update
    from sqlalchemy.sql.elements import ColumnElement

    from alkstore_core.jobspec import JobSpec
    from alkstore_core.spi import Claim
    from alkstore_core.sql.op import Op

_claims = Elements("claims")
_claim = (_claims.integer_at(0), _claims.integer_at(1))
_under_claims = (
    among(jobs.c.id, select(_claim[0])),
    # "Is true" keeps it a look into a hash table. The planner would make a join of it otherwise,
    # of a kind that depends on how many jobs it believes there are.
    tuple_(jobs.c.id, jobs.c.attempts).in_(select(*_claim)).is_(true()),
    of_queue,
    unindexed(jobs.c.state) == PROCESSING,
)
# The same, of arrays: most batches are acknowledgements, and JSON was a third of their time.
_ids = bindparam("claim_ids", type_=ARRAY(BigInteger))
_given = (
    func.unnest(_ids, bindparam("claim_attempts", type_=ARRAY(BigInteger)))
    .table_valued(column("id", BigInteger), column("attempt", BigInteger))
    .render_derived(name="given")
)
_given_claims = (
    jobs.c.id == any_(_ids),
    tuple_(jobs.c.id, jobs.c.attempts).in_(select(*_given.c)).is_(true()),
    *_under_claims[2:],
)
_among_ids = (
    among(jobs.c.id, select(Elements("ids").integer)),
    of_queue,
    unindexed(jobs.c.state) == PROCESSING,
    unlapsed,
    jobs.c.worker_id == argument("worker_id"),
)

_claimed = locked(jobs, *_under_claims)
_live = locked(jobs, *_under_claims, unlapsed)
_mine = locked(jobs, *_among_ids)


def _change(chosen: CTE, changes: dict[str, ColumnElement[Any]]) -> Update:
    return update(jobs).where(among(jobs.c.id, chosen)).values(changes)


ACK_MANY = delete(jobs).where(among(jobs.c.id, locked(jobs, *_given_claims, unlapsed)))
ACK_EACH = ACK_MANY.returning(jobs.c.id, jobs.c.attempts)
ACK_IDS = delete(jobs).where(among(jobs.c.id, _mine))
EXTEND_MANY = _change(_live, queues.extended).returning(jobs.c.id)
RELEASE = _change(_live, queues.given_back)
RELEASE_UNSEEN = _change(_claimed, queues.given_back)

_TIMING = ("delay", "run_at", "expires")
_COPIED = (
    "headers",
    "priority",
    "max_attempts",
    "visibility_timeout_s",
    "backoff_base_s",
    "dead_letter_retention_s",
)
_fields = [
    *(column(name, jobs.c[name].type) for name in ("queue", "payload", *_COPIED)),
    *(column(name, BigInteger) for name in _TIMING),
]
_new = (
    func.unnest(*(bindparam(f"each_{field.name}", type_=ARRAY(field.type)) for field in _fields))
    .table_valued(*_fields, with_ordinality="ordinal")
    .render_derived(name="given")
).c
_new_job: dict[str, ColumnElement[Any]] = {
    **{name: _new[name] for name in ("queue", "payload", *_COPIED)},
    "state": case((_new.delay > ZERO, DELAYED), (_new.run_at > NOW, DELAYED), else_=READY),
    "run_at": func.coalesce(later(_new.delay), _new.run_at, NOW),
    "created_at": NOW,
    "expires_at": later(_new.expires),
    "attempts": ZERO,
}
INSERT_MIXED = (
    insert(jobs)
    .from_select(list(_new_job), select(*_new_job.values()).order_by(_new.ordinal))
    .returning(jobs.c.id)
)

insert_jobs = notifying(queues.insert_jobs)
requeue = notifying(queues.requeue)


@notifying
def insert_mixed(rows: Sequence[tuple[str, bytes, JobSpec]]) -> Op[list[int]]:
    """Insert jobs that each have their own queue and options; return their ids in order."""
    given = {
        f"each_{name}": [getattr(spec, name) for _, _, spec in rows]
        for name in (*_COPIED, *_TIMING)
    }
    given["each_queue"] = [queue for queue, _, _ in rows]
    given["each_payload"] = [payload for _, payload, _ in rows]
    return ascending((yield INSERT_MIXED, given), len(rows))


def ack(queue: str, claims: Sequence[Claim]) -> Op[int]:
    """Delete the jobs under live claims; return how many."""
    if len(claims) == 1:
        return (yield queues.ACK, one_claim(queue, claims[0])).count
    return (yield ACK_MANY, _given_as_arrays(queue, claims)).count


def ack_each(queue: str, claims: Sequence[Claim]) -> Op[set[tuple[int, int]]]:
    """Delete the jobs under live claims; return those claims."""
    return set((yield ACK_EACH, _given_as_arrays(queue, claims)).rows)


def ack_ids(queue: str, ids: Sequence[int], worker_id: str) -> Op[int]:
    """Delete the jobs on which `worker_id` holds a live claim; return how many."""
    return (yield ACK_IDS, {"queue": queue, "ids": as_json(ids), "worker_id": worker_id}).count


def extend(queue: str, claims: Sequence[Claim], seconds: int) -> Op[list[int]]:
    """Extend live claims to `seconds` from now; return their job ids."""
    if len(claims) == 1:
        return (yield from queues.extend(queue, claims, seconds))
    row = {"queue": queue, "claims": as_json(claims), "seconds": seconds}
    return sorted(id_ for (id_,) in (yield EXTEND_MANY, row).rows)


@notifying
def release(queue: str, claims: Sequence[Claim], unseen: bool) -> Op[int]:
    """Undo claims; return how many. Claims that no caller has seen may already have expired."""
    row = {"queue": queue, "claims": as_json(claims)}
    return (yield RELEASE_UNSEEN if unseen else RELEASE, row).count


def _given_as_arrays(queue: str, claims: Sequence[Claim]) -> dict[str, Any]:
    ids, attempts = map(list, zip(*claims, strict=True))
    return {"queue": queue, "claim_ids": ids, "claim_attempts": attempts}
