"""The rate limit and concurrency limit of a task or group, across all processes.

One record holds the times of recent job starts and the refs of the jobs that were allowed to start.
Such a job counts against the concurrency limit only while it is claimed, so a finished job or a
killed worker frees its slot without a write. When workers compete for the record, only one write
succeeds, so each also admits the jobs that the others have claimed.

A worker reserves job starts in the record before it starts the jobs. Afterwards it *confirms* the
reservation, by replacing it with the real number and time of the starts. While usage is far below
the rate limit, a worker reserves a few more starts than it needs, so that most batches need no
write.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
import re
import sys
from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._state.limit_usage import (
    UNCONFIRMED_S,
    Starts,
    Usage,
    current_usage,
    stored_usage,
)
from alkstore_core._store.process.timers import Alarm, Retrier
from alkstore_core._store.records import new_id, record, segment
from alkstore_core.errors import DatabaseError
from alkstore_core.support.durations import duration_problem, parse_duration
from alkstore_core.support.logs import event
from alkstore_core.support.outages import OutageLog
from alkstore_core.support.quoting import quoted
from alkstore_core.support.stored_names import LIMIT_PREFIX

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Sequence

    from alkstore_core._store.records import Records
    from alkstore_core.spi import StoredRecord

RECHECK_S: Final = 0.5
"""Seconds between checks for capacity that another worker has freed, while a limit is reached."""

SPARE_S: Final = 2.0
"""The most seconds for which a worker keeps spare reservations of job starts."""

CONFIRM_S: Final = 0.25
"""Seconds after which a worker confirms a reservation that it has mostly used."""

SPARE_SHARE: Final = 100
"""A worker reserves 1/N of the starts that the rate limit still allows, for its next batches.

If the worker crashes, those starts go unused.
"""

BUCKETS: Final = 50
"""Start times are merged into this many buckets per period, which bounds the record's size."""

MARGIN_S: Final = 0.01
"""Seconds added to the rate limit's period, because a handler's thread takes time to start."""

UNCHECKED_REFS: Final = 200
"""If a limit's record lists more running jobs than this, reload it to drop those that ended."""

_RATE: Final = re.compile(r"([1-9][0-9]{0,99}) */ *(.+)")
_UNITS: Final = {"s": 1, "m": 60, "h": 3600, "d": 86_400}

_log = logging.getLogger("alkstore_core.worker.tasks")


class Rate(NamedTuple):
    """At most `starts` job starts in any `period` seconds."""

    starts: int
    period: int

    def __str__(self) -> str:
        unit = next(unit for unit in reversed(_UNITS) if self.period % _UNITS[unit] == 0)
        count = self.period // _UNITS[unit]
        return f"{self.starts}/{count if count > 1 else ''}{unit}"


class Limits(NamedTuple):
    """The limits of a task, of several tasks or of a group, and the key of their record."""

    name: str
    key: str
    rate: Rate | None
    global_concurrency: int | None
    expires: bool = False
    """Whether to delete the record once all its job starts are older than the rate's period."""


def task_key(task: str, shared: str | None = None) -> str:
    """Return the key of the record of a task's limits, given its `shared_limit` if it has one."""
    return LIMIT_PREFIX + (segment(task) if shared is None else f"{segment(shared)}/shared")


def next_start(stored: StoredRecord | None, rate: Rate) -> int | None:
    """Return when a limit's record allows another job to start, or `None` if it does so now."""
    starts = stored_usage(stored).starts
    recent = [each for each in starts if stored and each.time + rate.period > stored.read_at]
    is_reached = sum(each.jobs for each in recent) >= rate.starts
    return math.ceil(min(recent).time + rate.period) if is_reached else None


def parse_rate(text: object, option: str = "rate_limit") -> Rate | None:
    """Return the rate that a text such as `5/s` describes, or raise `ValueError`."""
    if text is None:
        return None
    problem = "write it like '5/s', '100/10m' or '1000/h'"
    if match := _RATE.fullmatch(str(text).strip()):
        period = f"1{match[2]}" if match[2].isalpha() else match[2]
        if cause := duration_problem(period):
            problem += f"; the period is not a duration{cause}"
        elif (seconds := parse_duration(period)) >= 1 and seconds % 1 == 0:
            return Rate(int(match[1]), int(seconds))
        else:
            problem += ", with a period of whole seconds"
    raise ValueError(f"invalid {option} {quoted(text)}; {problem}")


