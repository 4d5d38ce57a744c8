"""Connect the workers of one store and process to the fleet.

The reporter waits in real time, so it adds no sleeper to a manual clock. Its writes are best
effort: a job never waits for them or fails because of them.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import logging
import os
import platform
from collections import defaultdict
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._pauses import PAUSE_CHANNEL, read_paused
from alkstore_core._records import PAGE, Records, new_id, record
from alkstore_core.errors import Closed, NotSupported
from alkstore_core.spi import Fired
from alkstore_core.worker._logs import event
from alkstore_core.worker._reporting import history
from alkstore_core.worker._reporting.history import MINUTE, Totals
from alkstore_core.worker._timers import Backoff

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Awaitable, Callable

    from alkstore_core.spi import RecordWrite
    from alkstore_core.store import Store
    from alkstore_core.worker._reporting.activity import Activity

WORKERS: Final = "worker/"
REPORT_S: Final = 2.0
"""How often changes are written."""
HEARTBEAT_S: Final = 15
"""How often an unchanged process renews its record."""
ALIVE_S: Final = 45
RECHECK_S: Final = 5.0
"""How often pauses are read without a notification."""
LEAVE_S: Final = 1.0
"""How long the last report may delay a shutdown."""
LISTED_JOBS: Final = 100

_NOTHING: Final = Totals()
_log = logging.getLogger("alkstore_core.worker.fleet")
_reporters: dict[tuple[Store, int], Reporter] = {}


@contextlib.asynccontextmanager
async def reporting(store: Store, worker: Activity) -> AsyncGenerator[None]:
    """Report a worker, and pause and resume it, for the length of the block."""
    key = (store, os.getpid())
    reporter = _reporters[key] = _reporters.get(key) or Reporter(store)
    reporter.add(worker)
    try:
        yield
    finally:
        reporter.remove(worker)
        if not reporter.workers:
            del _reporters[key]
            await reporter.close()


class Reporter:
    """Delivers pauses to its workers and writes their presence, totals and tracebacks."""

    def __init__(self, store: Store) -> None:
        self.workers: list[Activity] = []
        self._store = store
        self._records = Records(store)
        self._id = new_id()
        self._started_at: int | None = None
        self._supported = False
        self._recheck = asyncio.Event()
        self._presence: dict[str, Any] = {}
        self._reported_mark = store.mark()
        self._counted: list[tuple[str, Totals]] = []
        self._minutes: dict[int, dict[str, Totals]] = {}
        self._unwritten: dict[str, RecordWrite] = {}
        self._maintain_mark = store.mark()
        self._writing = asyncio.Lock()
        self._tasks: list[asyncio.Task[None]] = []
        self._start(self._apply_pauses, "check for paused queues")

    def add(self, worker: Activity) -> None:
        """Add a worker. It claims nothing until the pauses have been read again."""
        self.workers.append(worker)
        self._recheck.set()

    def remove(self, worker: Activity) -> None:
        """Remove a worker and keep its counts for the next report."""
        self._collect(worker)
        self.workers.remove(worker)

    async def close(self) -> None:
        """Write the last report and remove this process from the list of workers."""
        try:
            # The lock lets a report in flight finish, which could otherwise land after this one.
            async with asyncio.timeout(LEAVE_S), self._writing:
                self._cancel()
                if self._supported:
                    await self._report()
                    # Workers that only ever run briefly never reach `_maintain`.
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
        async def repeat() -> None:
            backoff = Backoff()
            while self.workers:
                try:
                    await step()
                    backoff.reset()
                except Closed:
                    return
                except Exception as error:  # noqa: BLE001 - reporting must not stop a worker.
                    extra = event("fleet.refused")
                    _log.warning("cannot %s, retrying: %s", action, error, extra=extra)
                    await asyncio.sleep(backoff.take())

        self._tasks.append(asyncio.create_task(repeat(), context=contextvars.Context()))

    async def _apply_pauses(self) -> None:
        self._recheck.clear()
        workers = tuple(self.workers)
        try:
            paused = await read_paused(self._records)
        except NotSupported:
            paused = {}
        else:
            if not self._supported:
                self._supported = True
                self._start(self._listen, "listen for pauses")
                self._start(self._tick, "report worker activity")
                self._start(self._maintain, "maintain the history")
        for worker in workers:
            worker.failures = self._unwritten if self._supported else None
            worker.set_paused(worker.queue in paused)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(RECHECK_S):
                await self._recheck.wait()

    async def _listen(self) -> None:
        async with self._records.listen(PAUSE_CHANNEL) as wakes:
            self._recheck.set()
            while await wakes.wait() is not Fired.CLOSED:
                self._recheck.set()
        raise Closed("the store was closed")

    async def _tick(self) -> None:
        async with self._writing:
            await self._report()
        await asyncio.sleep(REPORT_S)

    async def _report(self) -> None:
        for worker in self.workers:
            self._collect(worker)
        presence, mark = self._describe(), self._store.mark()
        renew = presence != self._presence or mark - self._reported_mark >= HEARTBEAT_S
        if not (renew or self._counted or self._unwritten):
            return
        now = await self._store.now()
        self._started_at = self._started_at or now
        self._add_to_minute(now - now % MINUTE)
        pending = list(self._unwritten.values())
        writes = pending.copy()
        if renew and self.workers:
            value = {**presence, "started_at": self._started_at, "seen_at": now}
            writes.append(record(WORKERS + self._id, value, ALIVE_S))
        if writes:
            await (await self._records.writer()).put_records(writes)
        for write in pending:
            if self._unwritten[write.key] is write:
                del self._unwritten[write.key]
        if not self.workers:
            await (await self._records.writer()).delete_record(WORKERS + self._id, None)
        if renew:
            self._presence, self._reported_mark = presence, mark

    def _collect(self, worker: Activity) -> None:
        if self._supported and worker.totals != _NOTHING:
            self._counted.append((worker.queue, worker.totals))
            worker.totals = Totals()

    def _add_to_minute(self, minute: int) -> None:
        if not self._counted:
            return
        self._minutes = {m: q for m, q in self._minutes.items() if m >= minute - MINUTE}
        queues = self._minutes.setdefault(minute, defaultdict(Totals))
        for queue, totals in self._counted:
            queues[queue].add(totals)
        self._counted.clear()
        write = history.contribution(minute, self._id, queues)
        self._unwritten[write.key] = write

    def _describe(self) -> dict[str, Any]:
        queues, jobs = [], []
        for each in self.workers:
            running = [run.handle.job for run in each.runs() if not run.finished]
            queues.append(
                (each.queue, each.worker_id, each.concurrency, len(running), each.stopping)
            )
            jobs += running
        jobs.sort(key=lambda job: (job.claimed_at, job.id))
        return {
            "host": platform.node(),
            "pid": os.getpid(),
            "queues": sorted(queues),
            "jobs": [(j.queue, j.id, j.attempts, j.claimed_at) for j in jobs[:LISTED_JOBS]],
        }

    async def _maintain(self) -> None:
        await asyncio.sleep(REPORT_S)
        if self._store.mark() < self._maintain_mark:
            return
        records, mark, now = self._records, self._store.mark(), await self._store.now()
        minute = now - now % MINUTE
        self._maintain_mark = mark + minute + MINUTE - now
        if await records.is_my_turn(f"history/{minute}", history.OPEN_S):
            await history.compact(records)
            await records.prune()
            await history.sample_depth(records, minute)
