"""The SQL operations of a queue.

Expected failures, such as a stale receipt, are returned as values. An exception would roll back the
other operations that share the transaction.
"""

from __future__ import annotations

import enum
import re
import uuid
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from sqlalchemy import (
    BigInteger,
    Insert,
    LargeBinary,
    Text,
    bindparam,
    case,
    delete,
    func,
    insert,
    literal_column,
    select,
    update,
)
from sqlalchemy import cast as sql_cast

from alkstore_core.sql.ops.batching import Merge
from alkstore_localstores._queue.messages import LEASE_SECONDS, Payload, PayloadType, QueueMessage
from alkstore_localstores._storage.formats import messages

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence

    from sqlalchemy.sql.elements import ColumnElement

    from alkstore_core.sql.op import Op

NOW = bindparam("now", type_=BigInteger)
"""The current time in Unix milliseconds. All statements of one operation get the same value."""


class _Bytes(LargeBinary):
    """A BLOB type that returns the driver's value without conversion."""

    def result_processor(self, dialect: object, coltype: object) -> None:
        """Return `None`, which tells SQLAlchemy not to convert the value."""


def _as_written(column: ColumnElement[Any]) -> ColumnElement[bytes]:
    # Read the text column as bytes. Otherwise one row with invalid UTF-8 would make every receive
    # fail, and so block the queue.
    return sql_cast(column, _Bytes)


_id = bindparam("id", type_=BigInteger)
_receipt = bindparam("receipt", type_=Text)
_limit = bindparam("limit", type_=BigInteger)
_due = messages.c.visible_at <= NOW
_delivery = (messages.c.id == _id, messages.c.receipt_handle == _receipt)
_one = literal_column("1", BigInteger)
_zero = literal_column("0", BigInteger)
_lease_ms = literal_column(str(LEASE_SECONDS * 1000), BigInteger)

SEND = insert(messages).values(
    payload_type=bindparam("type", type_=Text),
    payload_data=bindparam("data", type_=Text),
    enqueued_at=NOW,
    visible_at=NOW,
    attempt=_zero,
)


def _sends(size: int) -> Insert:
    return insert(messages).values(
        [
            {
                "payload_type": bindparam(f"type_{row}", type_=Text),
                "payload_data": bindparam(f"data_{row}", type_=Text),
                "enqueued_at": NOW,
                "visible_at": NOW,
                "attempt": _zero,
            }
            for row in range(size)
        ]
    )


