"""Store how a deleted job has ended, and wake the callers that wait for it."""

from __future__ import annotations

import json
import time
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._store.job_records.ids import channel, digest, new_id, parent_of, ref_of
from alkstore_core._store.job_records.layout import UNSET_SUFFIX
from alkstore_core.spi import RecordWrite
from alkstore_core.support.names import split_task_queue
from alkstore_core.support.stored_names import CHILD_PREFIX, JOB_PREFIX, OUTCOME_PART

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.spi import Session, Topic
    from alkstore_core.values import Job

STATUS_TTL: Final = 3600
"""The TTL of the progress, errors and outcome of a task that keeps no result."""

_CHILD_TTL: Final = STATUS_TTL
"""A child's result lasts as long as its parent, and at least this many seconds.

The steps of a cancelled parent last as long, and a redrive of its own parent may resume it.
"""


def result_channel(task: str) -> Topic:
    """Return the channel that wakes callers who wait for a task's results."""
    return channel(f"result:{digest(task)}")


def outcome_record(job: Job, state: str, ttl: int, **more: object) -> RecordWrite:
    """Build the outcome of a job that no worker has finished."""
    outcome = {"task": job.queue, "state": state, "attempts": job.attempts, **more}
    key = f"{JOB_PREFIX}{ref_of(job)}/{OUTCOME_PART}"
    return RecordWrite(key, json.dumps(outcome), new_id(), ttl, outcome_owner(job, state))


def outcome_owner(job: Job, state: str) -> str | None:
    """Return the job with which an outcome lasts. A parent must learn of a child's cancellation."""
    return parent_of(job) if state == "cancelled" else None


def child_result_records(
    ref: str, parent: str, result: tuple[str, Any], now: float
) -> list[RecordWrite]:
    """Build the records from which a parent reads its child's JSON text and unset fields."""
    key, (text, unset) = CHILD_PREFIX + ref, result
    # The times are in the version, because the whole value is the result.
    write = RecordWrite(key, text, f"{now:.3f}@{time.time():.6f}", _CHILD_TTL, parent)
    if not unset:
        return [write]
    return [write, write._replace(key=key + UNSET_SUFFIX, value=json.dumps(unset))]


async def wake_callers(session: Session, jobs: Sequence[Job]) -> None:
    """Make the callers that wait for these jobs read their outcomes."""
    # The queue `a@b` may belong to a task named `a@b`, or to task `a` in the named queue `b`, so
    # notify both.
    tasks = {name for job in jobs for name in (job.queue, split_task_queue(job.queue)[0])}
    await session.signal([result_channel(task) for task in sorted(tasks)])


async def record_cancelled(session: Session, jobs: Sequence[Job], ttl: int) -> int:
    """Store the outcome "cancelled" for deleted jobs, and wake callers that await them.

    Return the number of jobs that had no stored outcome yet.
    """
    added = await session.add_records([outcome_record(job, "cancelled", ttl) for job in jobs])
    await wake_callers(session, jobs)
    return added
