"""The engine interface for jobs that wait for a lock, a group or an event."""

# ruff: noqa: ARG002 - the defaults ignore some arguments.
from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from alkstore_core.spi._job_control import JobControlSession
from alkstore_core.spi._signals import Topic

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.values import Job


class NewWait(NamedTuple):
    """Why a job is delayed. An engine that sets `stores_waits` stores it in the same commit."""

    reason: str
    since: int | None = None
    """When the wait began, or `None` for now."""


class Wait(NamedTuple):
    """The last wait of a job. It lasts while the job is delayed and its `run_at` equals `until`."""

    reason: str
    since: int
    until: int | None
    """The `run_at` that the wait gave the job, or `None` after `end_waits`."""


class WaitEnd(NamedTuple):
    """A request to make a waiting job ready."""

    queue: str
    id: int
    until: int
    """The job's `run_at` when it was seen waiting. A job with another `run_at` is left alone."""
    run_at: int | None
    """The job's new `run_at`. `None` and times in the future count as now."""


class WaitSession(JobControlSession):
    """The `Session` methods that read and end waits. The defaults store no waits."""

    async def locate_waits(self, refs: Sequence[str]) -> list[tuple[Job, Wait | None]]:
        """Like `locate_jobs`, but pair each job with its last stored wait, if it has had one."""
        return [(job, None) for job in await self.locate_jobs(refs)]

    async def locate_delayed(self, queues: Sequence[str], after: int) -> list[Job]:
        """Return each queue's job with the earliest `run_at` above the future `after`.

        Expired jobs may be skipped, and the payloads may be empty. The default looks only at each
        queue's first 500 live jobs.
        """
        found = []
        for queue in queues:
            jobs = [job for job in await self.list_jobs(queue, None, 500, 0) if job.run_at > after]
            found += sorted(jobs, key=lambda job: job.run_at)[:1]
        return found

    async def end_waits(self, ends: Sequence[WaitEnd], *, wake: Sequence[Topic] = ()) -> int:
        """Make delayed jobs ready, as `promote_to` does, and return how many.

        Do not wait: skip a job that another open transaction has changed or locked. No job appears
        twice, the call need not be atomic, and `wake` lists the jobs' queues. The default calls
        `promote_to` or `promote_many`, so it ignores `until` and may wait.
        """
        count = 0
        for queue, job_id, _, run_at in ends:
            if run_at is not None:
                count += await self.promote_to(queue, job_id, run_at, wake=(Topic("queue", queue),))
        others = [(each.queue, each.id) for each in ends if each.run_at is None]
        return count + (await self.promote_many(others, wake=wake) if others else 0)

    async def reserve_jobs(self, ids: Sequence[int]) -> set[int]:
        """Lock live jobs until the transaction ends, and return the ids of those that are busy.

        Do not wait: a job is busy if another open transaction has changed, deleted or locked it.
        With one writer at a time no job is ever busy, which the default assumes.
        """
        return set()
