"""Per-minute totals.

Each process overwrites its own `history/new/MINUTE/PROCESS`, so writers never contend and a write
can be repeated. Once a minute, one process compacts finished minutes into `history/all/HOUR` and
`history/queue/QUEUE/HOUR`. Reading a day takes 25 of those records and the last few minutes.
"""

from __future__ import annotations

import json
import time
from collections import defaultdict
from typing import TYPE_CHECKING, Final

import attrs

from alkstore_core._records import record, segment

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from alkstore_core._records import Records
    from alkstore_core.spi import RecordWrite, StoredRecord

MINUTE: Final = 60
HOUR: Final = 3600
KEEP_S: Final = 25 * HOUR
OPEN_S: Final = 2 * MINUTE
"""How long after its start a minute still accepts writes."""
COMPACT_S: Final = 40
"""How long one process has the sole right to compact."""

_NEW: Final = "history/new/"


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


def contribution(minute: int, writer: str, queues: Mapping[str, Totals]) -> RecordWrite:
    """Build the record of what one writer has counted in a minute."""
    rows = {name: attrs.astuple(totals, recurse=False) for name, totals in queues.items()}
    return record(f"{_NEW}{minute}/{writer}", rows, KEEP_S)


async def read_minutes(
    records: Records, queue: str | None, start: int, end: int
) -> dict[int, Totals]:
    """Return the recorded minutes from `start` to `end`, for one queue or for all."""
    # In this order, a minute that is compacted meanwhile appears twice rather than not at all.
    recent = _merge([stored async for stored in records.scan(_NEW)])
    hours = range(start - start % HOUR, end + 1, HOUR)
    series = {name: recent[name] for name in (queue, None)}
    keys = {_hour_key(name, hour): name for name in series for hour in hours}
    for stored in await records.reader().get_records(list(keys)):
        for minute, row in json.loads(stored.value).items():
            series[keys[stored.key]][int(minute)] = Totals(*row)
    # A sample leaves out the queues that are empty.
    for minute, overall in series[None].items():
        if overall.depth is not None:
            series[queue][minute].add(Totals(depth=0))
    return {minute: totals for minute, totals in series[queue].items() if start <= minute <= end}


async def sample_depth(records: Records, minute: int) -> None:
    """Record the ready jobs of every queue, including those that have no worker."""
    # The nameless entry marks the minute as sampled when every queue is empty.
    depths = {"": Totals(depth=0)}
    for name in await records.reader().names("queue"):
        if ready := (await records.reader().stats(name)).ready:
            depths[name] = Totals(depth=ready)
    await (await records.writer()).put_records((contribution(minute, "depth", depths),))


async def compact(records: Records) -> None:
    """Move finished minutes into the hourly records, unless another process is doing so."""
    deadline = time.monotonic() + COMPACT_S / 2
    if not await records.is_my_turn("history/compact", COMPACT_S):
        return
    finished = [s async for s in records.scan(_NEW) if _minute_of(s) + OPEN_S <= s.read_at]
    if not finished:
        return
    hours: dict[str, dict[str, object]] = defaultdict(dict)
    for queue, minutes in _merge(finished).items():
        for minute, totals in minutes.items():
            hours[_hour_key(queue, minute)][str(minute)] = attrs.astuple(totals, recurse=False)
    for stored in await records.reader().get_records(list(hours)):
        # A minute that is already compacted wins over a late write, which may be a repeat.
        hours[stored.key].update(json.loads(stored.value))
    writes = [record(key, rows, KEEP_S) for key, rows in hours.items()]
    # Emptying the sources in the same call is atomic without holding a transaction open.
    writes += [record(stored.key, {}, 1) for stored in finished]
    session = await records.writer()
    if time.monotonic() < deadline:
        await session.put_records(writes)


def _merge(contributions: Iterable[StoredRecord]) -> dict[str | None, dict[int, Totals]]:
    """Sum contributions by queue and minute. The queue `None` is the sum of all."""
    series: dict[str | None, dict[int, Totals]] = defaultdict(lambda: defaultdict(Totals))
    for stored in contributions:
        minute = _minute_of(stored)
        for queue, row in json.loads(stored.value).items():
            totals = Totals(*row)
            series[None][minute].add(totals)
            if queue:
                series[queue][minute].add(totals)
    return series


def _minute_of(stored: StoredRecord) -> int:
    return int(stored.key.split("/")[2])


def _hour_key(queue: str | None, moment: int) -> str:
    series = "all" if queue is None else f"queue/{segment(queue)}"
    return f"history/{series}/{moment - moment % HOUR}"
