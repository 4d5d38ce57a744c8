"""Report a process's workers to the database for operators, and apply queue pauses to them.

The reporter sleeps in real time, so a test's manual clock does not count it as a sleeping task. Its
writes are best effort: a job never waits for them or fails because of them.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import logging
import math
import os
import platform
import time
from collections import defaultdict
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._attempts.stacks import LONG_S
from alkstore_core._state.pauses import PAUSE_CHANNEL, read_paused
from alkstore_core._state.statistics import history, run_times
from alkstore_core._state.statistics.history import Totals
from alkstore_core._state.statistics.minutes import MINUTE, OPEN_S
from alkstore_core._state.statistics.run_times import RunTimes
from alkstore_core._state.statistics.setbacks import KEEP_S
from alkstore_core._state.task_names import LEFT_CHANNEL
from alkstore_core._store.process.timers import Retrier
from alkstore_core._store.records import PAGE, Records, new_id, record
from alkstore_core._store.requests import SCHEDULES
from alkstore_core._store.scheduler import renew_early
from alkstore_core._worker.reporting.setbacks import RecentCounts
from alkstore_core.errors import Closed, NotSupported
from alkstore_core.spi import Fired
from alkstore_core.support.logs import event
from alkstore_core.support.outages import OutageLog, outages_of
from alkstore_core.support.spawning import start_task
from alkstore_core.support.stored_names import DEPTH_CHORE_PREFIX, WORKER_PREFIX

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Awaitable, Callable

    from alkstore_core._store.store import Store
    from alkstore_core._worker.reporting.activity import Activity
    from alkstore_core._worker.reporting.setbacks import Setbacks
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import RecordWrite

REPORT_S: Final = 2.0
"""Seconds between writes of the workers' changed status and statistics."""
HEARTBEAT_S: Final = 15
"""Seconds between renewals of the process's entry in the worker list, if nothing has changed."""
ALIVE_S: Final = 45
RECHECK_S: Final = 5.0
"""How often to read the paused queues even if no notification has arrived."""
LEAVE_S: Final = 1.0
"""The most seconds that a shutdown waits for the final write of the workers' statistics."""
LISTED_JOBS: Final = 100
LISTED_STACKS: Final = 10

_log = logging.getLogger("alkstore_core.worker.fleet")
_reporters: dict[tuple[Store, int], Reporter] = {}


@contextlib.asynccontextmanager
async def reporting(
    store: Store, worker: Activity, supervise: Callable[[asyncio.Task[None]], None]
) -> AsyncGenerator[None]:
    """Within the block, report a worker's activity and apply operators' queue pauses to it."""
    key = (store, os.getpid())
    reporter = _reporters[key] = _reporters.get(key) or Reporter(store)
    reporter.add(worker)
    reporter.supervisors.append(supervise)
    try:
        yield
    finally:
        reporter.supervisors.remove(supervise)
        reporter.remove(worker)
        if not reporter.workers:
            del _reporters[key]
            await reporter.close()


