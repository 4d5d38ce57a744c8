"""A task's rate limit and concurrency limit, across all processes.

One record holds the recent starts and the refs of the admitted jobs. An admitted job counts only
while its claim is live, so a finished job or a killed worker frees its share without a write.
"""

from __future__ import annotations

import json
import sys
from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._records import record, ref_of, segment

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._records import Records
    from alkstore_core.spi import StoredRecord
    from alkstore_core.worker._tasks.definition import Definition

UNCONFIRMED_S: Final = 5
"""Starts are dated this far ahead until confirmed, because a slow commit delays them."""

BUCKETS: Final = 50
"""Starts are merged into this many groups per period, which bounds the record's size."""

MARGIN_S: Final = 0.01
"""Allows for the time that a handler thread takes to start."""


class _Starts(NamedTuple):
    time: float
    jobs: int
    unconfirmed: str = ""


class Usage(NamedTuple):
    """What is in use of a task's limits."""

    stored: StoredRecord | None
    now: float
    starts: list[_Starts]
    running: list[str]
    free: int
    rate_wait: float
    """Seconds until the rate allows another start; 0 if it does now."""


class Limiter:
    """Admits the claimed jobs of one task."""

    def __init__(self, records: Records, task: Definition) -> None:
        self._records = records
        self._key = f"limit/{segment(task.name)}"
        self._rate = task.rate
        self._concurrency = task.global_concurrency
        self._unconfirmed: set[str] = set()

    async def usage(self, candidates: Sequence[str] = ()) -> Usage:
        """Read the limits. Earlier admissions of the `candidates` do not count as running."""
        stored = await self._records.get(self._key)
        state = json.loads(stored.value) if stored else {}
        starts = [_Starts(*entry) for entry in state.get("starts", ())]
        running = state.get("running", [])
        free, now, wait = sys.maxsize, 0.0, 0.0
        if self._concurrency is not None:
            if stored and running:
                jobs = await self._records.reader().find_jobs(running)
                running = [ref_of(j) for j in jobs if j.standing(stored.read_at) == "processing"]
            # Candidates stay listed: if their claims expired during a freeze, they run elsewhere.
            free = self._concurrency - len(set(running).difference(candidates))
        if self._rate is not None:
            engine = self._records.runtime.engine
            now = await engine.precise_now()
            window = self._rate.period + (0 if engine.clock else MARGIN_S)
            starts = [entry for entry in starts if entry.time + window > now]
            free = min(free, left := self._rate.starts - sum(entry.jobs for entry in starts))
            if left <= 0:
                wait = min(min(starts).time + window - now, window)
        return Usage(stored, now, starts, running, max(free, 0), wait)

    async def admit(self, refs: Sequence[str]) -> int:
        """Admit as many jobs as the limits allow, from the front, and return how many."""
        while True:
            usage = await self.usage(refs)
            admitted = refs[: usage.free]
            if not admitted:
                return 0
            if self._concurrency is not None:
                usage.running.extend(set(admitted).difference(usage.running))
            batch = f"{admitted[0]}@{usage.now}"
            if self._rate is not None:
                usage.starts.append(_Starts(usage.now + UNCONFIRMED_S, len(admitted), batch))
            if await self._save(usage):
                if self._rate is not None:
                    self._unconfirmed.add(batch)
                return len(admitted)

    async def confirm(self) -> None:
        """Record that the admitted jobs have started by now."""
        while self._unconfirmed and self._rate is not None:
            usage = await self.usage()
            groups: dict[object, _Starts] = {}
            for entry in sorted(
                _Starts(usage.now, each.jobs) if each.unconfirmed in self._unconfirmed else each
                for each in usage.starts
            ):
                group = entry.unconfirmed or entry.time * BUCKETS // self._rate.period
                earlier = groups[group].jobs if group in groups else 0
                groups[group] = entry._replace(jobs=entry.jobs + earlier)
            if await self._save(usage._replace(starts=list(groups.values()))):
                self._unconfirmed.clear()

    async def _save(self, usage: Usage) -> bool:
        state = {"starts": usage.starts, "running": usage.running}
        return await self._records.replace(usage.stored, record(self._key, state))
