"""Count and find the children of a `gather` or `batch`, whose refs form one range of an index."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import Text, and_, bindparam, false, func, select

from alkstore_core.sql.dialect import unindexed
from alkstore_core.sql.expressions import argument, up_to
from alkstore_core.sql.op import stepwise
from alkstore_core.sql.refs import has_ref_between, ref_in, ref_order
from alkstore_core.sql.tables import PROCESSING, dead_jobs, jobs, records
from alkstore_core.support.stored_names import CHILD_PREFIX

if TYPE_CHECKING:
    from sqlalchemy import Select

    from alkstore_core.sql.op import Op

_FIRST_INDEX: Final = "000000"
_LAST_INDEX: Final = "ffffff"

_first, _last, _first_key, _last_key = (
    bindparam(name, type_=Text) for name in ("first", "last", "first_key", "last_key")
)
_is_running = and_(unindexed(jobs.c.state) == PROCESSING, jobs.c.claim_expires_at >= argument("at"))
_is_expired = func.coalesce(and_(jobs.c.expires_at <= argument("at"), ~_is_running), false())

_dead = select(func.count()).where(has_ref_between(dead_jobs, _first, _last))
_results = select(func.count()).where(
    records.c.key.between(_first_key, _last_key),
    func.length(records.c.key) == func.length(_first_key),  # Leave out the `.unset` records.
)
COUNT_CHILDREN = select(
    func.count(),
    func.count().filter(_is_expired),
    _dead.scalar_subquery(),
    _results.scalar_subquery(),
).where(has_ref_between(jobs, _first, _last))

_unfinished: Select[Any] = select(ref_in(jobs)).where(
    has_ref_between(jobs, _first, _last), ~_is_expired
)
FIRST_UNFINISHED = up_to("limit", _unfinished.order_by(ref_order(jobs)))
LAST_UNFINISHED = up_to("limit", _unfinished.order_by(ref_order(jobs).desc()))


def _range_of(base: str, at: int) -> dict[str, object]:
    return {"first": base + _FIRST_INDEX, "last": base + _LAST_INDEX, "at": at}


@stepwise
def count_children(base: str, at: int) -> Op[tuple[int, int, int]]:
    """Count the unfinished, failed and succeeded children with a ref prefix, in one snapshot."""
    prefix = CHILD_PREFIX + base
    keys = {"first_key": prefix + _FIRST_INDEX, "last_key": prefix + _LAST_INDEX}
    stored, expired, dead, results = (yield COUNT_CHILDREN, _range_of(base, at) | keys).rows[0]
    return stored - expired, dead + expired, results


@stepwise
def unfinished_child(base: str, at: int, is_last: bool) -> Op[str | None]:
    """Return the ref of the first or last unfinished child with a ref prefix."""
    statement = LAST_UNFINISHED if is_last else FIRST_UNFINISHED
    found = yield statement, _range_of(base, at) | {"limit": 1}
    return next((ref for (ref,) in found.rows), None)
