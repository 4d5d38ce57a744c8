"""The worker of one task."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from alkstore_core.errors import Closed, DatabaseError, NotSupported
from alkstore_core.worker._handlers import wrapped
from alkstore_core.worker._jobs.completer import Settling
from alkstore_core.worker._jobs.execution import Cause
from alkstore_core.worker._jobs.worker import Worker
from alkstore_core.worker._logs import job_event
from alkstore_core.worker._outcomes import Outcome
from alkstore_core.worker._tasks import keys
from alkstore_core.worker._tasks.admission import TaskIntake, run_all
from alkstore_core.worker._tasks.exclusion import lock_of, promote_waiters
from alkstore_core.worker._tasks.executor import Executor
from alkstore_core.worker._tasks.status import cancelled_refs
from alkstore_core.worker._timers import Alarm, Backoff

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._records import Records
    from alkstore_core.jobs import JobHandle
    from alkstore_core.worker._handlers import Middleware
    from alkstore_core.worker._jobs.execution import Run
    from alkstore_core.worker._tasks.definition import Definition
    from alkstore_core.worker._tasks.pool import SlotPool
    from alkstore_core.worker._tasks.stores import StoreSource
    from alkstore_core.worker._threads import Threads

PROGRESS_S: Final = 0.1
"""The shortest time between two background writes of progress."""

LAST_WAKES_S: Final = 2.0
"""How long shutdown waits to send wakes. Waiting jobs and callers also recheck without them."""

_log = logging.getLogger("alkstore_core.worker.tasks")


class Shared(NamedTuple):
    """What the task workers of one App have in common."""

    records: Records
    source: StoreSource
    pool: SlotPool
    threads: Threads
    running: set[Worker]
    timeout: float | None
    grace: float
    middlewares: Sequence[Middleware[JobHandle]]


class _RecordsFirst(Settling):
    """Commits outcomes before their jobs are settled, so a crash cannot lose a result.

    Each call stores the new records and settles the jobs whose records the previous call stored.
    """

    def __init__(self, executor: Executor, *parts: Any) -> None:
        super().__init__(*parts)
        self._executor = executor
        self._stored = (0, 0, 0)

    async def tell(self) -> None:
        stored, self._stored = self._stored, (0, 0, 0)
        if self._executor.has_records:
            await self._send([*self._take(*stored), self._flush()])
        else:
            await super().tell()

    async def _flush(self) -> None:
        waiting = self._counts()
        await self._executor.flush()
        self._stored = waiting


class TaskWorker(Worker):
    """A `Worker` that admits, calls and settles jobs as a task's options require."""

    _intake: TaskIntake

    def __init__(self, task: Definition, shared: Shared) -> None:
        middlewares = (*shared.middlewares, *task.middlewares)
        super().__init__(
            shared.records.store,
            task.name,
            lambda: None,
            concurrency=task.concurrency or shared.pool.size,
            timeout=task.timeout or shared.timeout,
            grace=shared.grace,
            middlewares=middlewares,
        )
        self.task = task
        self.executor = Executor(shared.records, task, shared.threads)
        self._shared = shared
        self._is_async = task.is_async
        self._call = wrapped(self.executor.invoke, middlewares)
        queue = (self._queue, self._worker_id)
        self._settling = _RecordsFirst(self.executor, *queue, self._settled, self._alarm.ring)
        parts = (*queue, self._slots, self._settling, self._isolation)
        self._intake = TaskIntake(shared.records, task, shared.pool, *parts)
        self._label = self._settling.label = self._pulse.label = f"task {task.name!r}"
        self._freed_locks: set[str] = set()
        self._results_ready = False
        self._to_announce = Alarm(self._store)
        self._prepared = False

    async def _work(self) -> None:
        shared = self._shared
        shared.running.add(self)
        self._help(self._prepare())
        self._help(self._store_progress())
        announcing = self._help(self._announce())
        try:
            with shared.source.override(self._store):
                await super()._work()
            shared.running.discard(self)
            self._to_announce.ring()
            await asyncio.wait((announcing,), timeout=LAST_WAKES_S)
        finally:
            self._intake.recheck()
            shared.pool.allowance(self._intake, 0)
            shared.running.discard(self)
            if not shared.running:
                shared.threads.close()

    async def _prepare(self) -> None:
        """Read the cancellations before any claim. Without records nothing is claimed."""
        backoff = Backoff()
        while not self._prepared:
            try:
                self.executor.cancel(await cancelled_refs(self._shared.records))
                self._prepared = True
            except NotSupported:
                return  # The coordinator raises it, once for all tasks.
            except DatabaseError as error:
                self._postponed("read cancellations", error)
                await asyncio.sleep(backoff.take())
        self._alarm.ring()

    def _wants_jobs(self) -> bool:
        return self._prepared and super()._wants_jobs()

    async def _store_progress(self) -> None:
        loop, reported = asyncio.get_running_loop(), Alarm(self._store)

        def report() -> None:
            # A handler thread may outlive the loop.
            with contextlib.suppress(RuntimeError):
                loop.call_soon_threadsafe(reported.ring)

        self.executor.on_progress = report
        while True:
            await reported.wait()
            try:
                await self.executor.flush()
            except DatabaseError as error:
                self._postponed("store progress", error)
                reported.ring()
                await asyncio.sleep(1)
            await asyncio.sleep(PROGRESS_S)

    def _cut_thread(self, run: Run, cause: Cause, why: str) -> None:
        job = run.handle.job
        if cause is not Cause.SHUTDOWN:
            self.executor.interrupt(run.handle)
        if cause is not Cause.TIMEOUT or not (self.task.global_concurrency or lock_of(job)):
            super()._cut_thread(run, cause, why)
        elif run.overdue:
            self._abandon(run)
        else:
            # Heartbeats go on: with the claim, the thread would lose its lock or its share.
            run.overdue, run.ends_at, run.cause = True, run.until, run.cause or cause
            _log.warning(
                "%s: job %d timed out; it keeps its lock and limits until its thread returns",
                *(self._label, job.id),
                extra=job_event("job.left_running", run, reason=why),
            )

    async def _claim(self) -> None:
        await super()._claim()
        try:
            await self._intake.confirm_starts()
        except (DatabaseError, Closed) as error:
            self._postponed("update the rate limit", error)

    def _ended(self, run: Run, error: BaseException | None) -> None:
        if error is None and run.cause is None and not run.handle.settled:
            self.executor.ended(run.handle, Outcome.ACKED, None)
        else:
            ending, reported = run.ending(error), error
            if ending.timed_out:
                reported = TimeoutError(f"timed out after {self._timeout:g} s")
                reported.__cause__ = error
            self.executor.ended(run.handle, ending.outcome, reported)
        super()._ended(run, error)

    def _settled(self, runs: list[Run]) -> None:
        self._pulse.remove(runs)
        if self.task.global_concurrency:
            self._intake.recheck()
        if self._intake.has_locks:
            self._freed_locks.update([lock for run in runs if (lock := lock_of(run.handle.job))])
        self._results_ready = self.task.keep_result is not None
        # If more outcomes are waiting, the wake for these results can share their commit.
        if self._freed_locks or (self._results_ready and not self._settling.due):
            self._to_announce.ring()

    async def _settle(self) -> None:
        if self._results_ready:
            self._to_announce.ring()
        await super()._settle()

    async def _announce(self) -> None:
        """Wake the jobs and callers that wait for settled jobs, without delaying the next claim."""
        records = self._shared.records
        while self in self._shared.running or self._freed_locks or self._results_ready:
            await self._to_announce.wait()
            locks, self._freed_locks = self._freed_locks, set()
            results, self._results_ready = self._results_ready, False
            try:
                if results:
                    await (await records.writer()).signal((keys.finished(self.name),))
                await run_all([promote_waiters(records, lock) for lock in locks])
            except DatabaseError as error:
                self._postponed("wake waiting jobs and callers", error)

    def _postponed(self, action: str, error: Exception) -> None:
        extra = self._event("tasks.refused")
        _log.warning("%s: cannot %s now: %s", self._label, action, error, extra=extra)
