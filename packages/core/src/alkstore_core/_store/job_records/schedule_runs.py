"""Store the last run of each schedule, and how it ended.

The commit in which a run's job succeeds deletes the job's `open` record. Any other outcome writes
its `end` record. A later run deletes the records of those that are no longer `worth_following`.
A job that succeeds after that deletes nothing, so runs may end in any order.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._store.job_records.ids import digest, new_id, ref_of
from alkstore_core._store.job_records.run_outcomes import (
    END_TTL,
    death_key,
    follow_runs,
    job_keys,
    worth_following,
)
from alkstore_core.spi import RecordWrite, Topic
from alkstore_core.spi.without_records import optional
from alkstore_core.support.stored_names import (
    LAST_RUN_PREFIX,
    QUEUE_SCHEDULE,
    RUN_HEADER,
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
_ERROR_CHARS: Final = 500
_VERSION: Final = "run"


def queue_schedule(name: str) -> str:
    """Return the `SCHEDULE` of a queue schedule. For the others, it is the key of their record."""
    return QUEUE_SCHEDULE + digest(name)


def is_task_run(job: Job) -> bool:
    """Return whether a schedule has enqueued a task's job."""
    headers = job.headers or ()
    return SCHEDULED_HEADER in headers or RUN_HEADER in headers


def open_record(job: Job) -> tuple[str, str]:
    """Return the key and version of the record to delete when a schedule's job succeeds."""
    return job_keys(ref_of(job) or job.id)[0], _VERSION


def end_record(job: Job, /, **fields: Any) -> RecordWrite:
    """Build a job's `end` record, from its `state` and `error` or from the `job` replacing it."""
    return RecordWrite(job_keys(ref_of(job) or job.id)[1], json.dumps(fields), _VERSION, END_TTL)


def death_record(job: Job, error: str | None) -> RecordWrite:
    """Build the record which says that a schedule's job has died, and not on purpose."""
    value = json.dumps((error or "")[:_ERROR_CHARS])
    return RecordWrite(death_key(ref_of(job) or job.id), value, _VERSION, END_TTL)


def replacement_records(job: Job, new: str | int) -> list[RecordWrite]:
    """Build the records that make the job with the ref or id `new` continue a job's run."""
    return [end_record(job, job=new), RecordWrite(job_keys(new)[0], "null", _VERSION, _JOB_TTL)]


async def is_open(session: Session, job: Job) -> bool:
    """Return whether a job may be a schedule's last run."""
    if ref_of(job):
        return is_task_run(job)
    return bool(await optional(session).get_records(job_keys(job.id)[:1]))


async def save_endings(
    session: Session, jobs: Sequence[Job], state: str, *, is_fault: bool = False
) -> None:
    """Store that jobs were `cancelled` or have `failed`, if they are runs of a schedule."""
    plain = {job_keys(job.id)[0]: job for job in jobs if not ref_of(job)}
    found = await optional(session).get_records([*plain]) if plain else ()
    runs = [job for job in jobs if ref_of(job) and is_task_run(job)]
    if runs := runs + [plain[each.key] for each in found]:
        writes = [end_record(job, state=state, error=job.last_error) for job in runs]
        writes += [death_record(job, job.last_error) for job in runs if is_fault]
        await session.put_records(writes)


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
        each.key.removeprefix(LAST_RUN_PREFIX): each
        for each in await session.get_records([LAST_RUN_PREFIX + key for key in runs])
    }
    values = {key: json.loads(stored[key].value) if key in stored else {} for key in runs}
    followed = await follow_runs(session, {key: values[key] for key in runs if "job" in runs[key]})
    writes, obsolete = [], []
    for key, run in runs.items():
        old, before, ttl = stored.get(key), values[key], _TTL
        if "job" in run:
            writes.append(RecordWrite(job_keys(run["job"])[0], json.dumps(key), _VERSION, _JOB_TTL))
            kept = worth_following(followed[key])
            obsolete += [name for each in followed[key] if each not in kept for name in each.keys]
            if "skipped_at" in before and "skipped_at" not in run:
                obsolete.append(SKIPPED_PREFIX + key)
            before = {"unfinished": before["unfinished"]} if "unfinished" in before else {}
            before |= {"earlier": [each.jobs[0] for each in kept]} if kept else {}
        elif old and "job" in before:
            ttl = max((old.expires_at or 0) - old.read_at, 1)
        if "skipped_at" in run:
            writes.append(RecordWrite(SKIPPED_PREFIX + key, "null", _VERSION, END_TTL))
        writes.append(RecordWrite(LAST_RUN_PREFIX + key, json.dumps(before | run), new_id(), ttl))
    await session.put_records(writes)
    if obsolete:
        await session.discard_records([(key, _VERSION) for key in obsolete])
