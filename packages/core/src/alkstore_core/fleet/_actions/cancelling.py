"""Cancel any kind of job, and report whether it can still run."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING

from attrs import Factory, define

from alkstore_core._state import keys, status
from alkstore_core._state.celery_messages import actual_job, cancel_message, revoke_message
from alkstore_core._state.flows.cancelling import cancel_descendants
from alkstore_core._state.flows.unstopped import find_unstopped
from alkstore_core._state.frameworks import call_in, framework_of
from alkstore_core._store.job_records.cancellation import Cancellation
from alkstore_core._store.job_records.layout import fan_outs
from alkstore_core._store.job_records.outcomes import record_cancelled
from alkstore_core._store.job_records.schedule_runs import save_endings
from alkstore_core._store.job_records.watches import announce_deleted
from alkstore_core._store.records import ref_of
from alkstore_core.errors import NotSupported
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._store.queues import JobSource
    from alkstore_core._store.records import Records
    from alkstore_core.spi import Session
    from alkstore_core.values import Job


async def cancel_job(
    records: Records, source: JobSource, job_id: int, *, stop: bool = True
) -> status.Cancelled | None:
    """Cancel a job. Return `None` if it has finished, is dead or does not exist.

    Unless `stop` is true, leave a running job alone and return `None`.
    """
    if (job := await actual_job(records.store, source, job_id, brief=True)) is None:
        return None
    if call_in(job.payload):
        return await cancel_message(records, job, stop=stop)
    is_claimed = job.state is JobState.PROCESSING
    with contextlib.suppress(NotSupported):
        if ref := ref_of(job):
            result = await status.cancel(records, job, stop=stop)
            has_work = result == "removed" and (await find_unstopped(records, (ref,))).found
            return "requested" if has_work else result
        # The delete decides, because a worker may have claimed the job since it was read.
        async with records.transaction() as session:
            if await session.delete_unclaimed(job.queue, job.id):
                await save_endings(session, (job,), "cancelled")
                return "requested" if is_claimed else "removed"
        is_claimed = True
    if (is_claimed and not stop) or not await source.cancel(job_id):
        return None
    return "requested" if is_claimed else "removed"


@define
class BatchResult:
    """What batches have done."""

    ids: set[int] = Factory(set)
    """The jobs that need no further action. The caller cancels the others one at a time."""
    done: int = 0
    """How many of them were cancelled. The rest had finished."""
    running: int = 0
    """How many of those may still run, or have children that may."""


async def cancel_waiting(
    records: Records, jobs: Sequence[Job], result: BatchResult, *, stop: bool
) -> None:
    """Cancel the waiting jobs among `jobs` together. `stop` means what it does in `cancel_job`.

    A batch leaves out the jobs that have been claimed, or that another transaction has locked.
    Waiting for one of those while it holds the locks of the others could deadlock.

    Each commit is added to `result` at once, so that it is counted even if a later one fails.
    """
    waiting = [job for job in jobs if job.state is JobState.PENDING]
    messages = {job.id: job for job in waiting if call_in(job.payload)}
    if messages:
        await _revoke(records, [*messages.values()], result, stop=stop)
    if others := [job for job in waiting if job.id not in messages]:
        with contextlib.suppress(NotSupported):  # An engine without tasks has no such deletion.
            await _delete(records, others, result)


async def _reserve(session: Session, jobs: Sequence[Job]) -> list[Job]:
    busy = await session.reserve_jobs([job.id for job in jobs])
    return [job for job in jobs if job.id not in busy]


async def _revoke(
    records: Records, messages: Sequence[Job], result: BatchResult, *, stop: bool
) -> None:
    outcomes = []
    async with records.store.transaction() as tx:
        async with tx._use_session() as session:  # noqa: SLF001 - internal to core.
            free = await _reserve(session, messages)
        for job in free:
            framework = framework_of(job.payload)
            if framework and (outcome := await revoke_message(tx, framework, job, stop=stop)):
                result.ids.add(job.id)
                outcomes.append(outcome)
    result.done += len(outcomes)
    result.running += outcomes.count("requested")


async def _delete(records: Records, jobs: Sequence[Job], result: BatchResult) -> None:
    cancellation = await Cancellation.prepare(records.runtime, [job for job in jobs if ref_of(job)])
    async with records.transaction() as session:
        deleted = await cancellation.delete(session, await _reserve(session, jobs))
        plain = [job for job in deleted if not ref_of(job)]
        await save_endings(session, plain, "cancelled")
        done = len(plain)
        if tasks := [job for job in deleted if ref_of(job)]:
            await announce_deleted(session, tasks)
            done += await record_cancelled(session, tasks, keys.STATUS_TTL)
    result.ids.update(job.id for job in deleted)
    result.done += done
    refs = [ref_of(job) for job in tasks]
    found = await records.reader().scan_prefixes([*map(fan_outs, refs)], 1) if refs else []
    for ref, has_children in zip(refs, found, strict=True):
        if has_children and await cancel_descendants(records, (ref,)):
            result.running += 1