SEND_TWO = _sends(2)
# Multi-row INSERT statements, by number of rows. Python may switch threads at each statement that
# it executes, which is slow, so a few large statements beat one per message.
SEND_MANY = {32: _sends(32), 8: _sends(8), 2: SEND_TWO}
DUE = (
    select(messages.c.id)
    .where(_due)
    .order_by(messages.c.enqueued_at, messages.c.id)
    .limit(_limit)
    .offset(_zero)
)
_other = messages.alias("other")
# No index has the order of `DUE`, so it reads every due row. With a backlog, `DUE_BY_ID` gives the
# same result much sooner, provided that the clock has not gone back between any two sends.
BACKLOG = select(messages.c.id).where(_due).limit(_one).offset(literal_column("500", BigInteger))
DUE_BY_ID = (
    select(messages.c.id)
    # Find the leased rows in the index. In the table, `visible_at` lies behind the payload.
    .where(messages.c.id.not_in(select(_other.c.id).where(_other.c.visible_at > NOW)))
    .order_by(messages.c.id)
    .limit(_limit)
    .offset(_zero)
)
_previous_time = (
    select(_other.c.enqueued_at)
    .where(_other.c.id < messages.c.id)
    .order_by(_other.c.id.desc())
    .limit(_one)
    .offset(_zero)
)
ORDER = select(
    select(func.min(messages.c.id)).scalar_subquery(),
    select(func.max(messages.c.id)).scalar_subquery(),
    select(func.max(messages.c.id))
    .where(messages.c.id > _id, messages.c.enqueued_at < _previous_time.scalar_subquery())
    .scalar_subquery(),
)
"""The first id, the last id, and the last row after `id` that is older than the row before it."""
LOOK = select(
    _as_written(messages.c.payload_type),
    _as_written(messages.c.payload_data),
    case((func.typeof(messages.c.attempt) == literal_column("'integer'"), messages.c.attempt)),
).where(messages.c.id == _id)
CLAIM = (
    update(messages)
    .where(messages.c.id == _id)
    .values(
        visible_at=NOW + _lease_ms,
        attempt=messages.c.attempt + _one,
        receipt_handle=_receipt,
    )
    # The `LOOK` statement has already read the payload. `CLAIM` returns it again only to match the
    # SQL of the file format's reference implementation.
    .returning(messages.c.payload_type, messages.c.payload_data, messages.c.attempt)
)
ACK = delete(messages).where(*_delivery)
NACK = update(messages).where(*_delivery).values(visible_at=NOW)
RENEW = (
    update(messages)
    .where(*_delivery, messages.c.visible_at > NOW)
    .values(visible_at=NOW + bindparam("milliseconds", type_=BigInteger))
)
EXISTS = select(messages.c.id).where(messages.c.id == _id)
PURGE = delete(messages)
STATS = select(
    func.count(),
    func.count(case((_due, _one))),
    func.count(case((messages.c.visible_at > NOW, messages.c.receipt_handle))),
).select_from(messages)

_HANDLE = re.compile(
    r"(-?[0-9]{1,19}):([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})", re.IGNORECASE
)
_ROW_IDS = range(-(2**63), 2**63)
_ATTEMPTS_END = 2**63 - 1


class Handle(NamedTuple):
    """A parsed receipt: the message's id, and the UUID that was generated for one delivery."""

    id: int
    receipt: str

    @classmethod
    def parse(cls, text: str) -> Handle | None:
        """Parse a receipt, or return `None` if it is malformed."""
        found = _HANDLE.fullmatch(text)
        if found is None or int(found[1]) not in _ROW_IDS:
            return None
        return cls(int(found[1]), found[2])


class Receipt(enum.Enum):
    """The result of an ack or nack."""

    CURRENT = "current"
    """The receipt matched the latest delivery, and the operation was applied."""

    GONE = "gone"
    """The message no longer exists, because it was already acknowledged or purged."""

    STALE = "stale"
    """The message exists, but this is not its current receipt."""


class Broken(NamedTuple):
    """A row that cannot be decoded."""

    id: int
    reason: str


class Ordered(NamedTuple):
    """A range of ids in which `enqueued_at` never decreases.

    That stays true, because a row's time never changes and its id is never used again.
    """

    first: int = _ROW_IDS.start
    last: int = _ROW_IDS.start


class Received(NamedTuple):
    """The messages that a receive claimed, and what it found out about other rows."""

    messages: list[QueueMessage]
    broken: list[Broken]
    ordered: Ordered


def send(payload: Payload) -> Op[None]:
    """Store a message that can be received immediately."""
    yield SEND, {"type": payload.type, "data": payload.data}


def send_many(payloads: Sequence[Payload]) -> Op[None]:
    """Store messages in order, using the largest multi-row INSERT statements that fit."""
    start = 0
    for size, statement in SEND_MANY.items():
        while len(payloads) - start >= size:
            row = {}
            for place, payload in enumerate(payloads[start : start + size]):
                row[f"type_{place}"], row[f"data_{place}"] = payload
            yield statement, row
            start += size
    for payload in payloads[start:]:
        yield from send(payload)


def _send_each(calls: Sequence[tuple[Payload]]) -> Op[list[None]]:
    yield from send_many([payload for (payload,) in calls])
    return [None] * len(calls)


