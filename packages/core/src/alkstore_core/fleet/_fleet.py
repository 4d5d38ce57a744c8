"""The operator's API."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Final

from alkstore_core._pauses import read_paused, set_paused
from alkstore_core._policy.options import PLAIN
from alkstore_core._records import Records, ref_of
from alkstore_core.errors import InvalidArgument, NotSupported
from alkstore_core.fleet import _reading as reading
from alkstore_core.headers import is_ref
from alkstore_core.integers import check_duration, check_i64
from alkstore_core.queues import JobSource
from alkstore_core.spi import Topic
from alkstore_core.store import Store
from alkstore_core.support.names import check_name
from alkstore_core.values import ScheduleOpts
from alkstore_core.worker._reporting.history import MINUTE, read_minutes
from alkstore_core.worker._reporting.reporter import WORKERS
from alkstore_core.worker._tasks import keys, status
from alkstore_core.worker._tasks.periodic import enqueue_extra, is_listed, unlist

if TYPE_CHECKING:
    from datetime import timedelta

    from alkstore_core.fleet._values import HistoryPoint, JobDetails, PeriodicTask, WorkerInfo

DAY: Final = 86_400


class Fleet:
    """Watches and controls every worker that uses a store's database.

    A `queue` argument is a queue name, a task name or a queue handle. For an outbox, pass
    `store.outbox(name).backing`; results use that handle's `name`.

    On an engine or schema of release 0.1, only `job`, `cancel` and `run_schedule` work. The other
    methods raise `NotSupported`.
    """

    def __init__(self, store: Store) -> None:
        if not isinstance(store, Store):
            raise TypeError(
                f"Fleet needs a Store, not {type(store).__name__}; use SyncFleet with a SyncStore"
            )
        self._store = store
        self._records = Records(store)

    async def pause(self, queue: str | JobSource) -> bool:
        """Stop workers from claiming a queue's jobs. Return false if it was already paused.

        Running jobs finish and enqueueing continues. The pause survives restarts. It does not
        affect workers of release 0.1 or direct calls of `claim_one` and `claim_batch`.
        """
        return await set_paused(self._records, self._source(queue).name, paused=True)

    async def resume(self, queue: str | JobSource) -> bool:
        """Let workers claim a queue's jobs again. Return false if it was not paused."""
        return await set_paused(self._records, self._source(queue).name, paused=False)

    async def paused(self) -> dict[str, int]:
        """Return the names of the paused queues, with the Unix time of each pause."""
        return await read_paused(self._records)

    async def cancel(self, queue: str | JobSource, job_id: int) -> bool:
        """Cancel a job. Return false if it has finished, is dead or does not exist.

        A task's job is cancelled as by `TaskRef.cancel`. Any other job is deleted; if it is
        running, its worker notices at the next heartbeat.
        """
        source = self._source(queue)
        job = await source.get_job(job_id)
        if job is not None and ref_of(job):
            with contextlib.suppress(NotSupported):
                return await status.cancel(self._records, job)
        return await source.cancel(job_id)

    async def run_now(self, queue: str | JobSource, job_id: int) -> bool:
        """Make a delayed job or a waiting retry ready. Return false for any other job."""
        name, number = self._source(queue).name, check_i64("job_id", job_id)
        session = await self._records.writer()
        return await session.promote(name, number, wake=(Topic("queue", name),))

    async def run_periodic(self, name: str) -> int | None:
        """Enqueue an extra run of a periodic task, without moving its next run.

        Returns:
            The job's id, or `None` if `periodic` does not list the task.

        """
        return await enqueue_extra(self._records, check_name("queue", name))

    async def forget_periodic(self, name: str) -> bool:
        """Stop listing a periodic task that left the code. Return false if it is not listed.

        A worker that still declares the task keeps running it, and lists it again within a minute.
        """
        return await unlist(self._records, check_name("queue", name))

    async def run_schedule(self, name: str) -> int | None:
        """Enqueue an extra job of a `Store.schedule`. Return its id, or `None` if unknown."""
        check_name("schedule", name)
        found = next((each for each in await self._store.schedules() if each.name == name), None)
        if found is None:
            return None
        spec = PLAIN.resolve_scheduled(
            ScheduleOpts(
                priority=found.priority,
                max_attempts=found.max_attempts,
                expires=found.expires,
                headers=found.headers,
            )
        )
        session, wake = await self._records.writer(), (Topic("queue", found.queue),)
        return (await session.insert_jobs(found.queue, (found.payload,), spec, wake=wake))[0]

    async def workers(self) -> list[WorkerInfo]:
        """List the live worker processes, oldest first.

        Changes appear within two seconds. A killed process stays listed for up to 45 seconds.
        """
        return [reading.worker_info(stored) async for stored in self._records.scan(WORKERS)]

    async def periodic(self) -> list[PeriodicTask]:
        """List the periodic tasks and their next runs by name."""
        stored = self._records.scan(keys.PERIODIC)
        tasks = [reading.periodic_task(each) async for each in stored if is_listed(each)]
        return sorted(tasks, key=lambda task: task.name)

    async def history(
        self,
        queue: str | JobSource | None = None,
        *,
        period: int | timedelta = 3600,
        step: int | timedelta = 60,
    ) -> list[HistoryPoint]:
        """Return one point per `step`, oldest first. The last one is still being counted.

        Args:
            queue: The queue to report. Default: the sum of all queues and outboxes.
            period: How many seconds to cover, at most one day.
            step: The seconds per point: whole minutes that divide `period`.

        Raises:
            InvalidArgument: `period` or `step` breaks these rules.

        """
        name = None if queue is None else self._source(queue).name
        length, width = check_duration("period", period), check_duration("step", step)
        if length > DAY or width % MINUTE or length % width:
            raise InvalidArgument(
                f"step must be a multiple of 60 s, and period a multiple of step up to {DAY} s; "
                f"got step={width} and period={length}"
            )
        now = await self._store.now()
        start = now - now % width + width - length
        minutes = await read_minutes(self._records, name, start, now)
        return [
            reading.history_point(
                at, [minutes[m] for m in range(at, at + width, MINUTE) if m in minutes]
            )
            for at in range(start, now + 1, width)
        ]

    async def job(self, queue: str | JobSource, job_id: int) -> JobDetails | None:
        """Return a live or dead job with its progress and tracebacks, or `None`."""
        job = await self._source(queue).get_job(job_id)
        if job is None:
            return None
        if ref := ref_of(job):
            with contextlib.suppress(NotSupported):
                return await reading.task_details(self._records, ref, job)
        return await reading.plain_details(self._records, job)

    async def task_job(self, ref: str) -> JobDetails | None:
        """Return the job with a `TaskRef.id`, or `None`. Also finds a kept result."""
        if not is_ref(ref):
            return None
        return await reading.task_details(self._records, ref, await self._records.find_job(ref))

    def _source(self, queue: str | JobSource) -> JobSource:
        if not isinstance(queue, JobSource):
            return self._store.queue(queue)
        if queue._runtime is not self._records.runtime:  # noqa: SLF001 - internal to core.
            raise InvalidArgument(f"queue {queue.name!r} belongs to another store; pass its name")
        return queue
