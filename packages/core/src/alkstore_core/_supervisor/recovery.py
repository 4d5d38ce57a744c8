"""Return the jobs of a dead process to their queues."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
from typing import TYPE_CHECKING, Final

from alkstore_core._records import Records, record, ref_of
from alkstore_core.errors import DatabaseError, NotSupported
from alkstore_core.jobs import JobHandle
from alkstore_core.values import JobState
from alkstore_core.worker._logs import event, source
from alkstore_core.worker._reporting.crashes import report_crash
from alkstore_core.worker._reporting.failures import failure
from alkstore_core.worker._tasks import keys
from alkstore_core.worker._tasks.executor import KEPT_ERRORS
from alkstore_core.worker._timers import Backoff

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from alkstore_core._supervisor.process import Report
    from alkstore_core.spi import RecordWrite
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
    failed: list[tuple[Job, str]] = []
    while True:
        try:
            async for job in _claimed(records, report):
                timeout = timeouts.get((job.queue, job.id))
                text = cause if timeout is None else f"timed out after {timeout:g} s"
                if await JobHandle(records.runtime, job).retry(text, None if timeout else 0):
                    _log_failure(job, text)
                    failed.append((job, text))
            with contextlib.suppress(NotSupported):
                if failed:
                    await (await records.writer()).put_records([_history(*f) for f in failed])
            await report_crash(store, report.pid, [job for job, _ in failed])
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


def _history(job: Job, error: str) -> RecordWrite:
    """Describe a failed attempt for the job's status and its page."""
    value = {"attempt": job.attempts, "at": time.time(), "error": error, "traceback": ""}
    if ref := ref_of(job):
        key = keys.job(ref, f"error/{job.attempts % KEPT_ERRORS}")
        return record(key, value, keys.STATUS_TTL, ref)
    return failure(job, ChildProcessError(error))


def _log_failure(job: Job, error: str) -> None:
    ((kind, name),) = source(job.queue).items()
    outcome = "retried" if job.attempts < job.max_attempts else "dead"
    _log.warning(
        "%s %r: job %d failed (attempt %d of %d, %s): %s",
        *(kind, name, job.id, job.attempts, job.max_attempts, outcome, error),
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