class Reporter:
    """Tells workers which queues are paused, and stores their status, counts and tracebacks."""

    def __init__(self, store: Store) -> None:
        self.workers: list[Activity] = []
        self.supervisors: list[Callable[[asyncio.Task[None]], None]] = []
        """The workers' callbacks for a background task that has ended."""
        self._store = store
        self._records = Records(store)
        self._id = new_id()
        self._started_at: int | None = None
        self._supported = False
        self._scheduled: dict[str, set[bytes]] = {}
        self._recheck = asyncio.Event()
        self._presence: dict[str, Any] = {}
        self._reported_at = store.mark()
        self._counted: list[tuple[str, Totals]] = []
        self._timed: list[tuple[str, RunTimes]] = []
        self._setbacks: set[Setbacks] = set()
        self._minutes: dict[int, tuple[dict[str, Totals], dict[str, RunTimes]]] = {}
        self._recent = RecentCounts()
        self._unwritten: dict[str, RecordWrite] = {}
        self._maintain_at = store.mark()
        self._clock_read_at, self._clock_offset = -math.inf, 0.0
        self._host_offset = 0.0
        self._writing = asyncio.Lock()
        self._tasks: list[asyncio.Task[None]] = []
        self._outages: dict[object, OutageLog] = {}
        """Each background step's outage log. A step that waits calls `recovered` before it does."""

    def add(self, worker: Activity) -> None:
        """Add a worker. It claims no job until the reporter has reread which queues are paused."""
        worker.monotonic = self._store.mark
        self.workers.append(worker)
        if worker.consumer:
            # Its database role may have no rights to the jobs, which the other steps need.
            self._start(self._tick, "report worker activity")
        else:
            self._start(self._apply_pauses, "check for paused queues")
            self._recheck.set()

    def remove(self, worker: Activity) -> None:
        """Remove a worker and keep its counts for the next report."""
        self._collect(worker)
        self.workers.remove(worker)

    async def close(self) -> None:
        """Write the last report and remove this process from the list of workers."""
        try:
            # Take the lock to let a report in progress finish. Otherwise it could commit after the
            # last report and overwrite it.
            async with asyncio.timeout(LEAVE_S), self._writing:
                self._cancel()
                if self._tick in self._outages:
                    await self._report()
                    # Delete expired records here too, because a short-lived worker exits before
                    # `_maintain` can do so.
                    await (await self._records.writer()).prune_records(PAGE)
        except Exception as error:  # noqa: BLE001 - the worker's record expires by itself.
            _log.debug("cannot write the last report: %r", error, extra=event("fleet.refused"))
        finally:
            self._cancel()
            await asyncio.wait(self._tasks, timeout=LEAVE_S)

    def _cancel(self) -> None:
        for task in self._tasks:
            if not task.cancelling():
                task.cancel()

    def _start(self, step: Callable[[], Awaitable[None]], action: str) -> None:
        """Repeat a step in the background, unless it has already been started."""
        if step in self._outages:
            return
        text = "cannot %s, retrying: %s"
        report = OutageLog(outages_of(self._store), _log, event("fleet.refused"), text, action)
        self._outages[step] = report

        async def repeat() -> None:
            # Retry any error, because reporting must not stop a worker.
            retrier = Retrier(report, errors=Exception, fatal=(Closed,))
            with contextlib.suppress(Closed):
                while self.workers:
                    async with retrier:
                        await step()

        task = start_task(repeat(), name=action, context=contextvars.Context())
        task.add_done_callback(lambda _: [supervise(task) for supervise in self.supervisors])
        self._tasks.append(task)

    async def _apply_pauses(self) -> None:
        self._recheck.clear()
        workers = tuple(self.workers)
        try:
            paused = await read_paused(self._records)
            if not self._supported:
                await self._read_schedules()
        except NotSupported:
            paused = {}
        else:
            if not self._supported:
                self._supported = True
                self._start(self._listen, "listen for pauses")
                self._start(self._follow_schedules, "listen for schedules")
                self._start(self._tick, "report worker activity")
                self._start(self._maintain, "maintain the history")
        for worker in workers:
            worker.failures = self._unwritten if self._supported else None
            worker.set_paused(paused)
        self._apply_schedules()
        self._outages[self._apply_pauses].recovered()
        await self._records.wait_or_recheck(self._recheck.wait, RECHECK_S)

    async def _listen(self) -> None:
        async with self._records.listen(PAUSE_CHANNEL) as wakes:
            self._outages[self._listen].recovered()
            self._recheck.set()
            while await wakes.wait() is not Fired.CLOSED:
                self._recheck.set()
        raise Closed("the store was closed")

    async def _follow_schedules(self) -> None:
        async with self._records.listen(SCHEDULES) as wakes:
            await self._read_schedules()
            self._outages[self._follow_schedules].recovered()
            while await wakes.wait() is not Fired.CLOSED:
                await self._read_schedules()
                await asyncio.sleep(REPORT_S)
        raise Closed("the store was closed")

    async def _read_schedules(self) -> None:
        """Read the payloads of queue schedules, so that workers can recognize scheduled jobs."""
        scheduled = defaultdict(set)
        for schedule in await self._records.reader().list_schedules():
            scheduled[schedule.queue].add(schedule.payload)
        self._scheduled = scheduled
        self._apply_schedules()

    def _apply_schedules(self) -> None:
        for route in (route for worker in self.workers for route in worker.routes):
            route.scheduled = self._scheduled.get(route.queue, ())

    async def _tick(self) -> None:
        with contextlib.suppress(NotSupported):  # A consumer can run on a schema without records.
            async with self._writing:
                await self._report()
        await asyncio.sleep(REPORT_S)

    async def _report(self) -> None:
        for worker in self.workers:
            self._collect(worker)
        (sampled, long_ids), collected_at = self._to_sample(), self._store.mark()
        # Compare the ids of the long jobs, not their stacks. Otherwise a job would cause a commit
        # whenever it had moved to another line of code.
        presence = {**self._describe(), "stacks": long_ids}
        renew = presence != self._presence or collected_at - self._reported_at >= HEARTBEAT_S
        if not (renew or self._counted or self._unwritten):
            return
        now = await self._now()
        self._started_at = self._started_at or now
        if renew and self.workers:
            self._renew_lease_too(presence)
        # The worker's entry includes counts, so rewrite it in the commit that stores new ones.
        renew = renew or bool(self._counted)
        self._add_to_minute(now - now % MINUTE)
        self._add_setbacks(now)
        writes = list(self._unwritten.values())
        if renew and self.workers:
            value = {**presence, "started_at": self._started_at, "seen_at": now}
            value |= {**self._recent.summary(now), "last_failure": self._last_failure(now)}
            value["stacks"] = {run.job.id: run.stacks() for run in sampled}
            writes.append(record(WORKER_PREFIX + self._id, value, ALIVE_S))
            self._reported_at = -math.inf  # A write that fails may still have committed.
        await self._write(writes)
        if not self.workers:
            await (await self._records.writer()).delete_record(WORKER_PREFIX + self._id, None)
        if not {*self._presence.get("versions", ())} <= {*presence["versions"]}:
            await (await self._records.writer()).signal((LEFT_CHANNEL,))
        if renew:
            self._presence, self._reported_at = presence, collected_at

    async def _write(self, writes: list[RecordWrite]) -> None:
        if writes:
            await (await self._records.writer()).put_records(writes)
        for write in writes:
            if self._unwritten.get(write.key) is write:
                del self._unwritten[write.key]

    def _renew_lease_too(self, presence: dict[str, Any]) -> None:
        """On SQLite, renew the scheduler's lease together with an idle worker's report.

        Any commit can make an application's open transaction fail, so keep them close together.
        """
        if presence == self._presence and self._records.runtime.engine.path:
            renew_early(self._records.runtime)

    async def _now(self) -> int:
        """Return the store's time, querying a server once a minute or after a clock jump."""
        store, engine = self._store, self._records.runtime.engine
        if engine.clock is not None or engine.single_writer:
            return await store.now()
        host_offset = time.time() - store.mark()
        if store.mark() - self._clock_read_at >= MINUTE or abs(host_offset - self._host_offset) > 1:
            now, self._clock_read_at = await self._records.runtime.measure_clock(), store.mark()
            self._clock_offset, self._host_offset = now - self._clock_read_at, host_offset
        return int(store.mark() + self._clock_offset)

    def _collect(self, worker: Activity) -> None:
        if self._supported:
            if worker.setbacks.collect(self._store.mark()):
                self._setbacks.add(worker.setbacks)
            self._counted += worker.totals.items()
            self._timed += worker.run_times.items()
            worker.totals.clear()
            worker.run_times.clear()

    def _add_to_minute(self, minute: int) -> None:
        if not self._counted:
            return
        self._minutes = {m: q for m, q in self._minutes.items() if m >= minute - MINUTE}
        empty = (defaultdict[str, Totals](Totals), defaultdict[str, RunTimes](RunTimes))
        queues, times = self._minutes.setdefault(minute, empty)
        for queue, totals in self._counted:
            queues[queue].add(totals)
            self._recent.add(queue, minute, totals)
        self._recent.prune(minute)
        for queue, timed in self._timed:
            times[queue].add(timed.row())
        writes = history.contributions(minute, self._id, queues)
        if self._timed:
            writes.append(run_times.contribution(minute, self._id, times))
        self._unwritten.update((write.key, write) for write in writes)
        self._counted.clear()
        self._timed.clear()

    def _add_setbacks(self, now: int) -> None:
        while self._setbacks:
            write = self._setbacks.pop().record(self._store.mark(), now, self._id, self._recent)
            self._unwritten[write.key] = write

    def _last_failure(self, now: int) -> tuple[int, str] | None:
        """Return the time of the last recent failure, and the key of the record of its error."""
        failed_at, key = max(each.setbacks.last_failure for each in self.workers)
        age = self._store.mark() - failed_at
        return (round(now - age), key) if age <= KEEP_S else None

    def _to_sample(self) -> tuple[list[Run], set[int]]:
        """Return the jobs whose stacks to report, and the ids of those that trigger a report."""
        runs = (run for each in self.workers for run in each.runs if not run.finished)
        oldest = sorted(runs, key=lambda run: (run.began_at, run.job.id))[:LISTED_STACKS]
        long = [run for run in oldest if run.began_at <= self._store.mark() - LONG_S]
        if self._records.runtime.engine.path:
            # On SQLite, an extra commit could make the job's own transaction fail. So only a job
            # whose log is being committed anyway triggers a report. The stacks of other jobs go
            # into the reports that are written for other reasons, even before `LONG_S`.
            return oldest, {run.job.id for run in long if run.log}
        return long, {run.job.id for run in long}

    def _describe(self) -> dict[str, Any]:
        queues = [row for each in self.workers for row in each.queues()]
        jobs = [job for each in self.workers for job in each.running()]
        jobs.sort(key=lambda job: (job.claimed_at, job.id))
        progress = {id_: at for each in self.workers for id_, at in each.progress().items()}
        return {
            "host": platform.node(),
            "pid": os.getpid(),
            "queues": sorted(queues),
            "tasks": sorted({task for each in self.workers for task in each.unlisted_tasks()}),
            "loops": [each.describe() for each in self.workers if not each.consumer],
            "consumers": sorted({each.consumer for each in self.workers if each.consumer}),
            "versions": sorted({version for each in self.workers for version in each.versions}),
            "jobs": [(j.queue, j.id, j.attempts, j.claimed_at) for j in jobs[:LISTED_JOBS]],
            "progress": {j.id: progress[j.id] for j in jobs[:LISTED_JOBS] if j.id in progress},
            "hung": [row for each in self.workers for row in each.hung()],
            "unsaved": [row for each in self.workers for row in each.unsaved()],
        }

    async def _maintain(self) -> None:
        await asyncio.sleep(REPORT_S)
        if self._store.mark() < self._maintain_at:
            return
        records, monotonic_now, now = self._records, self._store.mark(), await self._store.now()
        minute = now - now % MINUTE
        self._maintain_at = monotonic_now + minute + MINUTE - now
        if await records.claim_chore(f"{DEPTH_CHORE_PREFIX}{minute}", OPEN_S):
            await history.compact(records)
            await records.prune()
            await history.sample_depth(records, minute)
            await run_times.compact(records)
        if any(worker.shared_tasks is not None for worker in self.workers):
            await history.compact_shared(records)
