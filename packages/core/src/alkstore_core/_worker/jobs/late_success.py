"""Save the success of a job whose claim has expired, unless another worker has taken it over.

An outage or a jump of the clock ends a claim while its job runs on. The engine then refuses the
acknowledgement, and the job would run again, or be dead if that was its last attempt.
"""

from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING, Final

from alkstore_core._store.fencing import transaction_with_epoch
from alkstore_core._store.job_records.cancellation import delete_dead_job
from alkstore_core._store.jobs import EXHAUSTED
from alkstore_core._worker.jobs.commits import topics_of
from alkstore_core.spi._claims import save_writes
from alkstore_core.support.logs import LOOP_LOGGER, job_event
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core._worker.jobs.settlements import Batch
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import Session, Settlement
    from alkstore_core.values import Job

OWN_CLAIM_POLLS: Final = 100
OWN_CLAIM_POLL_S: Final = 0.01

_log = logging.getLogger(LOOP_LOGGER)


def is_same_job(first: Job, second: Job) -> bool:
    """Return whether two rows with one id are one job. After lost commits, ids can repeat."""
    is_alike = first.created_at == second.created_at and first.headers == second.headers
    return first.queue == second.queue and is_alike


async def save_late(records: Records, batch: Batch) -> list[Run]:
    """Save those successes of a committed batch that the engine has refused, and return them."""
    saved = []
    for run, ack in batch.items() if records.are_supported else ():
        if run.has_succeeded and ack.action == "ack" and await _save(records, run, ack):
            saved.append(run)
            run.tally, run.is_saved_late = "succeeded", True
            _log.warning(
                "%s: job %d has succeeded after its claim had expired; saved its success",
                *(run.route.executor.label, run.job.id),
                extra=job_event("job.saved_late", run.job),
            )
    return saved


async def _save(records: Records, run: Run, ack: Settlement) -> bool:
    if await records.reader().preview_job(ack.queue, run.job.id) is None:
        return False  # It was in time, or has been deleted.
    had_claim = run.later_claim is not None
    if await _try_to_save(records, run, ack):
        return True
    if had_claim or not await _gets_own_claim(records, run):
        return False
    return await _try_to_save(records, run, ack)


async def _gets_own_claim(records: Records, run: Run) -> bool:
    """Wait for `later_claim`, if this worker has just filled the job's free slot with it again."""
    job = await records.reader().preview_job(run.job.queue, run.job.id)
    is_own = job is not None and job.worker_id == run.job.worker_id
    if job and is_own and job.state is JobState.PROCESSING and job.attempts > run.job.attempts:
        for _ in range(OWN_CLAIM_POLLS):
            if run.later_claim is None:
                await asyncio.sleep(OWN_CLAIM_POLL_S)
    return run.later_claim is not None


async def _try_to_save(records: Records, run: Run, ack: Settlement) -> bool:
    async with transaction_with_epoch(records) as (session, epoch):
        if run.epoch not in {None, epoch}:
            return False  # The database may have lost commits on which the job has relied.
        wake = topics_of({run: ack})
        if (claim := run.later_claim) and await session.settle(
            (ack._replace(claim=claim),), wake=wake
        ):
            return True
        if not await _delete(session, run.job):
            return False
        await save_writes(session, ack)
        await session.signal(wake)
        return True


async def _delete(session: Session, claimed: Job) -> bool:
    """Delete a job if nothing has happened to it since its claim, except that claim's expiry."""
    job = await session.preview_job(claimed.queue, claimed.id)
    if job is None or job.attempts != claimed.attempts or not is_same_job(job, claimed):
        return False
    if job.state is not JobState.DEAD:
        return await session.delete_unclaimed(job.queue, job.id)
    return job.last_error == EXHAUSTED and await delete_dead_job(session, job.queue, job.id)
