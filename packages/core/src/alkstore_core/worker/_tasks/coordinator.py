"""The background work of a process that runs tasks."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import logging
from typing import TYPE_CHECKING, Final

from alkstore_core._records import ref_of
from alkstore_core.errors import DatabaseError, NotSupported
from alkstore_core.spi import Fired
from alkstore_core.worker._logs import event
from alkstore_core.worker._runner import Runner, wakes_ended
from alkstore_core.worker._tasks import keys
from alkstore_core.worker._tasks.exclusion import promote_waiters
from alkstore_core.worker._tasks.periodic import enqueue_due
from alkstore_core.worker._tasks.status import cancel, cancelled_refs
from alkstore_core.worker._timers import Backoff

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from alkstore_core._records import Records
    from alkstore_core.worker._tasks.definition import Definition
    from alkstore_core.worker._tasks.timetable import Timetable
    from alkstore_core.worker._tasks.worker import TaskWorker

CHECK_S: Final = 5
CLEAN_S: Final = 60
RESYNC_S: Final = 60
"""A long sleep is cut here, because the store's clock may be adjusted meanwhile."""

_log = logging.getLogger("alkstore_core.worker.tasks")


class Coordinator(Runner):
    """Enqueues periodic tasks, delivers cancellations and deletes what has expired."""

    _label = "task maintenance"

    def __init__(self, records: Records, workers: Sequence[TaskWorker], *, periodic: bool) -> None:
        super().__init__(records.store, 0)
        self._records = records
        self._workers = workers
        self._periodic = periodic
        self._enqueuing = 0

    async def _work(self) -> None:
        for chore in (self._deliver_cancellations, self._recover_locks, self._clean):
            self._help(self._repeat(chore))
        for task in (worker.task for worker in self._workers):
            if self._periodic and task.timetable is not None:
                self._help(self._repeat(functools.partial(self._enqueue, task, task.timetable)))
        while not self._leaving and (not self._stopping or self._enqueuing):
            await self._alarm.wait()

    def _halt(self) -> None:
        """Do nothing: `_work` ends by itself."""

    def _cut_all(self) -> None:
        """Do nothing: no handler runs here."""

    async def _repeat(self, chore: Callable[[], Awaitable[None]]) -> None:
        backoff = Backoff()
        while not self._stopping:
            try:
                await chore()
                backoff.reset()
            except NotSupported:
                raise
            except DatabaseError as error:
                _log.warning("%s failed, retrying: %s", self, error, extra=event("tasks.refused"))
                await asyncio.sleep(backoff.take())

    async def _enqueue(self, task: Definition, timetable: Timetable) -> None:
        # Shutdown waits for this, or the next worker would have to wait for the lease to expire.
        self._enqueuing += 1
        try:
            mark, now = self._store.mark(), await self._records.runtime.engine.precise_now()
            upcoming = await enqueue_due(self._records, task, timetable, int(now))
        finally:
            self._enqueuing -= 1
            self._alarm.ring()
        if upcoming <= now:
            await asyncio.sleep(0.2)
        await self._store.sleep_until(mark + min(upcoming - now, RESYNC_S))

    async def _deliver_cancellations(self) -> None:
        records = self._records
        async with records.listen(keys.CANCEL_CHANNEL) as wakes:
            while True:
                refs = await cancelled_refs(records)
                for worker in self._workers:
                    worker.executor.cancel(refs)
                if refs:
                    await self._finish_cancellations(refs)
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(CHECK_S):
                        if await wakes.wait() is Fired.CLOSED:
                            raise wakes_ended(self._label)

    async def _finish_cancellations(self, refs: frozenset[str]) -> None:
        """Handle jobs whose attempt ended before their worker saw the cancellation."""
        records, now = self._records, await self._store.now()
        ttls = {worker.name: worker.task.status_ttl for worker in self._workers}
        for job in await records.reader().find_jobs(list(refs)):
            if job.died_at is not None:
                # Otherwise a redrive would be cancelled too.
                await (await records.writer()).delete_record(keys.CANCELS + ref_of(job), None)
            elif job.queue in ttls and job.standing(now) != "processing":
                await cancel(records, job, ttls[job.queue])

    async def _recover_locks(self) -> None:
        """Pass on the locks of jobs whose worker was killed."""
        records, mark = self._records, self._store.mark()
        waiting = await records.reader().scan_records(keys.WAITERS, "", 1)
        if waiting and await records.is_my_turn("locks", CHECK_S):
            await promote_waiters(records)
        await self._store.sleep_until(mark + CHECK_S)

    async def _clean(self) -> None:
        mark = self._store.mark()
        names = {worker.name for worker in self._workers}
        # Processes that run other tasks have other queues to sweep.
        if await self._records.is_my_turn("clean/" + keys.digest(repr(sorted(names))), CLEAN_S):
            for name in names.intersection(await self._store.queues()):
                await self._store.queue(name).sweep_expired()
            await self._records.prune()
        await self._store.sleep_until(mark + CLEAN_S)
