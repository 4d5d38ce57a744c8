"""Columns, conditions and updates shared by the job operations."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from sqlalchemy import (
    BigInteger,
    Text,
    and_,
    bindparam,
    case,
    func,
    literal_column,
    null,
    or_,
    select,
    tuple_,
)

from alkstore_core._codec import accelerated
from alkstore_core.sql.dialect import EMPTY, NOW, Elements, by_dialect, unindexed
from alkstore_core.sql.tables import DELAYED, PROCESSING, READY, jobs
from alkstore_core.support.sizes import LARGE_PAYLOAD_BYTES

if TYPE_CHECKING:
    from collections.abc import Iterable

    from sqlalchemy import Select, Table
    from sqlalchemy.sql.elements import ColumnElement

    from alkstore_core.spi import Claim

ZERO: ColumnElement[int] = literal_column("0", BigInteger)
ONE: ColumnElement[int] = literal_column("1", BigInteger)

job_columns: tuple[ColumnElement[Any], ...] = (
    *jobs.c,
    null().label("died_at"),
)
"""The columns that `job_from_row` expects, for a live job."""

claim_order: tuple[ColumnElement[Any], ...] = (jobs.c.priority.desc(), jobs.c.run_at, jobs.c.id)

unclaimed: dict[str, ColumnElement[Any]] = {
    "worker_id": null(),
    "claimed_at": null(),
    "claim_expires_at": null(),
}
"""The column values that clear a claim."""

pending_state: ColumnElement[str] = case((jobs.c.run_at > NOW, DELAYED), else_=READY)
"""The state for a pending job: delayed if its `run_at` is in the future, otherwise ready."""


def argument(name: str) -> ColumnElement[Any]:
    """Return a bind parameter typed like the `jobs` column of that name, or else as an integer."""
    return bindparam(name, type_=jobs.c[name].type if name in jobs.c else BigInteger())


of_queue: ColumnElement[bool] = jobs.c.queue == bindparam("queue", type_=Text)

unexpired: ColumnElement[bool] = or_(jobs.c.expires_at.is_(None), jobs.c.expires_at > NOW)
expired: ColumnElement[bool] = jobs.c.expires_at <= NOW

lapsed: ColumnElement[bool] = and_(
    jobs.c.state == PROCESSING, of_queue, jobs.c.claim_expires_at < NOW
)

unlapsed: ColumnElement[bool] = jobs.c.claim_expires_at >= NOW
"""The claim has not expired. It is valid up to and including the second of its deadline."""

not_running: ColumnElement[bool] = or_(jobs.c.state != PROCESSING, ~unlapsed)
"""The job is pending, or its claim has expired."""

live_claim: ColumnElement[bool] = and_(
    jobs.c.id == bindparam("id", type_=BigInteger),
    jobs.c.attempts == bindparam("attempt", type_=BigInteger),
    of_queue,
    unindexed(jobs.c.state) == PROCESSING,
    unlapsed,
)
"""Matches a job only while the given claim (its id and attempt) is still valid."""


def without_payload(table: Table) -> Select[Any]:
    """Select a live or dead job for `job_from_row`, with an empty payload."""
    empty = by_dialect(EMPTY, sqlite=literal_column("x''")).label("payload")
    columns = (empty if column is jobs.c.payload else table.c[column.name] for column in jobs.c)
    return select(*columns, table.c.get("died_at", job_columns[-1]))


def previewing(rows: Select[Any]) -> Select[Any]:
    """Make a query of jobs return null for each large payload, without reading it."""
    payload, largest = rows.selected_columns.payload, str(LARGE_PAYLOAD_BYTES)
    small = case((func.length(payload) <= literal_column(largest), payload)).label("payload")
    return rows.with_only_columns(*(small if c is payload else c for c in rows.selected_columns))


def lowest(column: ColumnElement[Any], *conditions: ColumnElement[bool]) -> Select[Any]:
    """Select the lowest value of an indexed column with one index lookup, or no row.

    For `min()`, Postgres may read every matching row if its statistics say that there are few.
    """
    return select(column).where(*conditions).order_by(column).limit(ONE).offset(ZERO)


def up_to(limit: str, chosen: Select[int]) -> Select[int]:
    """Add a LIMIT whose value is the bind parameter named `limit`.

    On SQLite, SQLAlchemy would add an OFFSET parameter of its own; the literal 0 prevents that.
    """
    return chosen.limit(bindparam(limit, type_=BigInteger)).offset(ZERO)


def job_ids(*conditions: ColumnElement[bool]) -> Select[int]:
    """Select job ids, as an uncorrelated subquery for another statement on `jobs`."""
    return select(jobs.c.id).where(*conditions).correlate(None)


def under_claims() -> ColumnElement[bool]:
    """Match the processing jobs whose (id, attempt) is in the JSON array parameter `claims`."""
    claims = Elements("claims")
    pair = (claims.integer_at(0), claims.integer_at(1))
    return and_(
        jobs.c.id.in_(select(pair[0])),
        tuple_(jobs.c.id, jobs.c.attempts).in_(select(*pair)),
        of_queue,
        unindexed(jobs.c.state) == PROCESSING,
    )


def as_json(values: Iterable[Any]) -> str:
    """Encode values as the JSON array parameter of an `Elements`. A claim becomes a pair."""
    array = list(values)
    try:
        return accelerated.encode(array).decode()
    except accelerated.REJECTED:
        return json.dumps(array, ensure_ascii=False, separators=(",", ":"))


def one_claim(queue: str, claim: Claim) -> dict[str, Any]:
    """Return the bind parameters for the `live_claim` condition."""
    return {"queue": queue, "id": claim.id, "attempt": claim.attempt}


def many_claims(queue: str, claims: Iterable[Claim]) -> list[dict[str, Any]]:
    """Return parameters for one statement per attempt number, each with its claims' job ids."""
    ids: dict[int, list[int]] = {}
    for id_, attempt in claims:
        ids.setdefault(attempt, []).append(id_)
    return [{"queue": queue, "ids": as_json(ids[attempt]), "attempt": attempt} for attempt in ids]
