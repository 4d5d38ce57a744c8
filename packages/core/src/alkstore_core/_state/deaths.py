"""The records that make workers report each death of a job once.

A death's *marker* commits with its report. Deaths before a queue's *horizon* are not reported,
which keeps a worker from reporting every old dead job of a queue that it is the first to serve.
"""

from __future__ import annotations

import json
import math
from typing import TYPE_CHECKING, Final

from alkstore_core._state import keys
from alkstore_core._store.job_records.late_cancels import death_marker, find_late_cancels
from alkstore_core._store.records import PAGE, record, ref_of
from alkstore_core.support.stored_names import DEATH_HORIZON_PREFIX, DEATH_PREFIX

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite
    from alkstore_core.values import Job


DAY: Final = 86_400
OVERLAP_S: Final = 60
"""Seconds before a horizon that are checked too, since a death may commit after its `died_at`."""

RECENT_S: Final = 3600
"""Deaths of this many seconds ago are reported whatever the horizon."""

HORIZON_TTL: Final = 30 * DAY

PLAIN_TTL: Final = 7 * DAY
"""Seconds to keep the marker of a job that has no ref. Its death is not reported after that."""


def marker(ref: str, job_id: int, created_at: int) -> RecordWrite:
    """Build the record that marks a death as reported. `ref` is empty if the job has none.

    A redrive gives the job a new id, so if it dies again, that death is reported too.
    """
    if ref:
        return death_marker(ref, job_id)
    return record(f"{DEATH_PREFIX}{created_at}/{job_id}", None, PLAIN_TTL + RECENT_S)


async def cancelled_before_death(records: Records, ended: Iterable[Job]) -> set[str]:
    """Return the refs of those dead or expired jobs that count as cancelled.

    They were asked to stop, and their deaths are not reported yet. The worker that would report
    such a death cancels the job instead. Read the jobs' outcomes after this call, not before it,
    or that commit can fall between the two reads.
    """
    return {*map(ref_of, await find_late_cancels(records.reader(), ended))}


def horizon_key(queue: str) -> str:
    """Return the key of a queue's horizon."""
    return DEATH_HORIZON_PREFIX + keys.digest(queue)


class Horizons:
    """A worker's copy of its queues' horizons, which it reads and renews once a day."""

    def __init__(self) -> None:
        self._since: dict[str, int] = {}
        self._default = 0
        self._read_at = self._advanced_at = -math.inf

    def of(self, queue: str) -> int:
        """Return the earliest time of death to report in a queue."""
        return self._since.get(queue, self._default)

    async def renew(
        self, records: Records, queues: Collection[str], usual: Collection[str], now: int
    ) -> None:
        """Store a horizon for the `usual` queues, and for the other `queues` that have jobs."""
        if max(self._read_at, self._advanced_at) <= now < self._read_at + DAY:
            return
        names = {*usual, *set(queues).intersection(await records.reader().names("queue"))}
        wanted = {horizon_key(queue): queue for queue in sorted(names)}
        since = dict.fromkeys(wanted, now - RECENT_S)
        async for stored in records.get_many(list(wanted)):
            since[stored.key] = min(json.loads(stored.value) - OVERLAP_S, now - RECENT_S)
        self._since = {wanted[key]: time for key, time in since.items()}
        self._default = now - RECENT_S
        await self._store(records)
        self._read_at, self._advanced_at = now, -math.inf

    async def advance(self, records: Records, now: int) -> None:
        """Leave the deaths before `now` out of later checks, if the engine cannot mark them."""
        if now - self._advanced_at >= OVERLAP_S:
            self._default, self._advanced_at = now - OVERLAP_S, now
            self._since = dict.fromkeys(self._since, self._default)
            await self._store(records)

    async def _store(self, records: Records) -> None:
        writes = [
            record(horizon_key(q), t + OVERLAP_S, HORIZON_TTL) for q, t in self._since.items()
        ]
        for start in range(0, len(writes), PAGE):
            await (await records.writer()).put_records(writes[start : start + PAGE])
