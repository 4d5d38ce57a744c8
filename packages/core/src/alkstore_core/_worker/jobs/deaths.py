"""Report each death of a job once: log it, and enqueue its alert (the `on_dead` task).

A marker record says that a death is reported. A worker that dead-letters a job writes the marker
and the alert in the same commit. A dead job has no marker if it expired, if the claim of its last
attempt expired, or if a supervisor dead-lettered it. Whichever worker adds the missing marker first
reports that death. The dead job itself is then marked as reported, so that no later check reads it.

If the job has a cancellation request, that worker cancels the job instead of reporting its death. A
cancellation therefore takes effect on the last attempt too, and a job gets either its clean-ups or
its alert, never both.
"""

from __future__ import annotations

import asyncio
import logging
from functools import partial
from typing import TYPE_CHECKING, Final, TypeVar

from attrs import evolve

from alkstore_core._attempts.deliberate import is_deliberate
from alkstore_core._state.deaths import PLAIN_TTL, Horizons, cancelled_before_death, marker
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.history import CRASHED
from alkstore_core._store.job_records.late_cancels import complete_cancel
from alkstore_core._store.job_records.schedule_runs import death_record, end_record, save_endings
from alkstore_core._store.jobs import EXHAUSTED
from alkstore_core._store.queues import CHUNK
from alkstore_core._store.records import PAGE, ref_of
from alkstore_core.spi import Topic
from alkstore_core.support.logs import LOOP_LOGGER, job_event
from alkstore_core.support.shards import active_shard, labelled, public_id
from alkstore_core.support.sizes import LARGE_PAYLOAD_BYTES
from alkstore_core.support.spawning import as_future

if TYPE_CHECKING:
    from collections.abc import Awaitable, Mapping

    from alkstore_core._store.records import Records
    from alkstore_core._worker.state import Executor, Route, Run
    from alkstore_core.spi import RecordWrite, Settlement
    from alkstore_core.values import Job

T = TypeVar("T")

FINISH_S: Final = 2.0
"""The most seconds that a shutdown waits for a job's death to be recorded and logged."""

_log = logging.getLogger(LOOP_LOGGER)


def _marker(job: Job) -> RecordWrite:
    return marker(ref_of(job), job.id, job.created_at)


def with_report(run: Run, settlement: Settlement) -> Settlement:
    """Add the "death reported" record and any `on_dead` job to a dead job's final write."""
    # With a large job's arguments, the alert might not fit in memory either.
    job = evolve(run.job, payload=b"") if run.size > LARGE_PAYLOAD_BYTES else run.job
    alerts = run.route.executor.alerts(job, settlement.error or "")
    records = (*settlement.records, _marker(run.job))
    if run.is_scheduled:
        records = (end_record(run.job, state="failed", error=settlement.error), *records)
        if not is_deliberate(run.error):
            records = (death_record(run.job, settlement.error), *records)
    return settlement._replace(records=records, jobs=(*settlement.jobs, *alerts))


async def was_committed(records: Records, run: Run, settlement: Settlement) -> bool:
    """Return whether the job was dead-lettered by this settlement, rather than by another cause."""
    if settlement.records:
        ours = settlement.records[-1]
        stored = await records.get(ours.key)
        return stored is not None and stored.version == ours.version
    job = await records.preview(settlement.queue, run.job.id)
    return job is not None and job.died_at is not None and job.last_error == settlement.error


def log_death(executor: Executor, job: Job, text: str, run: Run | None = None) -> None:
    """Log a dead-lettered job at ERROR level, so that error trackers report it."""
    ref, name = ref_of(job), executor.task_of(job)
    ref = ref and public_id(active_shard.get(), ref)
    task = {"task": name, "task_id": ref} if name else {}
    label = labelled(f"task {name!r}") if name else executor.label
    log = _log.error if run is None else partial(run.calls.log, _log.error)
    try:
        log(
            "%s: job %s is dead after %d of %d attempts: %s",
            *(label, f"{job.id} ({ref})" if ref else job.id, job.attempts, job.max_attempts),
            text,
            exc_info=None if run is None else run.error,
            extra=job_event("job.dead", job, error=text, **task),
        )
    except Exception as fault:  # noqa: BLE001 - a logging error is not a failed commit.
        text = "a log handler failed to report the death of job %d: %r"
        _log.warning(text, job.id, fault, extra=job_event("job.dead_unreported", job))


