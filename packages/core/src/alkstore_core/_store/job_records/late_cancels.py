"""Complete the cancel of a job that was asked to stop, and then died or expired.

Such a job counts as cancelled, unless its death had been reported first. A worker completes the
cancel when it finds the death. So must anything that would redrive or delete the job before that.
"""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Final

from alkstore_core._store.job_records.cancellation import Cancellation
from alkstore_core._store.job_records.ids import new_id, ref_of
from alkstore_core._store.job_records.outcomes import STATUS_TTL, record_cancelled
from alkstore_core._store.job_records.stop_requests import request_keys
from alkstore_core._store.job_records.watches import announce_deleted
from alkstore_core._store.runtime.transaction import atomically
from alkstore_core.spi import RecordWrite
from alkstore_core.spi.without_records import optional
from alkstore_core.support.logs import job_event
from alkstore_core.support.shards import active_shard, public_id
from alkstore_core.support.stored_names import CANCEL_PREFIX, DEATH_PREFIX

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core._store.job_records.cancellation import Retention
    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.spi import Session
    from alkstore_core.values import Job

_PAGE: Final = 500

_log = logging.getLogger("alkstore_core.queues")


def death_marker(ref: str, job_id: int) -> RecordWrite:
    """Build the record that marks the death of a task's job as reported."""
    return RecordWrite(f"{DEATH_PREFIX}{ref}/{job_id}", "null", new_id(), STATUS_TTL, ref)


async def find_late_cancels(session: Session, ended: Iterable[Job]) -> list[Job]:
    """Return those of the dead or expired jobs that count as cancelled."""
    jobs = [job for job in ended if ref_of(job)]
    requests = await _stored(session, {key for job in jobs for key in request_keys(job)})
    asked = {
        death_marker(ref_of(job), job.id).key: job
        for job in jobs
        if not requests.isdisjoint(request_keys(job))
    }
    reported = await _stored(session, asked)
    return [job for key, job in asked.items() if key not in reported]


async def complete_cancel(
    runtime: Runtime, job: Job, ttl: int = STATUS_TTL, keep: Retention | None = None
) -> bool:
    """Cancel a job from `find_late_cancels`. Return false if another process was first."""
    cancellation = await Cancellation.prepare(runtime, (job,), keep)

    async def cancel(session: Session) -> bool:
        if job.died_at is None:
            is_deleted = bool(await cancellation.delete(session, (job,)))
        else:
            # The marker keeps a worker that has not seen the request from reporting the death too.
            is_first = await session.add_records((death_marker(ref_of(job), job.id),))
            is_deleted = bool(is_first) and await cancellation.delete_dead(session, job)
        if is_deleted:
            await announce_deleted(session, (job,))
            await record_cancelled(session, (job,), ttl)
        return is_deleted

    return await atomically(runtime, cancel)


async def complete_cancels(runtime: Runtime, ended: Iterable[Job]) -> list[Job]:
    """Cancel those of the dead or expired jobs that count as cancelled, and return them."""
    jobs = [job for job in ended if ref_of(job)]
    if not (jobs and await runtime.role_may("SELECT", "records")):
        return []
    found = await find_late_cancels(optional(runtime.session()), jobs)
    cancelled = [
        job async for job in runtime.pacer().each(found) if await complete_cancel(runtime, job)
    ]
    for job in cancelled:
        _log.warning(
            "job %d (%s) of %r had been asked to stop, so it ends as cancelled instead of dead",
            *(job.id, public_id(active_shard.get(), ref_of(job)), job.queue),
            extra=job_event("job.cancelled_instead_of_dead", job, error=job.last_error),
        )
    return cancelled


async def cancel_before_purge(runtime: Runtime, queue: str, before: int | None) -> int:
    """Complete the cancels among the jobs that `purge_dead` is about to delete. Return how many."""
    if not await runtime.role_may("SELECT", "records"):
        return 0
    if not await optional(runtime.session()).scan_previews(CANCEL_PREFIX, "", 1, 1):
        return 0
    after = count = 0
    while page := await runtime.session().list_deaths(queue, 0, _PAGE, after):
        chosen = (job for job in page if before is None or (job.died_at or 0) < before)
        count += len(await complete_cancels(runtime, chosen))
        after = page[-1].id
    return count


async def _stored(session: Session, keys: Iterable[str]) -> set[str]:
    wanted = sorted(keys)
    return {
        each.key
        for start in range(0, len(wanted), _PAGE)
        for each in await session.get_records(wanted[start : start + _PAGE])
    }
