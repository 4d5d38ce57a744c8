"""The tables that `status` and `top` show."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from rich.text import Text

from alkstore_core._display.states import COUNTS
from alkstore_core._state.flows.holds import COUNTED
from alkstore_core._state.selection import total
from alkstore_core.cli._render.escaping import shown
from alkstore_core.cli._render.numbers import age, count, rate, some, until
from alkstore_core.cli._render.tables import Column, Sheet

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from alkstore_core import LockInfo, Schedule
    from alkstore_core.cli._snapshots import Rates, Snapshot
    from alkstore_core.fleet import TaskSummary
    from alkstore_core.overview import QueueOverview, StreamOverview

LAST_RUN: Final = Column("last run", long=True, wrap=True)
_NAME: Final = Column("name", long=True, wrap=True)
NAMED_IDLE: Final = 3


def board(snapshot: Snapshot, rates: Rates | None) -> Iterator[Sheet | Text]:
    """Yield a table for each kind of object that the snapshot contains. Idle tasks share a line."""
    seen = snapshot.seen
    queues = [queue for queue in seen.queues if queue.kind == "queue" and not _is_idle(queue)]
    outboxes = [queue for queue in seen.queues if queue.kind == "outbox"]
    if seen.named_queues:
        yield _queues(snapshot, "Named queues", seen.named_queues, rates and rates.named())
    if queues:
        yield _queues(
            snapshot, "Tasks and queues" if snapshot.has_tasks else "Queues", queues, rates
        )
    if idle := [queue.name for queue in seen.queues if queue.kind == "queue" and _is_idle(queue)]:
        names, more = shown(", ".join(idle[:NAMED_IDLE])), len(idle) - NAMED_IDLE
        rest = f" and {more:,} more; `alkstore tasks` lists them" if more > 0 else ""
        yield Text(f"{some(len(idle), 'idle task')}: {names}{rest}", style="dim")
    if outboxes:
        yield _queues(snapshot, "Outboxes", outboxes, rates)
    if seen.streams:
        yield _streams(seen.streams, rates)
        consumers = [*_consumers(seen.streams, rates)]
        if consumers:
            columns = [
                Column("consumer", long=True, wrap=True),
                Column("stream", long=True, wrap=True),
                Column("offset", right=True),
                Column("lag", right=True),
            ]
            columns += [Column("lag/s", right=True)] if rates is not None else []
            columns.append(Column("state"))
            yield Sheet("Consumers", columns, consumers)
    if seen.locks:
        yield locks_sheet("Locks", seen.locks, seen.at)
    if seen.schedules:
        yield schedules_sheet("Schedules", seen.schedules, seen.at)


def locks_sheet(title: str, locks: Iterable[LockInfo], now: int) -> Sheet:
    """Return a table of locks and their owners."""
    columns = [
        _NAME,
        Column("owner", long=True),
        Column("token", right=True),
        Column("expires", right=True),
    ]
    return Sheet(
        title,
        columns,
        [(lock.name, lock.owner, str(lock.token), until(lock.expires_at, now)) for lock in locks],
    )


def schedules_sheet(
    title: str, schedules: Iterable[Schedule], now: int, last_runs: Sequence[str] = ()
) -> Sheet:
    """Return a table of schedules and their next runs, highlighting overdue ones."""
    rows = []
    for schedule in schedules:
        left = schedule.next_fire_at - now
        when = Text(f"overdue {age(-left)}", "yellow") if left < 0 else Text(f"in {age(left)}")
        rows.append((_name(schedule.name), Text(schedule.spec), Text(shown(schedule.queue)), when))
    columns = [
        _NAME,
        Column("spec"),
        Column("queue", long=True, wrap=True),
        Column("next run", right=True),
    ]
    if last_runs:
        return Sheet(
            title, [*columns, LAST_RUN], [(*r, t) for r, t in zip(rows, last_runs, strict=True)]
        )
    return Sheet(title, columns, rows)


def _queues(
    snapshot: Snapshot, title: str, queues: Sequence[QueueOverview], rates: Rates | None
) -> Sheet:
    columns = [_NAME]
    names = [*COUNTS.values(), "oldest"]
    if has_held := any(map(snapshot.held, queues)):
        names.insert(names.index("delayed") + 1, "held")
    if has_retrying := any(queue.retrying for queue in queues):
        names.insert(names.index("delayed") + 1, "retrying")
    if is_limited := any(snapshot.startable(q) < q.stats.ready + q.stats.lapsed for q in queues):
        names.insert(names.index("ready") + 1, "startable")
    columns += [Column(name, right=True) for name in names]
    if rates is not None:
        columns += [Column("backlog/s", right=True), Column("dead/s", right=True)]
    rows = []
    for queue in snapshot.ranked(queues):
        stats, held = queue.stats, snapshot.held(queue)
        more = "+" if COUNTED <= held < stats.delayed else ""
        row = [
            _name(queue.name).append(_pause(queue), "yellow"),
            count(stats.ready, "green"),
            *([count(snapshot.startable(queue))] if is_limited else []),
            count(max(stats.delayed - held - queue.retrying, 0)),
            *([retrying(queue)] if has_retrying else []),
            *([count(held, "yellow").append(more)] if has_held else []),
            count(stats.processing),
            count(stats.lapsed, "yellow"),
            count(stats.expired, "yellow"),
            count(stats.dead, "red"),
            Text(age(stats.oldest_ready_age_s)),
        ]
        if rates is not None:
            row += [rate(rates.backlog(queue)), rate(rates.dead(queue))]
        rows.append(row)
    return Sheet(title, columns, rows)


def retrying(counted: QueueOverview | TaskSummary) -> Text:
    """Return the cell that counts the retrying jobs of a queue or task."""
    return count(counted.retrying, "yellow").append("+" if counted.is_retrying_partial else "")


def _is_idle(queue: QueueOverview) -> bool:
    return queue.stats == total(()) and not queue.paused_by


def _pause(queue: QueueOverview) -> str:
    if not queue.paused_by or queue.name in queue.paused_by:
        return " (paused)" if queue.paused else ""
    return (
        f" ({'paused' if queue.paused else 'partly paused'}: {shown(', '.join(queue.paused_by))})"
    )


def _streams(streams: Iterable[StreamOverview], rates: Rates | None) -> Sheet:
    columns = [_NAME]
    columns += [Column(name, right=True) for name in ("events", "first", "last")]
    if rates is not None:
        columns.append(Column("events/s", right=True))
    rows = []
    for stream in streams:
        bounds = stream.bounds
        row = [_name(stream.name), count(bounds.count), Text(str(bounds.first))]
        row.append(Text(str(bounds.last)))
        if rates is not None:
            row.append(rate(rates.events(stream)))
        rows.append(row)
    return Sheet("Streams", columns, rows)


def _consumers(streams: Iterable[StreamOverview], rates: Rates | None) -> Iterator[list[Text]]:
    for stream in streams:
        states = {each.name: each.state for each in stream.details}
        for consumer in stream.consumers:
            row = [_name(consumer.name), Text(shown(stream.name)), Text(str(consumer.offset))]
            row.append(count(consumer.lag, "yellow"))
            if rates is not None:
                row.append(rate(rates.lag(stream, consumer)))
            state = states.get(consumer.name, "unknown")
            yield [*row, Text(state, style="red" if state in {"failing", "stopped"} else "")]


def _name(name: str) -> Text:
    return Text(shown(name), style="bold")