async def report_deaths(
    records: Records, routes: Mapping[str, Route], horizons: Horizons | None = None
) -> int:
    """Log each unreported dead job and enqueue its `on_dead` task. Return the number of jobs.

    A job that was asked to stop is cancelled instead, which enqueues its clean-ups. It counts too,
    so that a caller that is about to exit looks for jobs once more.

    In queues with an `on_dead` task, first dead-letter the expired jobs, so that they are reported
    promptly.
    """
    now, count, horizons = await records.store.now(), 0, horizons or Horizons()
    queues = sorted(routes)
    alerting = [queue for queue in queues if routes[queue].executor.has_alerts]
    await horizons.renew(records, queues, [q for q in queues if routes[q].listed], now)
    for queue in sorted(await records.reader().queues_to_sweep(alerting)) if alerting else ():
        await expire_jobs(records, queue)
    since = min(map(horizons.of, queues), default=now)
    pacer = records.runtime.pacer()
    while page := await records.reader().list_unreported(queues, since, PAGE):
        unmarked = {
            _marker(job).key: job
            for job in sorted(page, key=lambda job: job.id)
            if (job.died_at or 0) >= horizons.of(job.queue)
            and (ref_of(job) or (job.died_at or 0) > now - PLAIN_TTL)
        }
        async for known in records.get_many(list(unmarked)):
            del unmarked[known.key]
        cancelled = await cancelled_before_death(records, unmarked.values())
        async for job in pacer.each(unmarked.values()):
            executor = routes[job.queue].executor
            if ref_of(job) in cancelled:
                await _uninterrupted(_cancel(records, executor, job))
                count += 1
            else:
                count += await _uninterrupted(_report(records, executor, job))
        async with pacer:
            marked = await (await records.writer()).mark_reported([job.id for job in page])
        if not marked:
            await horizons.advance(records, now)
        if not marked or len(page) < PAGE:
            break
    return count


async def expire_jobs(records: Records, queue: str) -> None:
    """Dead-letter a queue's expired jobs, except those that are already running."""
    while await (await records.writer()).sweep_unclaimed(queue, CHUNK) == CHUNK:
        pass


async def _uninterrupted(report: Awaitable[T]) -> T:
    """Await the reporting of a death. If the caller is cancelled, give it `FINISH_S` to finish.

    Otherwise a shutdown could record the death as reported without logging it.
    """
    task = as_future(report)
    try:
        return await asyncio.shield(task)
    except asyncio.CancelledError:
        await asyncio.wait((task,), timeout=FINISH_S)
        raise
    finally:
        task.cancel()


async def _report(records: Records, executor: Executor, job: Job) -> bool:
    if executor.has_alerts:
        # `list_unreported` omits payloads, but the `on_dead` task needs the dead job's arguments.
        job = await records.preview(job.queue, job.id) or job
    text = job.last_error or ""
    alerts = executor.alerts(job, text)
    async with records.transaction() as session:
        if not await session.add_records((_marker(job),)):
            return False
        for queue, payload, spec, _ in alerts:
            await session.insert_jobs(queue, (payload,), spec, wake=(Topic("queue", queue),))
        await layout.announce(session, layout.subjects_of(job))
        await save_endings(session, (job,), "failed", is_fault=_is_fault(text))
        if executor.wake is not None:
            await session.signal((executor.wake,))
    log_death(executor, job, text)
    return True


async def _cancel(records: Records, executor: Executor, job: Job) -> None:
    if not await complete_cancel(records.runtime, job, executor.status_ttl, executor.keep):
        return
    _log.warning(
        "%s: job %d (%s) ends as cancelled instead of dead, so check whether it has had its effect",
        *(executor.label, job.id, public_id(active_shard.get(), ref_of(job))),
        extra=job_event("job.cancelled_instead_of_dead", job, error=job.last_error),
    )


def _is_fault(error: str) -> bool:
    """Return whether an error text comes from an engine or supervisor, not from the application."""
    return error in {EXHAUSTED, "expired"} or error.startswith((CRASHED, "timed out after "))
