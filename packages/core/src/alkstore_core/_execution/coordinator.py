"""The background work of a process that runs tasks."""

from __future__ import annotations

import contextlib
import logging
from typing import TYPE_CHECKING, Final

from alkstore_core._execution.keeper import check_can_keep
from alkstore_core._execution.scheduling.firing import ScheduleRunner
from alkstore_core._state import keys
from alkstore_core._state.chains import find_latest
from alkstore_core._state.deaths import cancelled_before_death
from alkstore_core._state.exclusion import has_waiters, promote_waiters
from alkstore_core._state.flows.cancelling import request_stop
from alkstore_core._state.flows.releasing import locate
from alkstore_core._state.status import cancel
from alkstore_core._state.task_names import DAY, declare_tasks
from alkstore_core._store.job_records.ids import parent_of
from alkstore_core._store.process.timers import Retrier
from alkstore_core._store.queues import CHUNK
from alkstore_core._store.records import Records
from alkstore_core._tasks.enqueuing.sending import publish_options
from alkstore_core._worker.jobs.deaths import expire_jobs
from alkstore_core._worker.runner import Runner, wakes_ended
from alkstore_core.errors import NotSupported
from alkstore_core.spi import Fired
from alkstore_core.support.logs import event
from alkstore_core.support.outages import OutageLog
from alkstore_core.support.shards import labelled
from alkstore_core.support.stored_names import CANCEL_PREFIX, CLEAN_CHORE_PREFIX, LOCKS_CHORE_KEY

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Generator, Sequence

    from alkstore_core._execution.worker import TaskWorker
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core.spi import StoredRecord
    from alkstore_core.values import Job

    _Chore = Callable[[], Awaitable[int | None]]

CHECK_S: Final = 5
SOON_S: Final = 0.05
CLEAN_S: Final = 60
RARE_S: Final = 3600
"""Replaces `CLEAN_S` for pruning finished jobs, if no task keeps any and none are stored."""

_log = logging.getLogger("alkstore_core.worker.tasks")


