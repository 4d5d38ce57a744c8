"""The values that `Fleet` returns. Times are Unix seconds on the store's clock."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from attrs import frozen

if TYPE_CHECKING:
    from alkstore_core.values import Job
    from alkstore_core.worker._tasks.status import TaskStatus


@frozen
class WorkerQueue:
    """A queue, task or outbox that a process serves."""

    name: str
    worker_id: str
    """The `Job.worker_id` of the jobs that the process claims from this queue."""
    concurrency: int
    running: int
    stopping: bool
    """Whether the worker is shutting down and claims no more jobs."""


@frozen
class RunningJob:
    """A job that was running at a worker's last report."""

    queue: str
    id: int
    attempt: int
    started_at: int


@frozen(kw_only=True)
class WorkerInfo:
    """A live worker process, as of its report at `seen_at`."""

    id: str
    host: str
    pid: int
    started_at: int
    seen_at: int
    queues: tuple[WorkerQueue, ...]
    jobs: tuple[RunningJob, ...]
    """The 100 jobs that have been running longest, oldest first."""

    @property
    def running(self) -> int:
        """The number of running jobs."""
        return sum(queue.running for queue in self.queues)


@frozen(kw_only=True)
class PeriodicTask:
    """A periodic task that a worker has declared."""

    name: str
    spec: str
    next_run_at: int
    """In the past if no running worker schedules the task."""


@frozen(kw_only=True)
class HistoryPoint:
    """The totals of the interval that starts at `at`."""

    at: int
    succeeded: int
    failed: int
    """Attempts that failed, including those counted in `dead`."""
    dead: int
    """Failed attempts that will not be retried."""
    depth: int | None
    """The highest sampled number of ready jobs; `None` if no worker was running to sample it."""
    wait_mean_s: float | None
    """The mean time from ready to claimed; `None` if no job started."""
    wait_max_s: int | None


@frozen(kw_only=True)
class JobDetails:
    """A job with its progress, failed attempts and result."""

    queue: str
    job: Job | None
    """`None` once a task's job has finished."""
    ref: str | None
    """The `TaskRef.id`, if this is a task's job."""
    status: TaskStatus
    has_result: bool = False
    result: Any = None
    """The task's kept result, as a JSON value."""