class Limiter:
    """Admits the claimed jobs that one `Limits` covers. Call `started` for each admitted job.

    Args:
        records: The worker's store.
        limits: A rate limit, a concurrency limit or both.
        allow: Called with how many jobs the limits allow to start and how many to prefetch,
            whenever that may have changed, so that the worker claims no more.

    """

    def __init__(
        self, records: Records, limits: Limits, allow: Callable[[int, int], None] = lambda *_: None
    ) -> None:
        self._records = records
        self._limits = limits
        self._allow = allow
        self._state = Usage(None, [], set())
        self._used: dict[str, int] = {}
        """For each of this worker's reservations of job starts, how many jobs have used it.

        An entry is removed once its count is saved in the limit's record. The newest entry is last.
        """
        self._unstarted: dict[str, str] = {}
        """The reservation of each admitted job that has neither started nor gone back, by ref."""
        self._is_contended = False
        """Whether other workers were admitting jobs at the same time as this one last did."""
        self._spare = 0
        self._spare_until = 0.0
        self._changed = Alarm(records.store)
        self._lock = asyncio.Lock()
        self._publish()

    async def admit(
        self, refs: Sequence[str], prefetched: int = 0, queues: Collection[str] = ()
    ) -> int:
        """Admit jobs from the start of `refs` until a limit is reached, and return how many.

        The last `prefetched` jobs have no slot yet. They must leave half of each limit to other
        workers.
        `queues` are the task's queues in which other workers may have jobs to admit.
        """
        if self._limits.global_concurrency is None and self._has_spare(len(refs)):
            return self._use(refs)
        async with self._lock:
            count, cached = None, self._state
            # Without a cached version of the record, read it instead of trying to insert it. On
            # Postgres, inserting a record that already exists is slow, because it reads all the
            # row's unvacuumed versions.
            if cached.version and len(cached.running) <= UNCHECKED_REFS and not self._is_contended:
                count = await self._try(refs, prefetched, cached, fresh=False)
            if count is None:
                count = await self._reload_and_admit(refs, prefetched, queues)
            return self._use(refs[:count])

    def started(self, ref: str, *, really: bool) -> None:
        """Note that an admitted job has started, or that it goes back to its queue instead."""
        if reservation := self._unstarted.pop(ref, None):
            self._used[reservation] -= not really
            self._changed.ring()

    def ended(self, deleted: Iterable[str]) -> None:
        """Free the concurrency slots of jobs whose attempts have ended.

        Only the jobs in `deleted` are freed at once. A job that still exists may already have been
        claimed again, so it keeps its slot until the limit's record is reloaded.
        """
        if self._limits.global_concurrency is not None:
            self._state.running.difference_update(deleted)
            self._publish()

    async def run(self) -> None:
        """Until cancelled, save how many jobs really started, and poll while a limit is reached."""
        name, text = self._limits.name, "task %r: cannot update its limits now: %s"
        report = OutageLog(
            self._records.runtime.outages, _log, event("tasks.refused", queue=name), text, name
        )
        retrier = Retrier(report, sleep=lambda _: asyncio.sleep(RECHECK_S))
        while True:
            await self._changed.wait()
            while self._final_counts() or not self._free():
                await self._keep_spare()
                async with retrier:
                    until, timeout = await self._refresh()
                    self._allow(self._free(), self._free_ahead())
                    if not self._free():
                        with contextlib.suppress(TimeoutError):
                            async with asyncio.timeout(timeout):
                                await self._changed.wait(until)

    @classmethod
    async def free_starts(
        cls, records: Records, rates: Collection[Limits]
    ) -> dict[Limits, tuple[int, float | None]]:
        """Return how many jobs each rate limit lets start now, and when to ask again.

        The second value is a time on the store's clock, or `None` if all its starts are free.
        """
        stored = {each.key: each async for each in records.get_many([rate.key for rate in rates])}
        ahead = await records.runtime.engine.precise_now() - records.store.mark()
        found = {}
        for rate in rates:
            limiter, monotonic_now = cls(records, rate), records.store.mark()
            known = stored_usage(stored.get(rate.key)), monotonic_now + ahead
            until, soon = await limiter._refresh(known)
            if until is not None and soon is not None:
                until = min(until, monotonic_now + soon)
            elif until is None and limiter._state.starts:
                until = (
                    min(min(limiter._state.starts).time - ahead, monotonic_now) + limiter._window()
                )
            found[rate] = limiter._free(), until
        return found

    async def close(self) -> None:
        """Give the job starts that were reserved but not used back to the shared rate limit."""
        if self._used:
            await self._refresh()

    async def _keep_spare(self) -> None:
        """Wait briefly if starts are spare, and up to `SPARE_S` while most of them are."""
        for _ in range(int(SPARE_S / CONFIRM_S) if self._spare else 0):
            await asyncio.sleep(CONFIRM_S)
            if self._spare <= sum(self._used.values()) or not self._free():
                break

    def _publish(self) -> None:
        self._allow(free := self._free(), self._free_ahead())
        if not free:
            self._changed.ring()

    def _use(self, refs: Sequence[str]) -> int:
        if refs and self._limits.rate:
            self._spare -= len(refs)
            self._used[reservation := next(reversed(self._used))] += len(refs)
            self._unstarted.update(dict.fromkeys(refs, reservation))
        self._publish()
        return len(refs)

    def _final_counts(self) -> dict[str, int]:
        """Return the entries of `_used` that have no job left to start."""
        in_use = set(self._unstarted.values())
        return {each: count for each, count in self._used.items() if each not in in_use}

    def _has_spare(self, count: int) -> bool:
        return self._spare >= count and self._records.store.mark() < self._spare_until

    def _free(self) -> int:
        starts = self._free_starts(self._state.starts)
        return max(min(starts + self._spare, self._free_shares(self._state.running)), 0)

    def _free_ahead(self) -> int:
        _, starts, running, _ = self._state
        rate, limit = self._limits.rate, self._limits.global_concurrency
        return min(
            self._free_starts(starts) - _half(rate.starts if rate else 0),
            self._free_shares(running) - _half(limit or 0),
        )

    def _free_starts(self, starts: list[Starts]) -> int:
        rate = self._limits.rate
        return sys.maxsize if rate is None else rate.starts - sum(entry.jobs for entry in starts)

    def _free_shares(self, running: set[str]) -> int:
        limit = self._limits.global_concurrency
        return sys.maxsize if limit is None else limit - len(running)

    async def _reload_and_admit(
        self, refs: Sequence[str], prefetched: int, queues: Collection[str]
    ) -> int:
        """Reload the record until a write, by this worker or another, has admitted `refs`."""
        records, limits, known = self._records, self._limits, self._state.version
        first = stored = await records.get(limits.key)
        while True:
            wanted = queues if self._is_contended else ()
            usage = await current_usage(records, stored, wanted)
            if (count := await self._try(refs, prefetched, usage, fresh=True)) is not None:
                self._is_contended &= usage.version != known or not {*usage.unlisted} <= {*refs}
                return count
            self._is_contended = limits.global_concurrency is not None
            usage = stored_usage(stored := await records.get(limits.key))
            # Trust only a version that was written after these jobs were claimed. An older one may
            # list a job from its last attempt, which another worker is just removing.
            is_newer = first is None or usage.version != first.version
            has_room = len(usage.running) <= (limits.global_concurrency or 0) // (
                2 if prefetched else 1
            )
            has_starts = limits.rate is None or self._has_spare(len(refs))
            if is_newer and has_room and has_starts and usage.running.issuperset(refs):
                self._state = usage
                return len(refs)

    async def _try(
        self, refs: Sequence[str], prefetched: int, usage: Usage, *, fresh: bool
    ) -> int | None:
        """Admit as many of `refs` as the limits allow, with one write, and return how many.

        Return `None` if `usage` is out of date, or may be because it is not `fresh`.
        """

        def within(free: int, limit: int) -> int:
            return min(len(refs), max(min(len(refs) - prefetched, free), free - _half(limit)))

        version, starts, running, unlisted = usage
        # Some of `refs` may already be in `running`. Leave them there even if they are not admitted
        # now: this worker may have been paused until its claims expired, and another worker may be
        # running those jobs.
        free = self._free_shares(running.difference(refs))
        count = within(free, self._limits.global_concurrency or 0)
        reserved, monotonic_now = None, self._records.store.mark()
        if self._limits.rate is not None and not self._has_spare(count):
            now, starts = await self._confirmed(starts)
            free = self._free_starts(starts)
            count = min(count, within(free, self._limits.rate.starts))
            reserved = Starts(now + UNCONFIRMED_S, min(count + free // SPARE_SHARE, free), new_id())
        if not fresh and count < len(refs):
            return None
        if count <= 0:
            self._state = Usage(version, starts, running)
            return 0
        if (limit := self._limits.global_concurrency) is not None:
            running, own = running.union(refs[:count]), set(refs)
            # Other workers' jobs may have no slot yet, so they never get the last quarter.
            others = [ref for ref in unlisted if ref not in own]
            running.update(others[: max(limit * 3 // 4 - len(running), 0)])
        try:
            if not await self._save(version, [*starts, reserved] if reserved else starts, running):
                return None
        except DatabaseError:
            if reserved is not None:
                # The write may yet take effect, so confirm later that no job has used it.
                self._used[reserved.unconfirmed] = 0
                self._changed.ring()
            raise
        if reserved is not None:
            self._used[reserved.unconfirmed] = 0
            self._spare, self._spare_until = reserved.jobs, monotonic_now + SPARE_S
        return count

    async def _refresh(
        self, known: tuple[Usage, float] | None = None
    ) -> tuple[float | None, float | None]:
        """Reload the limit's record, replacing this worker's reservations with actual starts.

        Return two values, of which either may be `None`: the store's time at which the rate limit
        allows another start, and the real seconds after which to check again, in case another
        worker has freed capacity. `known` is the state and the time, if they have just been read.
        """
        rate = self._limits.rate
        async with self._lock:
            while True:
                (version, starts, running, _), now = known or (await self._read(), None)
                known = None
                if rate is None:
                    self._state = Usage(version, starts, running)
                    return None, RECHECK_S
                monotonic_now = self._records.store.mark()
                stored = starts
                now, starts = await self._confirmed(stored, now)
                if not self._final_counts() and not any(entry.is_after(now) for entry in stored):
                    self._state = Usage(version, starts, running)
                    break
                if await self._save(version, starts, running):
                    break
        if self._free_starts(starts) > 0:
            return None, RECHECK_S
        wait = min(min(starts).time - now, 0) + self._window()
        is_unconfirmed = any(entry.time > now for entry in starts)
        return monotonic_now + wait, RECHECK_S if is_unconfirmed else None

    async def _read(self) -> Usage:
        return await current_usage(self._records, await self._records.get(self._limits.key))

    async def _confirmed(
        self, starts: list[Starts], now: float | None = None
    ) -> tuple[float, list[Starts]]:
        """Replace this worker's reservations in `starts` with its actual starts.

        Return the store's time, and the starts that are still within the rate limit's period.
        """
        # Take the counts before reading the time, so that no start is dated too early.
        self._spare, counts = 0, self._final_counts()
        now, window = now or await self._records.runtime.engine.precise_now(), self._window()
        groups: dict[object, Starts] = {}
        for entry in sorted(each.dated(now, counts) for each in starts):
            if entry.jobs and entry.time + window > now:
                group = entry.unconfirmed or entry.time * BUCKETS // window
                earlier = groups[group].jobs if group in groups else 0
                groups[group] = entry._replace(jobs=entry.jobs + earlier)
        return now, list(groups.values())

    def _window(self) -> float:
        period = self._limits.rate.period if self._limits.rate else 0
        return period + (0 if self._records.runtime.engine.clock else MARGIN_S)

    async def _save(self, version: str | None, starts: list[Starts], running: set[str]) -> bool:
        ttl = int(self._window()) + 2 * UNCONFIRMED_S if self._limits.expires else None
        write = record(self._limits.key, {"starts": starts, "running": list(running)}, ttl)
        session = await self._records.writer()
        if version is None:
            saved = await session.add_records((write,)) == 1
        else:
            saved = await session.swap_record(write, version)
        if saved:
            self._state = Usage(write.version, starts, running)
        if saved and not self._spare:
            left = {*self._unstarted.values(), *(entry.unconfirmed for entry in starts)}
            self._used = {each: count for each, count in self._used.items() if each in left}
        return saved


def _half(limit: int) -> int:
    return (limit + 1) // 2
