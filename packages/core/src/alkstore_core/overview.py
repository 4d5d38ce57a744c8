"""A summary of a store's contents, for monitoring tools."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Literal

from attrs import evolve, field, frozen

from alkstore_core._state.celery_messages import Activity
from alkstore_core._state.consumer_details import ConsumerDetails, read_details, read_locks
from alkstore_core._state.pauses import read_paused
from alkstore_core._state.queue_counts import QueueCounts, read_counts
from alkstore_core._state.selection import pauses_of, total
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import OptionalRecords
from alkstore_core.support.names import backing_queue, outbox_behind

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from alkstore_core._store.store import Store
    from alkstore_core.values import LockInfo, QueueStats, Schedule, StreamBounds


@frozen(kw_only=True)
class QueueOverview:
    """The job counts of a queue, task, named queue or outbox, and whether it is paused."""

    name: str
    kind: Literal["queue", "outbox"]
    stats: QueueStats
    paused: bool = False
    """Whether all of its jobs are paused, either directly or through their task or named queue."""
    paused_by: tuple[str, ...] = ()
    """The names of the paused queues and tasks that stop any of its jobs, including its own."""
    parts: tuple[QueueOverview, ...] = ()
    """The counts of each stored `TASK@QUEUE` that makes up this task or named queue, if any."""
    retrying: int = field(default=0, eq=False)
    """How many of `stats.delayed` wait for another attempt after a failure of the job or a step."""
    is_retrying_partial: bool = field(default=False, eq=False)
    """Whether `retrying` may be too low, because there are too many delayed jobs to read all."""


@frozen(kw_only=True)
class ConsumerOverview:
    """A consumer's saved offset, and as `lag` the number of events after it.

    Up to 100,000 events are counted. Above that, `lag` may be too high.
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
    details: tuple[ConsumerDetails, ...] = field(default=(), eq=False)
    """The same consumers with their states."""


@frozen(kw_only=True)
class Overview:
    """The queues, outboxes, streams, held locks and schedules of a store, each sorted by name.

    `at` is the store's time after the last read. `queues` has one entry for all the jobs of a
    task; `named_queues` counts some of the same jobs by named queue.
    """

    at: int
    queues: tuple[QueueOverview, ...]
    streams: tuple[StreamOverview, ...]
    locks: tuple[LockInfo, ...]
    schedules: tuple[Schedule, ...]
    named_queues: tuple[QueueOverview, ...] = ()


async def overview(store: Store, *, idle_tasks: bool = False) -> Overview:
    """Summarize an open store. The parts are read in turn, not from one snapshot.

    Args:
        store: The store to read.
        idle_tasks: Also list the tasks of live workers that have no jobs.

    Raises:
        DatabaseError: The database call failed.
        Closed: The store is not open.

    """
    paused = await read_paused(OptionalRecords(store))
    queues, named_queues = await _queues(store, paused, idle_tasks=idle_tasks)
    locks = await store.locks()
    streams = await _streams(store, await store.streams(), locks)
    schedules = await store.schedules()
    return Overview(
        at=await store.now(),
        queues=tuple(queues),
        streams=tuple(streams),
        locks=tuple(locks),
        schedules=tuple(schedules),
        named_queues=tuple(named_queues),
    )


async def _queues(
    store: Store, paused: Collection[str], *, idle_tasks: bool
) -> tuple[list[QueueOverview], list[QueueOverview]]:
    """Return two lists of overviews: of tasks, plain queues and outboxes, and of named queues."""
    names, activity = await TaskNames.read(store), await Activity.read(store, brief=True)
    listed = names.stored | {name for name in paused if outbox_behind(name) is None}
    listed |= activity.queues
    live = await names.live_tasks() if idle_tasks else ()
    idle = {names.defaults.get(task, task) for task in live}
    pairs = await names.pairs(listed | idle, sampled=True)
    busy = {pairs.get(name, (name,))[0] for name in names.stored}
    idle = {name for name in idle if pairs.get(name, (name,))[0] not in busy}
    by_task: dict[str, list[QueueOverview]] = defaultdict(list)
    by_queue: dict[str, list[QueueOverview]] = {
        name: [] for name in sorted(names.named_queues.union(named for _, named in pairs.values()))
    }
    # `listed` includes every paused name, even that of a named queue. Skip a named queue unless a
    # stored queue has the same name, or it would also be shown as an empty plain queue.
    shown = listed - (by_queue.keys() - names.stored) | idle
    outboxes = sorted({*await store.outboxes(), *filter(None, map(outbox_behind, paused))})
    counts = await read_counts(names, activity, {*shown, *map(backing_queue, outboxes)})
    for name in sorted(shown):
        part = _part(name, "queue", counts[name], pauses_of(name, pairs.get(name, ()), paused))
        task, named = pairs.get(name, (name, None))
        by_task[task].append(part)
        if named is not None and (name != task or name in names.stored):
            by_queue[named].append(part)
    queues = []
    for name, parts in sorted(by_task.items()):
        used = [part for part in parts if part.name != name or name in names.stored]
        queues.append(parts[0] if parts[-1].name == name else _summed(name, used, paused))
    for name in outboxes:
        pauses = (name,) if backing_queue(name) in paused else ()
        queues.append(_part(name, "outbox", counts[backing_queue(name)], pauses))
    # Show a named queue as paused only if its own name is paused. Even if all of its current tasks
    # are paused, other tasks can still run in it.
    return queues, [
        evolve(_summed(name, parts, paused), paused=name in paused)
        for name, parts in by_queue.items()
    ]


def _part(
    name: str, kind: Literal["queue", "outbox"], counts: QueueCounts, pauses: tuple[str, ...]
) -> QueueOverview:
    return QueueOverview(
        name=name, kind=kind, paused=bool(pauses), paused_by=pauses, **counts._asdict()
    )


def _summed(name: str, parts: Sequence[QueueOverview], paused: Collection[str]) -> QueueOverview:
    own = {name}.intersection(paused)
    return QueueOverview(
        name=name,
        kind="queue",
        stats=total([part.stats for part in parts]),
        paused=bool(own) or (bool(parts) and all(part.paused for part in parts)),
        paused_by=tuple(sorted(own.union(*(part.paused_by for part in parts)))),
        parts=tuple(parts),
        retrying=sum(part.retrying for part in parts),
        is_retrying_partial=any(part.is_retrying_partial for part in parts),
    )


async def stream_overview(store: Store, name: str) -> StreamOverview:
    """Summarize one stream.

    Raises:
        DatabaseError: The database call failed.
        Closed: The store is not open.
        InvalidName, ReservedName: The stream name is not valid.

    """
    (found,) = await _streams(store, [store.stream(name).name], await read_locks(store))
    return found


async def _streams(
    store: Store, names: Sequence[str], locks: Sequence[LockInfo] | None
) -> list[StreamOverview]:
    found = await read_details(store, names, locks)
    return [_stream(name, *found[name]) for name in names]


def _stream(
    name: str, bounds: StreamBounds, details: tuple[ConsumerDetails, ...]
) -> StreamOverview:
    consumers = (ConsumerOverview(name=c.name, offset=c.offset, lag=c.lag) for c in details)
    return StreamOverview(name=name, bounds=bounds, consumers=tuple(consumers), details=details)
