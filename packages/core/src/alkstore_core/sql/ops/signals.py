"""Store notifications in the database and poll for changes."""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeVar

from sqlalchemy import (
    BigInteger,
    Text,
    bindparam,
    delete,
    func,
    insert,
    literal_column,
    select,
)

from alkstore_core.sql.dialect import NOW, Elements
from alkstore_core.sql.expressions import ZERO, as_json
from alkstore_core.sql.tables import READY, channels, events, jobs, locks, schedules
from alkstore_core.sql.tables import sequences as counters

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from alkstore_core.spi import Topic
    from alkstore_core.sql.op import Op

T = TypeVar("T")

Sequences = dict["Topic", int | None]
"""Maps each topic to notify to the notification's sequence number, or `None` if it has none."""

_channel = bindparam("channel", type_=Text)

# REPLACE deletes the channel's row and inserts a new one, which gets the next `seq`.
NOTIFY = (
    insert(channels)
    .prefix_with("OR REPLACE")
    .values(channel=_channel, notified_at=NOW)
    .returning(channels.c.seq)
)

_channels = Elements("channels")

NOTIFY_MANY = (
    insert(channels)
    .prefix_with("OR REPLACE")
    .from_select(["channel", "notified_at"], select(_channels.text, NOW))
    .returning(channels.c.channel, channels.c.seq)
)

# Delete the two oldest channel rows if they are over an hour old. This runs with every notify, so
# that the rows of unused channels do not pile up.
FORGET_IDLE = delete(channels).where(
    channels.c.seq.in_(
        select(channels.c.seq)
        .order_by(channels.c.seq)
        .limit(literal_column("2", BigInteger))
        .offset(ZERO)
        .correlate(None)
    ),
    channels.c.notified_at < NOW - literal_column("3600", BigInteger),
)

CHANNELS_SINCE = (
    select(channels.c.seq, channels.c.channel)
    .where(channels.c.seq > bindparam("after", type_=BigInteger))
    .order_by(channels.c.seq)
)
LAST_NOTIFY = select(func.max(channels.c.seq))

_streams = Elements("streams")

STREAM_TAILS = select(
    _streams.text,
    select(func.max(events.c.offset))
    .where(events.c.stream == _streams.text)
    .correlate(_streams.table)
    .scalar_subquery(),
)

_queues = Elements("queues")

# Select the given queues that have ready jobs. For each name, look up the first ready job whose
# queue sorts at or after it, which takes one index lookup. With outdated statistics, a plain EXISTS
# may scan all the jobs that are not ready.
READY_QUEUES = select(_queues.text).where(
    select(func.min(jobs.c.queue))
    .where(jobs.c.state == READY, jobs.c.queue >= _queues.text)
    .correlate(_queues.table)
    .scalar_subquery()
    == _queues.text
)

_leader = select(locks.c.token).where(locks.c.name == bindparam("leadership", type_=Text))

# Without a leader, the last token of any lock shows that one may have come and gone between two
# polls. A standby that saw that leader would otherwise wait for its lease to expire.
_no_leader = select(-counters.c.value).where(counters.c.name == literal_column("'lock'", Text))

# A summary that changes whenever a scheduler must wake: the number of schedules, the next run time
# and the leader. It omits the lease's expiry, or each renewal would wake the leader.
SCHEDULES_STATE = select(
    func.count(),
    func.min(schedules.c.next_fire_at),
    func.coalesce(_leader.scalar_subquery(), _no_leader.scalar_subquery()),
)


def notify(topics: Sequence[Topic]) -> Op[Sequences]:
    """Record a notification on each channel, and return their new sequence numbers."""
    sequences: Sequences = {}
    if len(topics) == 1:
        ((sequences[topics[0]],),) = (yield NOTIFY, {"channel": topics[0].name}).rows
    else:
        names = as_json(dict.fromkeys(topic.name for topic in topics))
        numbers = dict((yield NOTIFY_MANY, {"channels": names}).rows)
        sequences = {topic: numbers[topic.name] for topic in topics}
    yield FORGET_IDLE, {}
    return sequences


def announced(
    announce: Callable[[Sequence[Topic]], Op[Sequences]],
    topics: Sequence[Topic],
    op: Callable[..., Op[T]],
    *args: object,
) -> Op[tuple[T, Sequences]]:
    """Run `op` and, if its result is truthy, notify `topics` in the same transaction.

    Return the result and the notifications' sequence numbers.
    """
    value = yield from op(*args)
    sequences = (yield from announce(topics)) if value else {}
    return value, sequences
