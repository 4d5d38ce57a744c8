"""Store and read the job counts of each minute, for all queues and for each queue.

Once a minute, one process compacts the finished minutes of `history/new/` into `history/all/HOUR`
and `history/queue/QUEUE/HOUR`. To read one day, a query needs only 25 hourly records and the
minutes that are not compacted yet.

The tasks that share a queue have their minutes in `history/shared/new/`. Every release adds up all
the rows of `history/new/`, and would count their jobs twice.
"""

from __future__ import annotations

import json
from collections import defaultdict
from itertools import islice
from typing import TYPE_CHECKING, Final

import attrs

from alkstore_core._state.statistics.minutes import HOUR, KEEP_S, Minutes, is_shared, minute_of
from alkstore_core._store.records import PAGE, record, segment
from alkstore_core.support.stored_names import (
    COUNTS_CHORE_KEY,
    NEW_COUNTS_PREFIX,
    NEW_SHARED_COUNTS_PREFIX,
    QUEUE_COUNTS_PREFIX,
    SHARED_COUNTS_CHORE_KEY,
    TOTAL_COUNTS_PREFIX,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite, StoredRecord


_MINUTES: Final = Minutes(NEW_COUNTS_PREFIX, COUNTS_CHORE_KEY)
_SHARED_MINUTES: Final = Minutes(NEW_SHARED_COUNTS_PREFIX, SHARED_COUNTS_CHORE_KEY)


@attrs.define(on_setattr=attrs.setters.NO_OP)
class Totals:
    """Counts for one minute. They are stored as a list in this order."""

    succeeded: int = 0
    failed: int = 0
    dead: int = 0
    started: int = 0
    wait_sum: int = 0
    wait_max: int = 0
    depth: int | None = None

    def add(self, other: Totals) -> None:
        """Add the counts of another process or queue."""
        self.succeeded += other.succeeded
        self.failed += other.failed
        self.dead += other.dead
        self.started += other.started
        self.wait_sum += other.wait_sum
        self.wait_max = max(self.wait_max, other.wait_max)
        if other.depth is not None:
            self.depth = (self.depth or 0) + other.depth


def contribution(
    minute: int, writer: str, queues: Mapping[str, Totals], minutes: Minutes = _MINUTES
) -> RecordWrite:
    """Build the record of one process's job counts, by queue, for one minute."""
    rows = {name: attrs.astuple(totals, recurse=False) for name, totals in queues.items()}
    return minutes.write(minute, writer, rows)


def contributions(minute: int, writer: str, counts: Mapping[str, Totals]) -> list[RecordWrite]:
    """Like `contribution`, for counts by queue and by `shared_name`."""
    series: dict[Minutes, dict[str, Totals]] = defaultdict(dict)
    for name, totals in counts.items():
        series[_SHARED_MINUTES if is_shared(name) else _MINUTES][name] = totals
    return [contribution(minute, writer, rows, minutes) for minutes, rows in series.items()]


async def read_minutes(
    records: Records, queues: Collection[str] | None, start: int, end: int
) -> dict[int, Totals]:
    """Return the totals of each minute from `start` to `end`, summed over `queues` or all."""
    series = await read_series(records, (*(queues or ()), None), start, end)
    # `sample_depth` stores nothing for an empty queue. So in every minute that has a sample, start
    # the number of ready jobs (`depth`) at 0 instead of `None`.
    sampled = {m: Totals(depth=0) for m, all_ in series[None].items() if all_.depth is not None}
    summed = defaultdict(Totals, sampled)
    for name in queues or (None,):
        for minute, totals in series[name].items():
            summed[minute].add(totals)
    return {minute: totals for minute, totals in summed.items() if start <= minute <= end}


async def read_series(
    records: Records, queues: Collection[str | None], start: int, end: int
) -> dict[str | None, dict[int, Totals]]:
    """Return each queue's totals by minute, for at least the given time. `None` sums all queues."""
    has_shared = any(is_shared(name) for name in queues if name)
    shared = await _SHARED_MINUTES.read(records) if has_shared else []
    recent = _merge(await _MINUTES.read(records) + shared)
    hours = range(start - start % HOUR, end + 1, HOUR)
    series = {name: recent[name] for name in queues}
    names = {_hour_key(name, hour): name for name in series for hour in hours}
    keys = list(names)
    for first in range(0, len(keys), PAGE):
        for stored in await records.reader().get_records(keys[first : first + PAGE]):
            for minute, row in json.loads(stored.value).items():
                series[names[stored.key]][int(minute)] = Totals(*row)
    return series


async def read_outcomes(
    records: Records, queues: Collection[str], start: int, end: int
) -> dict[str, Totals]:
    """Count each queue's succeeded, failed and dead attempts in the minutes since `start`."""
    shared = await _SHARED_MINUTES.read(records) if any(map(is_shared, queues)) else []
    recent = _merge(await _MINUTES.read(records) + shared)
    hours = range(start - start % HOUR, end + 1, HOUR)
    names = {_hour_key(name, hour): name for name in queues for hour in hours}
    summed = {name: Totals() for name in queues}
    async for stored in records.get_many(list(names)):
        name, minutes = names[stored.key], json.loads(stored.value)
        # Sum the raw rows. One day of 100 busy tasks has 144,000 of them, so building a `Totals`
        # for each would be slow.
        rows = [row for minute, row in minutes.items() if int(minute) >= start]
        summed[name].add(Totals(*map(sum, islice(zip(*rows, strict=False), 3))))
        recent[name] = {m: totals for m, totals in recent[name].items() if str(m) not in minutes}
    for name in queues:
        for minute, totals in recent[name].items():
            if minute >= start:
                summed[name].add(totals)
    return summed


async def sample_depth(records: Records, minute: int) -> None:
    """Record the number of ready jobs in every queue, including queues that have no worker."""
    # The entry with an empty name marks the minute as sampled even if every queue is empty.
    depths = {"": Totals(depth=0)}
    for name, ready in (await records.reader().count_ready()).items():
        depths[name] = Totals(depth=ready)
    await (await records.writer()).put_records((contribution(minute, "depth", depths),))


async def compact(records: Records) -> None:
    """Move finished minutes into the hourly records."""
    await _MINUTES.compact(records, _compacted)


async def compact_shared(records: Records) -> None:
    """Like `compact`, for the tasks that share a queue."""
    await _SHARED_MINUTES.compact(records, _compacted)


async def _compacted(records: Records, finished: list[StoredRecord]) -> list[RecordWrite]:
    hours: dict[str, dict[str, object]] = defaultdict(dict)
    for queue, minutes in _merge(finished).items():
        for minute, totals in minutes.items():
            hours[_hour_key(queue, minute)][str(minute)] = attrs.astuple(totals, recurse=False)
    for stored in await records.reader().get_records(list(hours)):
        # If a minute is already in the hourly record, keep the stored totals. A per-minute record
        # that was written late may repeat counts that were already compacted.
        hours[stored.key].update(json.loads(stored.value))
    return [record(key, rows, KEEP_S) for key, rows in hours.items()]


def _merge(contributions: Iterable[StoredRecord]) -> dict[str | None, dict[int, Totals]]:
    """Sum the processes' records by queue and minute. The key `None` sums all queues."""
    series: dict[str | None, dict[int, Totals]] = defaultdict(lambda: defaultdict(Totals))
    for stored in contributions:
        minute = minute_of(stored)
        for queue, row in json.loads(stored.value).items():
            totals = Totals(*row)
            if not is_shared(queue):
                series[None][minute].add(totals)
            if queue:
                series[queue][minute].add(totals)
    return series


def _hour_key(queue: str | None, moment: int) -> str:
    prefix = TOTAL_COUNTS_PREFIX if queue is None else f"{QUEUE_COUNTS_PREFIX}{segment(queue)}/"
    return f"{prefix}{moment - moment % HOUR}"
