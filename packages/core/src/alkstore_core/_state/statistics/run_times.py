"""Histograms of how long attempts take.

They are stored apart from the job counts in `history/`. Once a minute, one process adds the
finished minutes of `runtimes/new/` to `runtimes/WIDTH/START`, which holds the run times of all
queues over five minutes or an hour.
"""

from __future__ import annotations

import json
from bisect import bisect_left
from collections import defaultdict
from typing import TYPE_CHECKING, Any, Final

from attrs import Factory, define, setters

from alkstore_core._state.statistics.minutes import (
    HOUR,
    KEEP_S,
    MINUTE,
    Minutes,
    minute_of,
)
from alkstore_core._store.records import record
from alkstore_core.support.stored_names import (
    NEW_RUN_TIMES_PREFIX,
    RUN_TIMES_CHORE_KEY,
    RUN_TIMES_PREFIX,
)

if TYPE_CHECKING:
    from collections.abc import Mapping

    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite, StoredRecord

_BOUNDS: Final = tuple(0.0001 * 1.1**bucket for bucket in range(240))
"""The upper bound of each bucket in seconds, up to nine days. This is a stored format."""
_SLICE_S: Final = 5 * MINUTE
_KEEP_S: Final = {_SLICE_S: 2 * HOUR, HOUR: KEEP_S}
_MINUTES: Final = Minutes(NEW_RUN_TIMES_PREFIX, RUN_TIMES_CHORE_KEY)


@define(on_setattr=setters.NO_OP)
class RunTimes:
    """The sum, the maximum and a histogram of some run times, in seconds."""

    total: float = 0.0
    longest: float = 0.0
    buckets: dict[int, int] = Factory(lambda: defaultdict(int))

    def count(self, seconds: float) -> None:
        """Count one attempt."""
        self.total += seconds
        self.buckets[bisect_left(_BOUNDS, seconds)] += 1
        if seconds > self.longest:  # noqa: PLR1730 - this runs for every job.
            self.longest = seconds

    def row(self) -> list[Any]:
        """Return `[total, longest, buckets]`, the form in which the histogram is stored."""
        return [round(self.total, 6), round(self.longest, 6), list(self.buckets.items())]

    def add(self, row: list[Any]) -> None:
        """Merge in another histogram, given in the form that `row` returns."""
        self.total += row[0]
        self.longest = max(self.longest, row[1])
        for bucket, count in row[2]:
            self.buckets[bucket] += count

    def mean(self) -> float | None:
        """Return the mean, or `None` if nothing was counted."""
        return self.total / sum(self.buckets.values()) if self.buckets else None

    def percentile(self, percent: int) -> float | None:
        """Return a percentile, at most 10% too high, or `None` if nothing was counted."""
        left = sum(self.buckets.values()) * percent
        for bucket, count in sorted(self.buckets.items()):
            left -= count * 100
            if left <= 0:
                return min((*_BOUNDS[bucket : bucket + 1], self.longest))
        return None


def contribution(minute: int, writer: str, queues: Mapping[str, RunTimes]) -> RecordWrite:
    """Build the record of one process's run times, by queue, for one minute."""
    rows = {name: times.row() for name, times in queues.items()}
    return _MINUTES.write(minute, writer, rows)


async def read_run_times(records: Records, start: int, end: int) -> dict[str, RunTimes]:
    """Return each queue's run times from `start` to `end`.

    The result may include attempts from before `start`, because compacted records cover five
    minutes or an hour and cannot be split.
    """
    width = _SLICE_S if end - start <= HOUR else HOUR
    recent = await _MINUTES.read(records)
    keys = [_key(width, at) for at in range(start - start % width, end + 1, width)]
    queues: dict[str, RunTimes] = defaultdict(RunTimes)
    compacted: set[int] = set()
    async for stored in records.get_many(keys):
        value = json.loads(stored.value)
        compacted.update(value["minutes"])
        _add(queues, value["queues"])
    for stored in recent:
        if (minute := minute_of(stored)) >= start and minute not in compacted:
            _add(queues, json.loads(stored.value))
    return queues


async def compact(records: Records) -> None:
    """Merge finished minutes into the 5-minute and hourly records."""
    await _MINUTES.compact(records, _compacted)


async def _compacted(records: Records, finished: list[StoredRecord]) -> list[RecordWrite]:
    sources = [(minute_of(stored), json.loads(stored.value)) for stored in finished]
    writes = []
    for key, width in {_key(w, minute): w for minute, _ in sources for w in _KEEP_S}.items():
        stored = await records.get(key)
        before = json.loads(stored.value) if stored else {"minutes": [], "queues": {}}
        queues: dict[str, RunTimes] = defaultdict(RunTimes)
        _add(queues, before["queues"])
        minutes = set(before["minutes"])
        for minute, rows in sources:
            # Skip a minute that is already compacted: a late write may repeat run times that are
            # included there.
            if _key(width, minute) == key and minute not in before["minutes"]:
                minutes.add(minute)
                _add(queues, rows)
        merged = {name: times.row() for name, times in queues.items()}
        writes.append(record(key, {"minutes": sorted(minutes), "queues": merged}, _KEEP_S[width]))
    return writes


def _add(queues: dict[str, RunTimes], rows: Mapping[str, list[Any]]) -> None:
    for name, row in rows.items():
        queues[name].add(row)


def _key(width: int, moment: int) -> str:
    return f"{RUN_TIMES_PREFIX}{width}/{moment - moment % width}"
