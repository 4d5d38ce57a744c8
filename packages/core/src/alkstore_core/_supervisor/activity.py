"""Observe and limit the workers of this process."""

# ruff: noqa: SLF001 - the one place where supervision uses a worker's internals.
from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING, Final

from alkstore_core._records import Records
from alkstore_core.errors import DatabaseError
from alkstore_core.worker import Consumer, Worker
from alkstore_core.worker._jobs.budget import JobBudget
from alkstore_core.worker._jobs.execution import Cause
from alkstore_core.worker._logs import event
from alkstore_core.worker._runner import CLEANUP_S
from alkstore_core.worker._tasks.exclusion import promote_waiters
from alkstore_core.worker._tasks.worker import TaskWorker

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.store import Store
    from alkstore_core.worker._runner import Runner

POLL_S: Final = 0.1

_log = logging.getLogger("alkstore_core.worker.supervisor")


class Activity:
    """The runners of one process, which together start at most `max_jobs` jobs."""

    def __init__(self, store: Store, runners: Sequence[Runner], max_jobs: int | None) -> None:
        self._store = store
        self._workers = [runner for runner in runners if isinstance(runner, Worker)]
        self.consumers = [runner for runner in runners if isinstance(runner, Consumer)]
        self.grace = max((runner.grace for runner in runners), default=0.0)
        self.budget = JobBudget(max_jobs)
        for worker in self._workers:
            worker._budget = self.budget

    def worker_ids(self) -> dict[str, str]:
        """Return the id under which each queue's jobs are claimed."""
        return {worker._queue.name: worker.worker_id for worker in self._workers}

    def held(self) -> int:
        """Return the number of jobs that have started and are not settled."""
        return sum(len(worker._pulse.runs) for worker in self._workers)

    def stuck(self) -> list[tuple[str, int, float]]:
        """Return the queue, id and timeout of each job whose timeout could not stop it."""
        now = self._store.mark()
        return [
            (run.handle.job.queue, run.handle.job.id, timeout)
            for worker in self._workers
            if (timeout := worker._timeout) is not None
            for run in worker._pulse.runs
            if not run.finished
            and run.cause in {Cause.TIMEOUT, Cause.LOST}
            and (run.overdue or now > run.began_at + timeout + CLEANUP_S)
        ]

    async def until_idle(self) -> None:
        """Return when nothing is running and no job or event is ready."""
        while True:
            await asyncio.sleep(POLL_S)
            claimed = self._claimed()
            try:
                # A job claimed during the check may have been released, or enqueued another.
                if self._quiet() and not await self._backlog() and self._quiet(claimed):
                    _log.info("no job is ready; exiting", extra=event("burst.done"))
                    return
            except DatabaseError as error:
                _log.warning("cannot check for ready jobs: %s", error, extra=event("burst.failed"))
                await asyncio.sleep(1)

    def _claimed(self) -> int:
        return sum(worker._intake.claimed for worker in self._workers)

    def _quiet(self, claimed: int | None = None) -> bool:
        return (
            claimed in {None, self._claimed()}
            and self.held() == len(self.stuck())
            and all(
                worker._isolation.not_claiming.is_set()
                and not worker._intake.admitting
                and not worker._settling.waiting
                for worker in self._workers
            )
        )

    async def _backlog(self) -> bool:
        # Consumers come first because they may enqueue jobs.
        for consumer in self.consumers:
            if await self._store.stream(consumer.stream).read_from_consumer(consumer.name, 1):
                return True
        if any(isinstance(worker, TaskWorker) for worker in self._workers):
            # A job that waits for a lock looks delayed until it is promoted.
            await promote_waiters(Records(self._store))
        for worker in self._workers:
            if worker._intake.paused:
                continue
            stats = await worker._queue.stats()
            if stats.ready or stats.lapsed:
                return True
        return False
