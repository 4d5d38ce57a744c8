"""Keyed records with a version and an optional TTL."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from sqlalchemy import (
    BigInteger,
    Text,
    and_,
    bindparam,
    delete,
    func,
    literal_column,
    or_,
    select,
    true,
    update,
)

from alkstore_core.spi import StoredRecord
from alkstore_core.sql.dialect import NOW, Elements, in_rows, later, upsert
from alkstore_core.sql.expressions import ONE, ZERO, as_json, up_to
from alkstore_core.sql.refs import has_ref
from alkstore_core.sql.tables import dead_jobs, jobs, records

if TYPE_CHECKING:
    from collections.abc import Sequence

    from sqlalchemy import Executable
    from sqlalchemy.sql.elements import ColumnElement

    from alkstore_core.spi import RecordWrite
    from alkstore_core.sql.op import Op

_c = records.c
_present = or_(_c.expires_at.is_(None), _c.expires_at > NOW, _c.owner.is_not(None))
_among_keys = in_rows(_c.key, select(Elements("keys").text))
_read = select(*_c, NOW).where(_present).order_by(_c.key)

GET = _read.where(_among_keys)
SCAN = up_to(
    "limit",
    _read.where(_c.key >= bindparam("first", type_=Text), _c.key < bindparam("end", type_=Text)),
)

_writes = Elements("writes")


def _upsert(insert_if: ColumnElement[bool], replace_if: ColumnElement[bool] | None) -> Executable:
    texts = (_writes.text_at(position) for position in range(3))
    rows = select(*texts, later(_writes.integer_at(3)), _writes.text_at(4))
    insert = upsert(records).from_select(list(_c), rows.where(insert_if).order_by(_writes.ordinal))
    changed = {column.name: insert.excluded[column.name] for column in _c if column is not _c.key}
    return insert.on_conflict_do_update(index_elements=[_c.key], set_=changed, where=replace_if)


PUT = _upsert(true(), None)

# ON CONFLICT alone would lock a present row until the caller's transaction ends.
_existing = select(ONE).where(_c.key == _writes.text_at(0), _present).scalar_subquery()
ADD = _upsert(_existing.is_(None), ~_present)

_expected = and_(
    _c.key == bindparam("record_key", type_=Text),
    _c.version == func.coalesce(bindparam("expected", type_=Text), _c.version),
    _present,
)
SWAP = (
    update(records)
    .where(_expected)
    .values(
        value=bindparam("value", type_=Text),
        version=bindparam("version", type_=Text),
        expires_at=later(bindparam("ttl", type_=BigInteger)),
        owner=bindparam("owner", type_=Text),
    )
)
DELETE = delete(records).where(_expected)

# Postgres may answer EXISTS by hashing every job.
_owned = or_(
    *(
        select(func.count()).where(has_ref(table, _c.owner)).correlate(records).scalar_subquery()
        > ZERO
        for table in (jobs, dead_jobs)
    )
)
EXPIRED = up_to("limit", select(_c.key).where(_c.expires_at <= NOW).order_by(_c.expires_at))

# Rows that an application's transaction has locked are left for the next run. Adding zero
# keeps the planner on the primary key.
_unlocked = in_rows(
    _c.key,
    select(_c.key)
    .where(_among_keys, _c.expires_at + ZERO <= NOW)
    .correlate(None)
    .with_for_update(skip_locked=True),
)
DELETE_ORPHANS = delete(records).where(_unlocked, ~_owned)
KEEP_OWNED = (
    update(records)
    .where(_unlocked, _c.owner.is_not(None))
    .values(expires_at=later(literal_column("3600", BigInteger)))
)


def get_records(keys: Sequence[str]) -> Op[list[StoredRecord]]:
    """Read records by key."""
    return [StoredRecord(*row) for row in (yield GET, {"keys": as_json(keys)}).rows]


def scan_records(prefix: str, after: str, limit: int) -> Op[list[StoredRecord]]:
    """Read one page of the records with a prefix."""
    # Keys are printable ASCII: a space is their lowest character, and DEL is above all.
    bounds = {"first": max(prefix, after + " "), "end": prefix + "\x7f", "limit": limit}
    return [StoredRecord(*row) for row in (yield SCAN, bounds).rows]


def put_records(writes: Sequence[RecordWrite]) -> Op[None]:
    """Create or replace records."""
    yield PUT, _in_key_order(writes)


def add_records(writes: Sequence[RecordWrite]) -> Op[int]:
    """Create the records that are absent."""
    return (yield ADD, _in_key_order(writes)).count


def swap_record(write: RecordWrite, version: str) -> Op[bool]:
    """Replace a record that has this version."""
    row = {**write._asdict(), "record_key": write.key, "expected": version}
    return (yield SWAP, row).count == 1


def delete_record(key: str, version: str | None) -> Op[bool]:
    """Delete a record that has this version, or any."""
    return (yield DELETE, {"record_key": key, "expected": version}).count == 1


def prune_records(limit: int) -> Op[int]:
    """Delete expired records, except those whose job still exists."""
    rows = (yield EXPIRED, {"limit": limit}).rows
    if not rows:
        return 0
    keys = {"keys": as_json(key for (key,) in rows)}
    return (yield DELETE_ORPHANS, keys).count + (yield KEEP_OWNED, keys).count


def _in_key_order(writes: Sequence[RecordWrite]) -> dict[str, Any]:
    # Two batches that lock rows in the same order cannot deadlock.
    return {"writes": as_json(sorted(writes))}