def receive(count: int, known_broken: Collection[int], ordered: Ordered) -> Op[Received]:
    """Claim up to `count` messages in the order they were sent.

    Undecodable rows are left unchanged. Rows whose ids are in `known_broken` are skipped without
    being read. Another thread may add ids to `known_broken` while this runs. `ordered` comes from
    an earlier receive that has been committed, and saves checking those rows again.
    """
    statement = DUE
    if (yield BACKLOG, {}).rows:
        first, last, set_back = (yield ORDER, {"id": ordered.last}).rows[0]
        ordered = Ordered(ordered.first if set_back is None else set_back, last)
        statement = DUE_BY_ID if ordered.first <= first else DUE
    found = Received([], [], ordered)
    skip: set[int] = set()
    while len(found.messages) < count:
        limit = count - len(found.messages) + len(known_broken) + len(skip)
        due = (yield statement, {"limit": limit}).rows
        fresh = [id_ for (id_,) in due if id_ not in skip and id_ not in known_broken]
        if not fresh and len(due) < limit:
            break
        for id_ in fresh[: count - len(found.messages)]:
            looked = (yield LOOK, {"id": id_}).rows
            try:
                payload = _decode(*looked[0])
                value = payload.value
            except ValueError as error:
                skip.add(id_)
                found.broken.append(Broken(id_, str(error)))
                continue
            receipt = str(uuid.uuid4())
            claimed = (yield CLAIM, {"id": id_, "receipt": receipt}).rows
            kind = cast("PayloadType", payload.type)
            message = QueueMessage(kind, value, f"{id_}:{receipt}", claimed[0][2])
            found.messages.append(message)
    return found


def ack(handle: Handle) -> Op[Receipt]:
    """Delete the message if `handle` is the receipt of its latest delivery."""
    done = (yield ACK, {"id": handle.id, "receipt": handle.receipt}).count
    return Receipt.CURRENT if done else (yield from _why_not(handle))


def ack_many(handles: Sequence[Handle | None]) -> Op[list[Receipt]]:
    """Acknowledge each handle in order, and return a result for each.

    A `None` among the handles stands for a malformed receipt. Its result is `GONE`.
    """
    found: list[Receipt] = []
    for handle in handles:
        what = Receipt.GONE if handle is None else (yield from ack(handle))
        found.append(what)
    return found


def nack(handle: Handle) -> Op[Receipt]:
    """Make the message receivable now if `handle` is the receipt of its latest delivery."""
    done = (yield NACK, {"id": handle.id, "receipt": handle.receipt}).count
    return Receipt.CURRENT if done else (yield from _why_not(handle))


def renew(handle: Handle, seconds: int) -> Op[bool]:
    """Set the lease to expire in `seconds`. Return false if `handle` has no active lease."""
    row = {"id": handle.id, "receipt": handle.receipt, "milliseconds": seconds * 1000}
    return bool((yield RENEW, row).count)


def purge() -> Op[None]:
    """Delete every message, leased ones as well."""
    yield PURGE, {}


def stats() -> Op[tuple[int, int, int]]:
    """Count all messages, those that are due, and those that are leased."""
    total, visible, in_flight = (yield STATS, {}).rows[0]
    return total, visible, in_flight


def _why_not(handle: Handle) -> Op[Receipt]:
    there = (yield EXISTS, {"id": handle.id}).rows
    return Receipt.STALE if there else Receipt.GONE


def _decode(kind: bytes, data: bytes, attempt: int | None) -> Payload:
    if attempt is None or not 0 <= attempt < _ATTEMPTS_END:
        raise ValueError("its attempt count is invalid")
    return Payload(kind.decode(), data.decode())


MERGES: Mapping[Callable[..., Op[Any]], Merge] = {
    send: Merge(lambda _: None, _send_each, lambda call: len(call[0].data))
}
"""Tells the runner to combine concurrent `send` calls into multi-row INSERTs.

If a combined operation fails, each of its sends is retried separately.
"""
