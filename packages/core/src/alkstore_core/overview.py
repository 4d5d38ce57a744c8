"""A summary of a store's contents, for monitoring tools."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Literal

from attrs import frozen

from alkstore_core._pauses import read_paused
from alkstore_core._records import Records
from alkstore_core.errors import NotSupported
from alkstore_core.support.names import outbox_behind

if TYPE_CHECKING:
    from alkstore_core.queues import JobSource
    from alkstore_core.store import Store
    from alkstore_core.values import LockInfo, QueueStats, Schedule, StreamBounds


@frozen(kw_only=True)
class QueueOverview:
    """The job counts of a queue or outbox, and whether it is paused."""

    name: str
    kind: Literal["queue", "outbox"]
    stats: QueueStats
    paused: bool = False


@frozen(kw_only=True)
class ConsumerOverview:
    """A consumer's saved offset, and as `lag` the number of events after it.

    `lag` may be too high if the stream's offsets have gaps.
    """

    name: str
    offset: int
    lag: int


@frozen(kw_only=True)
class StreamOverview:
    """A stream and its consumers, sorted by name."""

    name: str
    bounds: StreamBounds
    consumers: tuple[ConsumerOverview, ...]


@frozen(kw_only=True)
class Overview:
    """The queues, outboxes, streams, held locks and schedules of a store, each sorted by name.

    `at` is the store's time after the last read.
    """

    at: int
    queues: tuple[QueueOverview, ...]
    streams: tuple[StreamOverview, ...]
    locks: tuple[LockInfo, ...]
    schedules: tuple[Schedule, ...]


async def overview(store: Store) -> Overview:
    """Summarize an open store. The parts are read in turn, not from one snapshot.

    Raises:
        DatabaseError: The database call failed.
        Closed: The store is not open.

    """
    paused: dict[str, int] = {}
    with contextlib.suppress(NotSupported):
        paused = await read_paused(Records(store))
    plain = {*await store.queues(), *(name for name in paused if outbox_behind(name) is None)}
    outboxes = {*await store.outboxes(), *filter(None, map(outbox_behind, paused))}
    sources: list[tuple[str, Literal["queue", "outbox"], JobSource]] = [
        *((name, "queue", store.queue(name)) for name in sorted(plain)),
        *((name, "outbox", store.outbox(name).backing) for name in sorted(outboxes)),
    ]
    queues = [
        QueueOverview(
            name=name, kind=kind, stats=await source.stats(), paused=source.name in paused
        )
        for name, kind, source in sources
    ]
    streams = [await stream_overview(store, name) for name in await store.streams()]
    locks = await store.locks()
    schedules = await store.schedules()
    return Overview(
        at=await store.now(),
        queues=tuple(queues),
        streams=tuple(streams),
        locks=tuple(locks),
        schedules=tuple(schedules),
    )


async def stream_overview(store: Store, name: str) -> StreamOverview:
    """Summarize one stream.

    Raises:
        DatabaseError: The database call failed.
        Closed: The store is not open.
        InvalidName, ReservedName: The stream name is not valid.

    """
    stream = store.stream(name)
    # First the consumers: an event that comes in between makes a lag greater, never negative.
    positions = await stream.consumers()
    bounds = await stream.bounds()
    return StreamOverview(
        name=name,
        bounds=bounds,
        consumers=tuple(
            ConsumerOverview(
                name=position.consumer, offset=position.offset, lag=_lag(position.offset, bounds)
            )
            for position in positions
        ),
    )


def _lag(offset: int, bounds: StreamBounds) -> int:
    return max(0, min(bounds.count, bounds.last - offset))
