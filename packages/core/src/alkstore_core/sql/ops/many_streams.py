"""Read about many streams, with one statement for each question."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sqlalchemy import func, select

from alkstore_core.spi import EventCount
from alkstore_core.sql.dialect import Elements, in_rows
from alkstore_core.sql.expressions import as_json
from alkstore_core.sql.op import stepwise
from alkstore_core.sql.ops.inspection import selective
from alkstore_core.sql.ops.stream_control import counting
from alkstore_core.sql.tables import consumers, events
from alkstore_core.values import ConsumerPosition, StreamBounds

if TYPE_CHECKING:
    from collections.abc import Sequence

    from sqlalchemy import Table
    from sqlalchemy.sql.elements import ColumnElement

    from alkstore_core.sql.op import Op

_each = Elements("streams")


def _of_streams(table: Table) -> ColumnElement[bool]:
    low, high = (select(end(_each.text)).scalar_subquery() for end in (func.min, func.max))
    return selective(in_rows(table.c.stream, select(_each.text)), table.c.stream.between(low, high))


BOUNDS_MANY = (
    select(events.c.stream, func.min(events.c.offset), func.max(events.c.offset), func.count())
    .where(_of_streams(events))
    .group_by(events.c.stream)
)

LIST_CONSUMERS_MANY = (
    select(*consumers.c)
    .where(_of_streams(consumers))
    .order_by(consumers.c.stream, consumers.c.consumer)
)

_ranges = Elements("ranges")
COUNT_EVENTS_MANY = counting(
    _ranges.text_at(0), _ranges.integer_at(1), _ranges.integer_at(2)
).add_columns(_ranges.ordinal)


@stepwise
def bounds_many(streams: Sequence[str]) -> Op[dict[str, StreamBounds]]:
    """Return each stream's first and last stored offsets and its number of events."""
    found = dict.fromkeys(streams, StreamBounds(first=0, last=0, count=0))
    for stream, first, last, count in (yield BOUNDS_MANY, {"streams": as_json(streams)}).rows:
        found[stream] = StreamBounds(first=first, last=last, count=count)
    return found


@stepwise
def list_consumers_many(streams: Sequence[str]) -> Op[list[ConsumerPosition]]:
    """Return the consumers of these streams, ordered by stream and name."""
    rows = (yield LIST_CONSUMERS_MANY, {"streams": as_json(streams)}).rows
    return [ConsumerPosition(stream=stream, consumer=name, offset=at) for stream, name, at in rows]


@stepwise
def count_events_many(ranges: Sequence[tuple[str, int, int]], limit: int) -> Op[list[EventCount]]:
    """Count up to `limit` events in each range."""
    rows = (yield COUNT_EVENTS_MANY, {"ranges": as_json(ranges), "limit": limit}).rows
    return [EventCount(*row[:2]) for row in sorted(rows, key=lambda row: row[2])]
