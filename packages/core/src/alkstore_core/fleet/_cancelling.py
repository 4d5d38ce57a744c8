"""Cancel any kind of job, and report whether it can still run."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING

from alkstore_core._job_records.schedule_runs import save_endings
from alkstore_core._state import status
from alkstore_core._state.celery_messages import (
    actual_job,
    cancel_message,
)
from alkstore_core._state.flows.unstopped import find_unstopped
from alkstore_core._state.frameworks import call_in
from alkstore_core._store.records import ref_of
from alkstore_core.errors import NotSupported
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.queues import JobSource


async def cancel_job(
    records: Records, source: JobSource, job_id: int, *, stop: bool = True
) -> status.Cancelled | None:
    """Cancel a job. Return `None` if it has finished, is dead or does not exist.

    Unless `stop` is true, leave a running job alone and return `None`.
    """
    if (job := await actual_job(records.store, source, job_id)) is None:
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
