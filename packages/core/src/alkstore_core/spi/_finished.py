"""The engine interface that keeps jobs after they have succeeded or were cancelled."""

# ruff: noqa: ARG002 - the defaults ignore their arguments.
from __future__ import annotations

from typing import TYPE_CHECKING, Literal, NamedTuple

from alkstore_core.errors import NotSupported

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.values import Job


class FinishedJob(NamedTuple):
    """A row of the table of finished jobs. Times are Unix seconds.

    `arguments`, `headers` and `details` are JSON text, which an engine must return unchanged. They
    hold no NUL, lone surrogate, extreme number or nesting that a database could reject.
    """

    ref: str
    job_id: int
    task: str
    queue: str | None
    """The named queue, or `None` if the job was in its task's own queue."""
    state: Literal["succeeded", "failed", "cancelled"]
    """Only an `ExternalWorker` keeps failures here. Other jobs that fail become dead jobs."""
    arguments: str
    headers: str
    """The application's headers, without those of alkstore."""
    priority: int
    attempts: int
    worker: str | None
    error: str | None
    """The error of the last attempt that failed."""
    enqueued_at: int
    started_at: float | None
    """When the last attempt began, or `None` if the job was cancelled while it waited."""
    finished_at: float
    keep_until: int
    """The first second in which the job is no longer returned."""
    details: str | None
    """The job's options and timeline. Only core reads them."""


class PlainFinish(NamedTuple):
    """A job that succeeded, whose `arguments` are its payload, and that has no `headers` to keep.

    Most jobs are like this. An engine can then copy the other columns from the job's own row.
    """

    ref: str
    job: Job
    started_at: float
    finished_at: float
    shared: tuple[str, str | None, int, str]
    """The `task`, `queue`, `keep_until` and `details`. They are often the same in a whole batch."""

    def row(self) -> FinishedJob:
        """Return the whole row to store."""
        ref, job, *times, (task, queue, keep_until, details) = self
        return FinishedJob(
            *(ref, job.id, task, queue, "succeeded", job.payload.decode(), "{}", job.priority),
            *(job.attempts, job.worker_id, job.last_error, job.created_at, times[0], times[1]),
            *(keep_until, details),
        )


class FinishedSession:
    """The `Session` methods for finished jobs. The defaults keep none."""

    async def keep_finished(self, jobs: Sequence[FinishedJob]) -> None:
        """Store finished jobs. Each replaces a stored or earlier one that has the same ref."""
        raise NotSupported(f"{type(self).__name__} cannot keep finished jobs")

    async def get_finished(self, refs: Sequence[str], *, brief: bool = False) -> list[FinishedJob]:
        """Return the jobs with these refs whose `keep_until` is still ahead, in any order.

        With `brief`, an engine may return `"null"` as `arguments` and `None` as `details`.
        """
        return []

    async def scan_finished(self, after: str, limit: int, max_bytes: int) -> list[FinishedJob]:
        """Like `get_finished`, for the first jobs whose refs sort after `after`, in that order.

        An engine may stop once the page has `max_bytes` of text. An empty page marks the end.
        """
        return []

    async def forget_finished(self, refs: Sequence[str]) -> int:
        """Delete the finished jobs with these refs, and return how many."""
        return 0

    async def prune_finished(self, limit: int) -> int:
        """Delete up to `limit` jobs whose `keep_until` has come, and return how many.

        Skip those that another transaction has locked. The cost must not grow with the other jobs.
        """
        return 0
