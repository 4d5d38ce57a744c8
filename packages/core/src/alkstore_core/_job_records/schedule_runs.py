"""Store the last run of each schedule, and how it ended.

The commit in which a run's job succeeds deletes the job's `open` record. Any other outcome writes
its `end` record. The next run deletes both records of the previous job. A job that succeeds after
that deletes nothing, so runs may end in any order.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._job_records.ids import digest, new_id, ref_of
from alkstore_core.spi import RecordWrite, Topic
from alkstore_core.spi.compat.adapter import optional
from alkstore_core.support.stored_names import (
    LAST_RUN_PREFIX,
    QUEUE_SCHEDULE,
    RUN_HEADER,
    RUN_PREFIX,
    SCHEDULED_HEADER,
    SKIPPED_PREFIX,
)

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from alkstore_core.spi import Session
    from alkstore_core.values import Job


_TTL: Final = 800 * 86_400
_JOB_TTL: Final = _TTL + 30 * 86_400
"""An `open` record must outlast the record of its run, which would otherwise count as a success."""
_END_TTL: Final = 40 * 86_400
"""Shorter, because nothing deletes the `end` record of a job that outlives the next run."""
_VERSION: Final = "run"


def queue_schedule(name: str) -> str:
    """Return the `SCHEDULE` of a queue schedule. For the others, it is the key of their record."""
    return QUEUE_SCHEDULE + digest(name)


def job_keys(job: str | int) -> tuple[str, str]:
    """Return the keys of the `open` and `end` records of the job with this ref or id."""
    prefix = f"{RUN_PREFIX}{job}" if isinstance(job, str) else f"{RUN_PREFIX}{QUEUE_SCHEDULE}{job}"
    return f"{prefix}/open", f"{prefix}/end"


def is_task_run(job: Job) -> bool:
    """Return whether a schedule has enqueued a task's job."""
    headers = job.headers or ()
    return SCHEDULED_HEADER in headers or RUN_HEADER in headers


def open_record(job: Job) -> tuple[str, str]:
    """Return the key and version of the record to delete when a schedule's job succeeds."""
    return job_keys(ref_of(job) or job.id)[0], _VERSION


def end_record(job: Job, /, **fields: Any) -> RecordWrite:
    """Build a job's `end` record, from its `state` and `error` or from the `job` replacing it."""
    return RecordWrite(job_keys(ref_of(job) or job.id)[1], json.dumps(fields), _VERSION, _END_TTL)


def replacement_records(job: Job, new: str | int) -> list[RecordWrite]:
    """Build the records that make the job with the ref or id `new` continue a job's run."""
    return [end_record(job, job=new), RecordWrite(job_keys(new)[0], "null", _VERSION, _JOB_TTL)]


async def is_open(session: Session, job: Job) -> bool:
    """Return whether a job may be a schedule's last run."""
    if ref_of(job):
        return is_task_run(job)
    return bool(await optional(session).get_records(job_keys(job.id)[:1]))


async def save_endings(session: Session, jobs: Sequence[Job], state: str) -> None:
    """Store that jobs were `cancelled` or have `failed`, if they are runs of a schedule."""
    plain = {job_keys(job.id)[0]: job for job in jobs if not ref_of(job)}
    found = await optional(session).get_records([*plain]) if plain else ()
    runs = [job for job in jobs if ref_of(job) and is_task_run(job)]
    if runs := runs + [plain[each.key] for each in found]:
        await session.put_records(
            [end_record(job, state=state, error=job.last_error) for job in runs]
        )


async def cancel_run(session: Session, job: Job) -> bool:
    """Delete a queue schedule's job in a transaction, and store that it was cancelled."""
    if deleted := await session.delete_job(job.queue, job.id):
        await save_endings(session, (job,), "cancelled")
    return deleted


async def redrive_run(session: Session, job: Job) -> int | None:
    """Redrive a queue schedule's job in a transaction. The new job continues its run."""
    job_id = await session.redrive(job.queue, job.id, wake=(Topic("queue", job.queue),))
    if job_id is not None:
        await session.put_records(replacement_records(job, job_id))
    return job_id


async def save_runs(session: Session, runs: Mapping[str, dict[str, Any]]) -> None:
    """Store the new last run of each schedule: its `at` and `job`, or only a `skipped_at`."""
    if not runs:
        return
    stored = {
        each.key: each
        for each in await session.get_records([LAST_RUN_PREFIX + key for key in runs])
    }
    writes, replaced, unlisted = [], [], []
    for key, run in runs.items():
        old, ttl = stored.get(LAST_RUN_PREFIX + key), _TTL
        before = json.loads(old.value) if old else {}
        if "job" in run:
            writes.append(RecordWrite(job_keys(run["job"])[0], "null", _VERSION, _JOB_TTL))
            replaced += [before["job"]] if "job" in before else []
            if "skipped_at" in before and "skipped_at" not in run:
                unlisted.append((SKIPPED_PREFIX + key, _VERSION))
            before = {}
        elif old and "job" in before:
            ttl = max((old.expires_at or 0) - old.read_at, 1)
        if "skipped_at" in run:
            writes.append(RecordWrite(SKIPPED_PREFIX + key, "null", _VERSION, _END_TTL))
        writes.append(RecordWrite(LAST_RUN_PREFIX + key, json.dumps(before | run), new_id(), ttl))
    await session.put_records(writes)
    if unlisted:
        await session.discard_records(unlisted)
    while replaced:
        plain = [job_keys(job)[1] for job in replaced if isinstance(job, int)]
        ends = await session.get_records(plain) if plain else []
        await session.discard_records([(key, _VERSION) for j in replaced for key in job_keys(j)])
        replaced = [job for each in ends if (job := json.loads(each.value).get("job"))]
