"""Enqueue the jobs of periodic tasks and task schedules, once per run time.

To *fire* a schedule is to enqueue its due jobs and store its next run time. Any number of workers
can do this. Each fires the periodic tasks that it declares and the task schedules of every task,
including tasks that it does not run. A worker never waits for an application's transaction: if one
has locked a schedule, the worker tries that schedule again shortly.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import math
from typing import TYPE_CHECKING, Final

from alkstore_core._execution.scheduling.committing import (
    LEASE_S,
    Firing,
    commit,
    free_if_ahead,
    leased,
    set_aside,
)
from alkstore_core._execution.scheduling.declarations import declared, next_read
from alkstore_core._state import keys
from alkstore_core._state.schedule_notices import Notices, change_notice
from alkstore_core._tasks.enqueuing.sending import RemoteTask
from alkstore_core._tasks.schedules.stored import SMALL_CORRECTION_S, periodic_key, read_schedules
from alkstore_core._worker.runner import wakes_ended
from alkstore_core.errors import AlkstoreError
from alkstore_core.spi import Fired
from alkstore_core.support.logs import event
from alkstore_core.support.names import RESERVED_PREFIX
from alkstore_core.support.spawning import as_future
from alkstore_core.support.stored_names import DUE_PREFIX

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable, Iterable, Sequence

    from alkstore_core._execution.scheduling.merging import Merged
    from alkstore_core._store.records import Records
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.enqueuing.producer import NewJob
    from alkstore_core._tasks.schedules.stored import Schedule
    from alkstore_core.spi import Session, StoredRecord, Subscription

BATCH: Final = 50
"""The most schedules whose jobs are enqueued in one transaction.

Each job with a unique key takes a subtransaction, and Postgres slows down when a transaction has
more than 64 subtransactions.
"""
RECHECK_S: Final = 30
"""The longest sleep between checks, in case the store's clock is adjusted."""
RETRY_S: Final = 0.2
QUICK_RETRIES: Final = 5
"""A due schedule that is blocked is tried this often at `RETRY_S`, and then once a second."""

_LEASE: Final = f"{RESERVED_PREFIX}task-schedules"
_PERIODIC_LEASE: Final = f"{RESERVED_PREFIX}periodic"
"""One lease for all periodic tasks, so that any worker can take over from one that is frozen."""
_AFTER_BROKEN: Final = keys.due(keys.BROKEN_TIME + 1, "")

_log = logging.getLogger("alkstore_core.worker.tasks")


