"""Delete or redrive a job, and tell workers that its group or workflow may be able to continue."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from alkstore_core._store.job_records.clean_ups import (
    claim_leases,
    clean_up_key,
    unstopped_child_record,
)
from alkstore_core._store.job_records.conversations import end_conversations
from alkstore_core._store.job_records.ids import new_id, parent_of, ref_of
from alkstore_core._store.job_records.layout import (
    COPIED,
    JOB,
    announce,
    fan_outs,
    group_of,
    line,
    place,
    subjects_of,
)
from alkstore_core._store.job_records.logs import log_prefix, renew_logs
from alkstore_core._store.job_records.schedule_runs import save_endings
from alkstore_core._store.job_records.stop_requests import request_keys
from alkstore_core.spi import RecordWrite, Topic
from alkstore_core.spi.without_records import optional
from alkstore_core.support.stored_names import (
    ACTIVE_PREFIX,
)
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from alkstore_core._store.job_records.cancellation import Cancellation
    from alkstore_core.spi import Session
    from alkstore_core.values import Job


async def announce_deleted(session: Session, jobs: Sequence[Job]) -> None:
    """Enqueue the clean-ups of cancelled jobs, and have workers check what depends on the jobs.

    Workers then resume their parents and groups, and cancel their children.
    """
    await save_endings(session, jobs, "cancelled")
    refs = [ref_of(job) for job in jobs]
    prefixes = [*map(fan_outs, refs), *map(log_prefix, refs)]
    found = dict(zip(prefixes, await session.scan_prefixes(prefixes, 1), strict=True))
    await renew_logs(session, [ref for ref in refs if found[log_prefix(ref)]])
    parents = [job for job in jobs if found[fan_outs(ref_of(job))]]
    subjects = [JOB + ref_of(job) for job in parents] + await end_conversations(session, jobs)
    subjects += [subject for job in jobs for subject in subjects_of(job)]
    await announce(session, subjects, unstopped_child_records(parents))


def unstopped_child_records(jobs: Iterable[Job]) -> list[RecordWrite]:
    """Build the records that make the clean-ups of their parents wait for cancelled jobs."""
    return [
        unstopped_child_record(parent, ref_of(job)) for job in jobs if (parent := parent_of(job))
    ]


async def delete(session: Session, seen: Job, cancellation: Cancellation, now: int) -> bool:
    """Delete a task's live job in a transaction, and let the jobs that depend on it continue.

    A worker may go on with the job for the rest of its claim, so leases take that claim's place.
    The job is read again for them, and once more if a worker claims it before the deletion.
    """
    tried = None
    while (job := await session.preview_job(seen.queue, seen.id)) and job != tried:
        tried, is_claimed = job, job.state is JobState.PROCESSING
        if await cancellation.delete(session, (job,), running=is_claimed):
            await announce_deleted(optional(session), (job,))
            claim_s = (job.claim_expires_at or now) - now if is_claimed else 0
            if claim_s > 0 and await _is_awaited(optional(session), job):
                await optional(session).put_records(claim_leases(job, claim_s))
            return True
    return False


async def _is_awaited(session: Session, job: Job) -> bool:
    """Return whether a clean-up, of the job or of an ancestor, may have to wait for it."""
    return bool(parent_of(job) or await session.scan_previews(clean_up_key(ref_of(job)), "", 1, 1))


async def redrive(session: Session, job: Job) -> int | None:
    """Redrive a dead job in a transaction, and add it to the end of its group. Return its id."""
    job_id = await session.redrive(job.queue, job.id, wake=(Topic("queue", job.queue),))
    if job_id is not None:
        # These were meant for the earlier run. Read first, because a role may lack `DELETE`.
        for request in await optional(session).get_records(request_keys(job)):
            await optional(session).delete_record(request.key, None)
    if job_id is not None and (group := group_of(job.headers)) and (ref := ref_of(job)):
        await announce(optional(session), (group,), (place(group, ref, job_id),))
        await _leave_copied_place(optional(session), group, job)
    return job_id


async def _leave_copied_place(session: Session, group: str, job: Job) -> None:
    """Remove a dead job's old place in its group, if that has no job id.

    After a copy a place matches by ref alone, so the redriven job would take it back.
    """
    ref, after = ref_of(job), ""
    while found := await session.get_records((ACTIVE_PREFIX + group,)):
        released = json.loads(found[0].value)
        job_id, _ = released.pop(ref, (None, None))
        write = RecordWrite(found[0].key, json.dumps(released), new_id())
        if job_id != 0 or await session.swap_record(write, found[0].version):
            break
    # A job that has had an attempt has already left the line.
    while not job.attempts and (
        page := await session.scan_records(line(group) + COPIED, after, 500)
    ):
        after = page[-1].key
        for each in page:
            if each.owner == ref:
                await session.delete_record(each.key, each.version)
