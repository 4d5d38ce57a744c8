"""The operations of the `localkv.v2` format. The `now` parameter is in Unix milliseconds."""

from __future__ import annotations

import uuid
from typing import TYPE_CHECKING, Any, NamedTuple

from sqlalchemy import (
    BigInteger,
    ColumnElement,
    LargeBinary,
    Text,
    and_,
    bindparam,
    delete,
    func,
    literal_column,
    or_,
    select,
    update,
)
from sqlalchemy.dialects import sqlite

from alkstore_localstores._storage.formats import kv

if TYPE_CHECKING:
    from collections.abc import Mapping

    from alkstore_core.sql.op import Op


class Row(NamedTuple):
    """A stored row. SQLite does not enforce column types, so the caller must check them."""

    key: Any
    value: Any
    expires_at: Any
    version: Any


NOW = bindparam("now", type_=BigInteger)

_name = kv.c.key == bindparam("name", type_=Text)
EXPIRED: ColumnElement[bool] = and_(kv.c.expires_at.is_not(None), kv.c.expires_at <= NOW)
LIVE: ColumnElement[bool] = or_(kv.c.expires_at.is_(None), kv.c.expires_at > NOW)
_unchanged = kv.c.version == bindparam("expected", type_=Text)
_given: Mapping[str, ColumnElement[Any]] = {
    "value": bindparam("content", type_=LargeBinary),
    "expires_at": bindparam("expiry", type_=BigInteger),
    "version": bindparam("fresh", type_=Text),
}

FIND = select(kv.c.key, kv.c.value, kv.c.expires_at, kv.c.version).where(_name)
FIND_EXPIRY = select(kv.c.expires_at).where(_name)
DROP_EXPIRED = delete(kv).where(_name, EXPIRED)

_insert = sqlite.insert(kv).values(key=bindparam("name", type_=Text), **_given)
_set = {column: _insert.excluded[column] for column in _given}
PUT = _insert.on_conflict_do_update(index_elements=[kv.c.key], set_=_set)
PUT_IF_ABSENT = _insert.on_conflict_do_update(index_elements=[kv.c.key], set_=_set, where=EXPIRED)
PUT_IF_VERSION = update(kv).where(_name, _unchanged, LIVE).values(**_given)

DELETE = delete(kv).where(_name)
DELETE_IF_VERSION = delete(kv).where(_name, _unchanged, LIVE)
DELETE_ALL = delete(kv)

# `until` is the end of the prefix's key range. Without it, the last page would scan the rest of the
# table. On SQLite, SQLAlchemy adds an OFFSET to every LIMIT. Give it a literal 0, so that it does
# not become an extra bound parameter.
_page = (
    select(kv.c.key, kv.c.value, kv.c.expires_at, kv.c.version)
    .where(kv.c.key < bindparam("until", type_=Text), LIVE)
    .order_by(kv.c.key)
    .limit(bindparam("count", type_=BigInteger))
    .offset(literal_column("0"))
)
PAGE = _page.where(kv.c.key >= bindparam("since", type_=Text))
PAGE_AFTER = _page.where(kv.c.key > bindparam("since", type_=Text))

COUNT = select(func.count()).select_from(kv).where(LIVE)
KEYS = select(kv.c.key).where(LIVE).order_by(kv.c.key)

PURGE_BATCH = 500
"""How many rows, expired or not, one transaction of a purge examines."""

# `expires_at` has no index, so a limit on expired rows could scan the whole table under the lock.
_after = kv.c.key > bindparam("since", type_=Text)
NEXT_KEYS = (
    select(kv.c.key)
    .where(_after)
    .order_by(kv.c.key)
    .limit(bindparam("count", type_=BigInteger))
    .offset(literal_column("0"))
)
PURGE = delete(kv).where(_after, kv.c.key <= bindparam("last", type_=Text), EXPIRED)


def find(key: str) -> Op[Row | None]:
    """Return a key's row, even if it has expired, or `None` if there is no row."""
    rows = (yield FIND, {"name": key}).rows
    return Row(*rows[0]) if rows else None


def find_expiry(key: str) -> Op[tuple[Any] | None]:
    """Return `(expires_at,)` for a key, or `None` if it has no row. The value is not read."""
    rows = (yield FIND_EXPIRY, {"name": key}).rows
    return (rows[0][0],) if rows else None


def drop_expired(key: str) -> Op[None]:
    """Delete a key's row, unless it was rewritten meanwhile and is no longer expired."""
    yield DROP_EXPIRED, {"name": key}


def put(key: str, value: bytes, expires_at: int | None) -> Op[bool]:
    """Insert or replace a row, and return `True`."""
    yield PUT, _fresh(key, value, expires_at)
    return True


def put_if_absent(key: str, value: bytes, expires_at: int | None) -> Op[bool]:
    """Write a row unless the key has an unexpired one. Return whether it was written."""
    return (yield PUT_IF_ABSENT, _fresh(key, value, expires_at)).count == 1


def put_if_version(key: str, value: bytes, expires_at: int | None, version: str) -> Op[bool]:
    """Replace the row if it is unexpired and has this version. Return whether it was replaced."""
    given = _fresh(key, value, expires_at) | {"expected": version}
    return (yield PUT_IF_VERSION, given).count == 1


def remove(key: str) -> Op[bool]:
    """Delete a key's row if there is one, and return `True`."""
    yield DELETE, {"name": key}
    return True


def remove_if_version(key: str, version: str) -> Op[bool]:
    """Delete the row if it is unexpired and has this version. Return whether it was deleted."""
    return (yield DELETE_IF_VERSION, {"name": key, "expected": version}).count == 1


def clear() -> Op[None]:
    """Delete every row."""
    yield DELETE_ALL, {}


def purge_batch(after: str) -> Op[tuple[int, str | None]]:
    """Delete the expired rows among the next keys. Return their number and where to continue."""
    rows = (yield NEXT_KEYS, {"since": after, "count": PURGE_BATCH}).rows
    if not rows:
        return 0, None
    (last,) = rows[-1]
    deleted = (yield PURGE, {"since": after, "last": last}).count
    # Stop at a short batch, or a steady writer of ascending keys could keep the purge running.
    return deleted, last if len(rows) == PURGE_BATCH else None


def page(prefix: str, after: str | None, count: int) -> Op[list[Row]]:
    """Return up to `count` unexpired rows with `prefix`, in key order, starting after `after`."""
    # Incrementing the last character gives an exclusive upper bound, since keys are ASCII.
    until = prefix[:-1] + chr(ord(prefix[-1]) + 1)
    if after is None:
        statement, since = PAGE, prefix
    else:
        statement, since = PAGE_AFTER, max(after, prefix)
    rows = (yield statement, {"since": since, "until": until, "count": count}).rows
    return [Row(*row) for row in rows]


def count() -> Op[int]:
    """Return the number of unexpired rows."""
    number: int = (yield COUNT, {}).rows[0][0]
    return number


def keys() -> Op[list[Any]]:
    """Return the keys of all unexpired rows, in ascending order."""
    return [key for (key,) in (yield KEYS, {}).rows]


def _fresh(key: str, value: bytes, expires_at: int | None) -> dict[str, Any]:
    return {"name": key, "content": value, "expiry": expires_at, "fresh": uuid.uuid4().hex}