class ScheduleRunner:
    """Fires schedules when they are due.

    An idle check reads the notices and the first index record, however many schedules there are.

    Args:
        records: The worker's store.
        tasks: The tasks that this process defines.
        writing: Returns a context manager to enter around each transaction.
        periodic: The tasks whose stored schedules this worker keeps in line with its code. If one
            of them is no longer periodic, its schedule is retired.
        app: The identity of their App, as in `Server.app`.

    """

    def __init__(
        self,
        records: Records,
        tasks: Iterable[Definition] = (),
        writing: Callable[[], contextlib.AbstractContextManager[object]] = contextlib.nullcontext,
        *,
        periodic: Iterable[Definition] = (),
        app: str | None = None,
    ) -> None:
        self._records = records
        self._tasks = {task.name: task for task in tasks}
        self._app = app
        self._remote: dict[str, RemoteTask] = {}
        self._writing = writing
        self._pacer = records.runtime.pacer()
        self._periodic = {periodic_key(task.name): task for task in periodic}
        self._reads = dict.fromkeys(self._periodic, 0)
        """When to read each periodic task's record next. Without an entry, only after a notice."""
        self._now = 0
        self._missed: str | None = None
        """The name of the last schedule that was due, but too late for `catch_up=0`."""
        self._notice = ""
        """The version of the change notice that this worker has acted on."""
        self._refused_since: dict[str, float] = {}
        """For each lease that another worker holds, when this worker first failed to take it."""
        self._retries = 0
        self._retries_broken = True
        self._logged: set[str] = set()
        """The record versions of the broken schedules that have been logged."""

    async def run(self, succeeded: Callable[[], None] = lambda: None) -> None:
        """Enqueue due schedules' jobs until cancelled, and call `succeeded` after each round."""
        records, store = self._records, self._records.store
        async with records.listen(keys.SCHEDULE_CHANNEL) as wakes:
            while True:
                began_at, now = store.mark(), await records.runtime.engine.precise_now()
                upcoming = await self.fire_due(int(now))
                succeeded()
                if upcoming is not None and upcoming <= now:
                    # A due schedule is blocked. Retry by the next whole second, so that no other
                    # schedule is delayed: run times are whole seconds.
                    await self._wait_to_retry(began_at + 1 - now % 1 - store.mark())
                else:
                    self._retries = 0
                    wait = RECHECK_S if upcoming is None else min(upcoming - now, RECHECK_S)
                    await self._sleep(wakes, began_at + wait)

    async def fire_once(self, now: int) -> None:
        """Fire the due schedules for a burst, retrying blocked ones for up to two leases.

        That is long enough for a killed worker's lease to expire. An application's lock may last
        longer.
        """
        deadline = self._records.store.mark() + 2 * LEASE_S
        while await self.fire_due(now) == now and self._records.store.mark() < deadline:
            await self._wait_to_retry(1)
        if self._missed:
            text = "schedule %r skipped a run that was over a minute late; set catch_up=1 to run it"
            _log.warning(text, self._missed, extra=event("burst.missed"))

    async def fire_due(self, now: int) -> int | None:
        """Enqueue the jobs of all due schedules, and return the time at which to call again.

        Return `None` if no run is scheduled. The time is `now` if some due schedules
        could not be handled yet.
        """
        notices = await Notices.read(self._records)
        if now < self._now or _version(notices.change) != self._notice:
            self._reads, self._retries_broken = dict.fromkeys(self._periodic, 0), True
        self._now, self._notice = now, _version(notices.change)
        await self._fire_periodic(now)
        times = [await self._fire_saved(now, notices), *self._reads.values()]
        return min((max(time, now) for time in times if time is not None), default=None)

    async def _fire_periodic(self, now: int) -> None:
        due = sorted(key for key, time in self._reads.items() if time <= now)
        for start in range(0, len(due), BATCH):
            for schedule in await self._fire_declared(due[start : start + BATCH], now):
                del self._reads[schedule.key]
                if (time := next_read(schedule, now)) is not None:
                    self._reads[schedule.key] = time
        if all(time > now for time in self._reads.values()):
            for task in self._periodic.values():
                if task.timetable is not None:
                    task.timetable.checked_at = now

    async def _fire_declared(self, wanted: Sequence[str], now: int) -> list[Schedule]:
        """Store and fire a batch of periodic tasks. Return those that are now up to date."""
        current, firings, has_news = [], [], False
        for old in await read_schedules(self._records, wanted):
            task = self._periodic[old.key]
            new = declared(old, task, now, self._app)
            firing = self._firing(new, None, task, now) if task.timetable else Firing(new, None)
            if firing.schedule.state == old.state:
                current.append(old)
            else:
                firings.append(firing)
                has_news |= new.exists != old.exists or (new.exists and new.spec != old.spec)
        if not firings:
            return current
        async with self._transaction(_PERIODIC_LEASE) as session:
            done = [] if session is None else await commit(session, firings, now)
        if done and has_news:
            await self._announce()
        return current + [each.schedule for each in done]

    async def _fire_saved(self, now: int, notices: Notices) -> int | None:
        after = "" if self._retries_broken else _AFTER_BROKEN
        # If the clock was set back, any stored run time may be too late, so check every schedule.
        until = math.inf if notices.is_ahead(SMALL_CORRECTION_S) else now
        first = await self._scan(after, 1)
        if first:
            await notices.renew(self._records, now)
        if first and keys.due_time(first[0].key) <= until:
            self._remote.clear()
            is_complete = True
            while due := [
                e for e in await self._scan(after, BATCH) if keys.due_time(e.key) <= until
            ]:
                after = due[-1].key
                left = await self._fire(due, now)
                if left is None:
                    return now
                is_complete &= not left
                if len(due) == BATCH:  # A long backlog must not make periodic tasks late.
                    await self._fire_periodic(await self._records.store.now())
            if not is_complete:
                return now
            first = await self._scan(_AFTER_BROKEN, 1)
        self._retries_broken = False
        await notices.trim(self._records, keep_latest=until == now)
        return keys.due_time(first[0].key) if first else None

    async def _fire(self, due: Sequence[StoredRecord], now: int) -> int | None:
        """Fire a batch of task schedules, and return how many were locked or changed meanwhile.

        Return `None` if another worker holds the lease for firing them.
        """
        wanted = sorted({json.loads(each.value) for each in due})
        current = {_version(s.stored): s for s in await read_schedules(self._records, wanted)}
        firings, broken, outdated = [], [], []
        for index in due:
            if (schedule := current.get(index.key.rpartition("/")[2])) is None:
                outdated.append(index)
            elif (firing := await self._prepare(schedule, index, now)) is None:
                broken += [index] if index.key >= _AFTER_BROKEN else []
            elif keys.due_time(index.key) <= now or firing.schedule.state != schedule.state:
                firings.append(firing)
        if not (firings or broken or outdated):
            return 0
        async with self._transaction(_LEASE) as session:
            if session is None:
                return None
            done = await commit(session, firings, now)
            await set_aside(session, broken, outdated)
        if broken:  # Another worker may be able to fire them.
            await self._announce()
        return len(firings) - len(done)

    async def _prepare(self, schedule: Schedule, index: StoredRecord, now: int) -> Firing | None:
        name = schedule.task
        if name not in self._tasks and name not in self._remote:
            self._remote[name] = await RemoteTask.read(self._records.reader(), name)
        try:
            task = self._tasks.get(name) or self._remote[name]
            return self._firing(schedule.corrected(), index, task, now)
        except (AlkstoreError, ValueError) as error:
            # The schedule may use a named queue that was removed, or a time zone that this host
            # lacks.
            if (version := _version(schedule.stored)) not in self._logged:
                self._logged.add(version)
                extra = event("tasks.schedule_failed", queue=name)
                _log.error("cannot fire schedule %r: %s", schedule.name, error, extra=extra)
            return None

    def _firing(
        self,
        schedule: Schedule,
        index: StoredRecord | None,
        task: Definition | RemoteTask,
        now: int,
    ) -> Firing:
        start = schedule.position
        schedule, times = schedule.advanced(now)
        if not times:
            if schedule.position > start:
                self._missed = schedule.name
            return Firing(schedule, index)
        clock = self._records.runtime.engine.clock
        sample = schedule.job_at(times[0], task, clock, hooks=False)

        def jobs(merged: Merged) -> list[NewJob]:
            # The sample has reserved the unique key for its ref.
            refs = {} if merged.run_at is not None else {times[0]: sample.ref}
            return [
                schedule.job_at(time, task, clock, ref=refs.get(time, ""), run_at=merged.run_at)
                for time in merged.times
            ]

        return Firing(schedule, index, times, sample, jobs)

    @contextlib.asynccontextmanager
    async def _transaction(self, lease: str) -> AsyncGenerator[Session | None]:
        async with self._pacer:
            with self._writing():
                async with leased(self._records, lease) as session:
                    yield session
        monotonic_now = self._records.store.mark()
        if session is not None:
            self._refused_since.pop(lease, None)
        elif monotonic_now > self._refused_since.setdefault(lease, monotonic_now) + LEASE_S:
            del self._refused_since[lease]
            await free_if_ahead(self._records, lease)

    async def _announce(self) -> None:
        """Store a notice that makes the other workers read their schedules again.

        This worker rereads its own only if the notice replaces one that it has not seen.
        """
        write, session = change_notice(), await self._records.writer()
        if await session.swap_record(write, self._notice) or await session.add_records((write,)):
            self._notice = write.version
        else:
            await session.put_records((write,))

    async def _scan(self, after: str, limit: int) -> list[StoredRecord]:
        return await self._records.reader().scan_records(DUE_PREFIX, after, limit)

    async def _wait_to_retry(self, long_pause: float) -> None:
        """Pause before retrying a blocked schedule, and for longer after `QUICK_RETRIES` tries.

        A killed worker's lease blocks all other workers, and they must not keep polling quickly.
        """
        self._retries += 1
        await asyncio.sleep(max(long_pause, RETRY_S) if self._retries > QUICK_RETRIES else RETRY_S)

    async def _sleep(self, wakes: Subscription, deadline: float) -> None:
        wake = as_future(wakes.wait())
        timer = as_future(self._records.store.sleep_until(deadline))
        try:
            await asyncio.wait((wake, timer), return_when=asyncio.FIRST_COMPLETED)
        finally:
            wake.cancel()
            timer.cancel()
            fired, _ = await asyncio.gather(wake, timer, return_exceptions=True)
        if fired is Fired.CLOSED:
            raise wakes_ended("task schedules")


def _version(stored: StoredRecord | None) -> str:
    return "" if stored is None else stored.version
