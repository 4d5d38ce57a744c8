"""Enqueue the jobs of the schedules that `Call.schedule` has saved, once per run time.

To *fire* a schedule is to enqueue its due jobs and store its next run time. Any number of workers
can do this, and each fires the schedules of every task, including tasks that it does not run. A
worker never waits for an application's transaction: if one has locked a schedule, the worker tries
that schedule again shortly.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import json
import logging
from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._state import keys
from alkstore_core._state.timetable import Timetable
from alkstore_core.errors import AlkstoreError
from alkstore_core.spi import Fired
from alkstore_core.support.logs import event
from alkstore_core.support.names import RESERVED_PREFIX
from alkstore_core.tasks._enqueuing.producer import NewJob, write_many
from alkstore_core.tasks._enqueuing.sending import RemoteTask
from alkstore_core.tasks._schedules import schedules
from alkstore_core.worker._loop.runner import wakes_ended
from alkstore_core.worker._tasks.scheduling.periodic import leased

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from alkstore_core._records import Records
    from alkstore_core.spi import RecordWrite, Session, StoredRecord, Subscription
    from alkstore_core.tasks._definition.definition import Definition

BATCH: Final = 50
"""The most schedules whose jobs are enqueued in one transaction.

Each job with a unique key takes a subtransaction, and Postgres slows down when a transaction has
more than 64 subtransactions.
"""
RECHECK_S: Final = 30
"""The longest sleep between checks, in case the store's clock is adjusted."""
RETRY_S: Final = 0.2

_LEASE: Final = f"{RESERVED_PREFIX}task-schedules"

_log = logging.getLogger("alkstore_core.worker.tasks")


class _Firing(NamedTuple):
    """The due jobs of one schedule, and the writes that advance it to its next run time.

    They are valid only while the schedule's record still equals `stored`.
    """

    stored: StoredRecord
    due: StoredRecord
    writes: tuple[RecordWrite, RecordWrite]
    jobs: list[NewJob]


