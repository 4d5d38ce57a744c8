"""Return the jobs of a dead process to their queues."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from typing import TYPE_CHECKING, Final

from alkstore_core._policy.backoff import backoff_delay
from alkstore_core._records import Records
from alkstore_core._state.statistics.failures import failure_record
from alkstore_core.errors import DatabaseError, NotSupported
from alkstore_core.jobs import JobHandle
from alkstore_core.support.decision import Failure
from alkstore_core.support.logs import event, source
from alkstore_core.support.shards import active_shard
from alkstore_core.support.timers import Backoff
from alkstore_core.values import JobState
from alkstore_core.worker._loop.reporting.crashes import report_crash

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from alkstore_core._supervisor.process import Report
    from alkstore_core.store import Store
    from alkstore_core.values import Job

PAGE: Final = 50

_log = logging.getLogger("alkstore_core.worker.supervisor")


def reported_queue(shard: str | None, queue: str) -> str:
    """Return the name that a `Report` uses for a queue: `shard/queue`, or just `queue`.

    The shard is included because jobs in different shards can have the same queue and id.
    """
    return queue if shard is None else f"{shard}/{queue}"


async def recover(store: Store, report: Report, cause: str, *, was_stopped: bool = False) -> None:
    """Fail the current attempt of each job that a dead process had claimed.

    The jobs are looked up in the database, because the process may have died before it could report
    a claim. Database errors are retried indefinitely.

    A job that had timed out is retried after its backoff, and the others at once. `was_stopped`
    means that the supervisor stopped the process, which did not crash. In that case the attempt
    counts only for jobs that timed out.
    """
    records, backoff = Records(store), Backoff()
    timeouts = {(queue, job_id): (timeout, cap) for queue, job_id, timeout, cap in report.stuck}
    refunded = {(queue, job_id) for queue, job_id in report.refunded}
    failed: list[tuple[Job, str]] = []
    while True:
        try:
            async for job in _claimed(records, report):
                handle = JobHandle(records.runtime, job)
                key = (reported_queue(active_shard.get(), job.queue), job.id)
                timeout, cap = timeouts.get(key, (None, 0))
                delay = backoff_delay(job.backoff_base_s, job.attempts, cap=cap)
                text = cause if timeout is None else f"timed out after {timeout:g} s"
                if key in refunded or not job.attempts:
                    await handle.retry(job.last_error, 0)
                elif was_stopped and timeout is None:
                    await handle.release()
                elif await handle.retry(text, delay):
                    _log_failure(job, text)
                    failed.append((job, text))
            with contextlib.suppress(NotSupported):
                if failed:
                    writes = [failure_record(j, Failure(text, "", False)) for j, text in failed]
                    await (await records.writer()).put_records(writes)
            await report_crash(store, report.pid, [job for job, _ in failed])
        except DatabaseError as error:
            extra = event("recovery.failed")
            _log.warning("cannot return a dead process's jobs, retrying: %s", error, extra=extra)
            await asyncio.sleep(backoff.take())
        else:
            return


async def _claimed(records: Records, report: Report) -> AsyncIterator[Job]:
    for queue in await records.reader().names("queue") if report.worker_ids else ():
        after = 0
        while True:
            page = await records.reader().list_jobs(queue, JobState.PROCESSING, PAGE, after)
            for job in page:
                if job.worker_id in report.worker_ids:
                    yield job
            if len(page) < PAGE:
                break
            after = page[-1].id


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