class Coordinator(Runner):
    """Enqueues periodic tasks, passes cancellations on to running jobs and deletes expired data."""

    def __init__(
        self, worker: TaskWorker, scheduled: Sequence[Definition] | None, app: str | None
    ) -> None:
        """Set up the background work for a worker.

        This process enqueues the periodic jobs of the tasks in `scheduled`. If one of those tasks
        is no longer periodic, its stored schedule is marked as retired. Unless `scheduled` is
        `None`, the process also enqueues the jobs of every schedule that `Call.schedule` has saved,
        whichever task the schedule is for.
        """
        super().__init__(worker.store, 0)
        self._label = labelled("task maintenance")
        self._records = Records(worker.store)
        self._worker = worker
        self.schedules = ScheduleRunner(
            self._records, worker.definitions(), self._leasing, periodic=scheduled or (), app=app
        )
        self.follows_schedules = scheduled is not None
        self.untried: list[_Chore] = [self._clean, self._declare, self._prune_finished]
        """The chores whose first round has not ended. A burst waits for them."""
        self._enqueuing = 0

    async def _work(self) -> None:
        for task in self._worker.definitions():
            check_can_keep(self._store, task)
        self._start_helper(self._follow(self._deliver_cancellations))
        for chore in (self._recover_locks, *self.untried):
            self._start_helper(self._repeat(chore))
        if self.follows_schedules:
            self._start_helper(self._follow(self.schedules.run))
        while not self._leaving and (not self._stopping or self._enqueuing):
            await self._alarm.wait()

    def _halt(self) -> None:
        """Do nothing: `_work` notices the stop request and returns by itself."""

    def _cut_all(self) -> None:
        """Do nothing: the coordinator runs no job handlers, so there are none to cancel."""

    def _retrier(self) -> Retrier:
        outages, text = self._records.runtime.outages, "%s failed, retrying: %s"
        report = OutageLog(outages, _log, event("tasks.refused"), text, self)
        return Retrier(report, fatal=(NotSupported,))

    async def _follow(self, loop: Callable[[Callable[[], None]], Awaitable[None]]) -> None:
        """Run `loop` again after each error. It gets a callback to call after each success."""
        retrier = self._retrier()
        while not self._stopping:
            async with retrier:
                await loop(retrier.recovered)

    async def _repeat(self, chore: _Chore) -> None:
        """Run a chore again and again, at the interval in seconds that it returns."""
        retrier = self._retrier()
        while not self._stopping:
            began_at, interval = self._store.mark(), None
            async with retrier:
                interval = await chore()
            self.untried = [each for each in self.untried if each != chore]
            if interval:
                await self._store.sleep_until(began_at + interval)

    @contextlib.contextmanager
    def _leasing(self) -> Generator[None]:
        # The block takes a lease in the database, so shutdown waits for it to end and release that
        # lease. Otherwise the next worker would have to wait for the lease to expire.
        self._enqueuing += 1
        try:
            yield
        finally:
            self._enqueuing -= 1
            self._alarm.ring()

    async def _deliver_cancellations(self, succeeded: Callable[[], None]) -> None:
        records = self._records
        async with records.listen(keys.CANCEL_CHANNEL) as wakes:
            while True:
                refs = await self._worker.read_cancellations()
                # A prefetched job can be deleted only once it is back in its queue.
                is_pending = self._worker.has_unstarted(refs)
                if refs:
                    await self._finish_cancellations(refs)
                succeeded()
                fired = await records.wait_or_recheck(wakes.wait, SOON_S if is_pending else CHECK_S)
                if fired is Fired.CLOSED:
                    raise wakes_ended(self._label)

    async def _finish_cancellations(self, refs: frozenset[str]) -> None:
        """Finish cancelling the jobs whose attempt ended before the worker saw the request."""
        records, now = self._records, await self._store.now()
        tasks, obsolete = self._worker.tasks(), []
        wanted = [CANCEL_PREFIX + ref for ref in refs]
        before = {each.version async for each in records.get_many(wanted)}
        jobs = await locate(records, refs)
        # A redrive deletes a job's request. Use only the requests that were the same before and
        # after `locate`, so that an old request cannot cancel a redriven job.
        for request in [each async for each in records.get_many(wanted) if each.version in before]:
            job = jobs.get(request.owner or "")
            if job is None or job.died_at is not None:
                if not await (
                    self._is_needed(job) if job else self._cancel_successor(request, refs)
                ):
                    obsolete.append((request.key, request.version))
            elif job.standing(now) != "processing":
                if task := tasks.get(job.queue):
                    await cancel(records, job, task.status_ttl, task.keep)
                # Cancel a child job even if this worker does not serve its task. Its own worker may
                # be gone, and its parent's clean-up is waiting for it.
                elif parent_of(job):
                    await cancel(records, job)
        await records.discard(obsolete)

    async def _is_needed(self, dead: Job) -> bool:
        """Return whether `report_deaths` still needs a dead job's cancellation request."""
        return bool(await cancelled_before_death(self._records, (dead,)))

    async def _cancel_successor(self, request: StoredRecord, refs: frozenset[str]) -> bool:
        """Cancel the successor of a job that ended before its cancellation request was seen.

        Return whether the request is still needed.
        """
        if request.value != "null":
            return False  # The request for the chain's first job covers the successor.
        records = self._records
        latest = await find_latest(records.reader(), request.owner or "")
        if latest.job and not latest.goes_on:
            return await self._is_needed(latest.job)
        if latest.goes_on and not await records.get(request.key):
            return False  # A redrive has deleted the request.
        # An old cancel has stored no request for the chain's first job, so add that now.
        if latest.goes_on and latest.first not in refs:
            await request_stop(await records.writer(), (latest.first,))
            return False
        if latest.job and latest.goes_on and latest.ref not in refs:
            await cancel(records, latest.job)
        return latest.goes_on

    async def _recover_locks(self) -> int:
        """Wake the jobs that are waiting for a lock which a killed worker never released."""
        records = self._records
        is_needed = not records.can_skip_check(CHECK_S) and await has_waiters(records)
        if is_needed and await records.claim_chore(LOCKS_CHORE_KEY, CHECK_S):
            await promote_waiters(records)
        return CHECK_S

    async def _declare(self) -> int:
        """Store the names and options of the worker's tasks, and renew them once a day."""
        tasks = self._worker.definitions()
        await publish_options(self._records, tasks)
        named = {name for task in tasks for name in task.named_queues}
        await declare_tasks(self._records, {task.name: task.queue for task in tasks}, named)
        return DAY

    async def _prune_finished(self) -> int:
        """Delete the finished jobs whose retention period is over.

        Every worker takes part, so that more workers also delete faster.
        """
        records = self._records
        while await (await records.writer()).prune_finished(CHUNK) == CHUNK:
            pass
        is_used = any(task.keep_finished for task in self._worker.definitions())
        is_used = is_used or bool(await records.reader().scan_finished("", 1, 1))
        return CLEAN_S if is_used else RARE_S

    async def _clean(self) -> int:
        """Expire overdue jobs, report dead jobs not yet reported, and delete old data."""
        await self._worker.until_queues_are_known()
        records, served = self._records, sorted(self._worker.tasks())
        # Among workers with the same queues, only one cleans up in each interval. Workers with
        # other queues clean up separately, so that no queue is left out.
        if await records.share_check(CLEAN_CHORE_PREFIX + keys.digest(repr(served)), CLEAN_S):
            queues = sorted(await records.reader().queues_to_sweep(served))
            for queue in queues:
                await expire_jobs(records, queue)
            await self._worker.report_deaths()
            for queue in queues:
                while await (await records.writer()).purge_retired(queue, CHUNK) == CHUNK:
                    pass
            await records.prune()
        return CLEAN_S
