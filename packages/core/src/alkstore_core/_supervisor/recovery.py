"""Return the jobs of a dead process to their queues."""

from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING, Final

from alkstore_core._records import Records
from alkstore_core.errors import DatabaseError
from alkstore_core.jobs import JobHandle
from alkstore_core.values import JobState
from alkstore_core.worker._logs import event, source
from alkstore_core.worker._timers import Backoff

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from alkstore_core._supervisor.process import Report
    from alkstore_core.store import Store
    from alkstore_core.values import Job

PAGE: Final = 50

_log = logging.getLogger("alkstore_core.worker.supervisor")


async def recover(store: Store, report: Report, cause: str) -> None:
    """Fail the current attempt of each job that a dead process holds. Retry during an outage.

    The jobs are found in the database, because the process may have died before it could report
    a claim. A job that had timed out waits for its backoff, and the others are due at once.
    """
    records, backoff = Records(store), Backoff()
    timeouts = {(queue, job_id): timeout for queue, job_id, timeout in report.stuck}
    while True:
        try:
            async for job in _claimed(records, report):
                if (timeout := timeouts.get((job.queue, job.id))) is None:
                    await _retry(records, job, cause, 0)
                else:
                    await _retry(records, job, f"timed out after {timeout:g} s", None)
        except DatabaseError as error:
            extra = event("recovery.failed")
            _log.warning("cannot return a dead process's jobs, retrying: %s", error, extra=extra)
            await asyncio.sleep(backoff.take())
        else:
            return


async def _claimed(records: Records, report: Report) -> AsyncIterator[Job]:
    for queue, worker_id in report.worker_ids.items():
        after = 0
        while True:
            page = await records.reader().list_jobs(queue, JobState.PROCESSING, PAGE, after)
            for job in page:
                if job.worker_id == worker_id:
                    yield job
            if len(page) < PAGE:
                break
            after = page[-1].id


async def _retry(records: Records, job: Job, error: str, delay: int | None) -> None:
    if not await JobHandle(records.runtime, job).retry(error, delay):
        return
    outcome = "retried" if job.attempts < job.max_attempts else "dead"
    _log.warning(
        "queue %r: job %d failed (attempt %d of %d, %s): %s",
        *(job.queue, job.id, job.attempts, job.max_attempts, outcome, error),
        extra=event(
            "job.recovered",
            **source(job.queue),
            job_id=job.id,
            attempt=job.attempts,
            max_attempts=job.max_attempts,
            worker_id=job.worker_id,
            outcome=outcome,
            error=error,
        ),
    )