class ScheduleRunner:
    """Enqueues the jobs of schedules saved by `Call.schedule` when they are due.

    The context manager that `writing()` returns is entered around each transaction.
    """

    def __init__(
        self,
        records: Records,
        tasks: Iterable[Definition] = (),
        writing: Callable[[], contextlib.AbstractContextManager[object]] = contextlib.nullcontext,
    ) -> None:
        self._records = records
        self._tasks = {task.name: task for task in tasks}
        self._remote: dict[str, RemoteTask] = {}
        self._writing = writing
        self._broken: set[str] = set()
        """The keys of due schedules whose jobs could not be built, so each error is logged once."""

    async def run(self) -> None:
        """Enqueue the jobs of schedules as they become due, until cancelled."""
        records, store = self._records, self._records.store
        async with records.listen(keys.SCHEDULE_CHANNEL) as wakes:
            while True:
                mark, now = store.mark(), await records.runtime.engine.precise_now()
                upcoming = await self.fire_due(int(now))
                if upcoming is not None and upcoming <= now:
                    await asyncio.sleep(RETRY_S)
                else:
                    wait = RECHECK_S if upcoming is None else min(upcoming - now, RECHECK_S)
                    await self._sleep(wakes, mark + wait)

    async def fire_due(self, now: int) -> int | None:
        """Enqueue the jobs of all due schedules, and return the earliest next run time.

        Return `None` if no run is scheduled. Return `now` if some due schedules could not be
        handled yet, so that the caller tries again.
        """
        scan = self._scan
        if not (first := await scan("", 1)) or keys.due_time(first[0].key) > now:
            return keys.due_time(first[0].key) if first else None
        self._remote.clear()
        after, is_complete = "", True
        while due := [each for each in await scan(after, BATCH) if keys.due_time(each.key) <= now]:
            after = due[-1].key
            left = await self._fire(due, now)
            if left is None:
                return now
            is_complete &= not left
        if not is_complete:
            return now
        later = await scan(keys.due(now + 1, ""), 1)
        return keys.due_time(later[0].key) if later else None

    async def _scan(self, after: str, limit: int) -> list[StoredRecord]:
        return await self._records.reader().scan_records(keys.DUE, after, limit)

    async def _sleep(self, wakes: Subscription, mark: float) -> None:
        wake = asyncio.ensure_future(wakes.wait())
        timer = asyncio.ensure_future(self._records.store.sleep_until(mark))
        try:
            await asyncio.wait((wake, timer), return_when=asyncio.FIRST_COMPLETED)
        finally:
            wake.cancel()
            timer.cancel()
            fired, _ = await asyncio.gather(wake, timer, return_exceptions=True)
        if fired is Fired.CLOSED:
            raise wakes_ended("task schedules")

    async def _fire(self, due: Sequence[StoredRecord], now: int) -> int | None:
        """Enqueue the jobs of a batch of due schedules.

        Return how many schedules were skipped because they were locked or changed meanwhile. Return
        `None` if another worker holds the lease for firing schedules.
        """
        records = self._records
        wanted = sorted({json.loads(each.value) for each in due})
        current = {stored.version: stored async for stored in records.get_many(wanted)}
        firings = [
            firing
            for each in due
            if (stored := current.get(each.key.rpartition("/")[2]))
            and (firing := await self._prepare(stored, each, now))
        ]
        if not firings:
            return 0
        with self._writing():
            async with leased(records, _LEASE) as session:
                return None if session is None else len(firings) - await _write(session, firings)

    async def _prepare(self, stored: StoredRecord, due: StoredRecord, now: int) -> _Firing | None:
        state = schedules.state_of(stored) or {}
        task = state["task"]
        if task not in self._tasks and task not in self._remote:
            self._remote[task] = await RemoteTask.read(self._records, task)
        try:
            rule = (state["when"], state["timezone"], state["catch_up"])
            times, upcoming = _occurrences(rule, state["last"], now)
            known, clock = (
                self._tasks.get(task) or self._remote[task],
                self._records.runtime.engine.clock,
            )
            jobs = [schedules.job_at(state, time, known, clock) for time in times]
        except (AlkstoreError, ValueError) as error:
            # The schedule may use a named queue that was removed, or a time zone that this host
            # lacks.
            if due.key not in self._broken:
                self._broken.add(due.key)
                name = schedules.name_of(stored.key)
                extra = event("tasks.schedule_failed", queue=task)
                _log.error("cannot fire schedule %r: %s", name, error, extra=extra)
            return None
        state |= {"last": now, "next": upcoming, "ran": times[-1] if times else state["ran"]}
        return _Firing(stored, due, schedules.writes_of(stored.key, state), jobs)


async def _write(session: Session, firings: Sequence[_Firing]) -> int:
    """Enqueue the jobs of each schedule in `firings`, and return the number of schedules done.

    Skip a schedule if another transaction has locked it, or if it has changed since it was read.
    """
    free = [each for each in firings if not each.jobs or await each.jobs[0].reserve_key(session)]
    if not free:
        return 0
    # Lock the schedules by deleting them, because `discard_records` is the only call that locks
    # many records without waiting. It skips locked or changed records, so read back which ones it
    # deleted. Other writers delete a schedule together with its `due/` record, so if the schedule
    # is gone but its `due/` record remains, this transaction deleted it.
    await session.discard_records([(each.stored.key, each.stored.version) for each in free])
    wanted = [key for each in free for key in (each.stored.key, each.due.key)]
    left = {preview.record.key for preview in await session.get_previews(wanted, 1)}
    taken = [each for each in free if each.stored.key not in left and each.due.key in left]
    if taken:
        await session.put_records([write for each in taken for write in each.writes])
        await session.discard_records([(each.due.key, each.due.version) for each in taken])
        await write_many(session, [job for each in taken for job in each.jobs])
    return len(taken)


@functools.lru_cache(maxsize=256)
def _occurrences(rule: tuple[str | int, str, int], last: int, now: int) -> tuple[list[int], int]:
    """Return the run times to enqueue now, and the next run time.

    The result is cached because many schedules have the same run times.
    """
    timetable = Timetable(*rule)
    return timetable.due(last, now), timetable.next_after(now)
