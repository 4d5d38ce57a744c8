"""The operator's API for synchronous code."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from alkstore_core.fleet import Fleet
from alkstore_core.sync._queues import SyncJobSource
from alkstore_core.sync._store import SyncStore

if TYPE_CHECKING:
    from datetime import timedelta

    from alkstore_core.fleet import HistoryPoint, JobDetails, PeriodicTask, WorkerInfo
    from alkstore_core.queues import JobSource


class SyncFleet:
    """The synchronous version of `Fleet`, for a `SyncStore`."""

    def __init__(self, store: SyncStore[Any]) -> None:
        if not isinstance(store, SyncStore):
            raise TypeError(f"SyncFleet needs a SyncStore, not {type(store).__name__}")
        self._store = store
        self._fleet = Fleet(store.wrapped)

    def pause(self, queue: str | SyncJobSource) -> bool:
        """Stop workers from claiming a queue's jobs. Return false if it was already paused."""
        return self._store.call(self._fleet.pause, _unwrap(queue))

    def resume(self, queue: str | SyncJobSource) -> bool:
        """Let workers claim a queue's jobs again. Return false if it was not paused."""
        return self._store.call(self._fleet.resume, _unwrap(queue))

    def paused(self) -> dict[str, int]:
        """Return the names of the paused queues, with the Unix time of each pause."""
        return self._store.call(self._fleet.paused)

    def cancel(self, queue: str | SyncJobSource, job_id: int) -> bool:
        """Cancel a job. Return false if it has finished, is dead or does not exist."""
        return self._store.call(self._fleet.cancel, _unwrap(queue), job_id)

    def run_now(self, queue: str | SyncJobSource, job_id: int) -> bool:
        """Make a delayed job or a waiting retry ready. Return false for any other job."""
        return self._store.call(self._fleet.run_now, _unwrap(queue), job_id)

    def run_periodic(self, name: str) -> int | None:
        """Enqueue an extra run of a periodic task, without moving its next run."""
        return self._store.call(self._fleet.run_periodic, name)

    def forget_periodic(self, name: str) -> bool:
        """Stop listing a periodic task that left the code. Return false if it is not listed."""
        return self._store.call(self._fleet.forget_periodic, name)

    def run_schedule(self, name: str) -> int | None:
        """Enqueue an extra job of a `Store.schedule`. Return its id, or `None` if unknown."""
        return self._store.call(self._fleet.run_schedule, name)

    def workers(self) -> list[WorkerInfo]:
        """List the live worker processes, oldest first."""
        return self._store.call(self._fleet.workers)

    def periodic(self) -> list[PeriodicTask]:
        """List the periodic tasks and their next runs, by name."""
        return self._store.call(self._fleet.periodic)

    def history(
        self,
        queue: str | SyncJobSource | None = None,
        *,
        period: int | timedelta = 3600,
        step: int | timedelta = 60,
    ) -> list[HistoryPoint]:
        """Return one point per `step`, oldest first. The last one is still being counted."""
        return self._store.call(
            self._fleet.history, None if queue is None else _unwrap(queue), period=period, step=step
        )

    def job(self, queue: str | SyncJobSource, job_id: int) -> JobDetails | None:
        """Return a live or dead job with its progress and tracebacks, or `None`."""
        return self._store.call(self._fleet.job, _unwrap(queue), job_id)

    def task_job(self, ref: str) -> JobDetails | None:
        """Return the job with a `TaskRef.id`, or `None`. Also finds a kept result."""
        return self._store.call(self._fleet.task_job, ref)


def _unwrap(queue: str | SyncJobSource) -> str | JobSource:
    return queue._source if isinstance(queue, SyncJobSource) else queue  # noqa: SLF001
