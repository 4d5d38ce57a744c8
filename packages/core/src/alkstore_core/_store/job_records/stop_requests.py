"""The records that ask workers to stop a running job."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING

from alkstore_core._store.job_records.ids import inbox_of, ref_of
from alkstore_core.spi.without_records import optional
from alkstore_core.support.logs import job_event
from alkstore_core.support.stored_names import CANCEL_PREFIX
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.spi import Session
    from alkstore_core.values import Job

_log = logging.getLogger("alkstore_core.queues")


def request_keys(job: Job) -> list[str]:
    """Return the keys of the requests that apply to a job: its own, and that of its chain."""
    return sorted({CANCEL_PREFIX + ref_of(job), CANCEL_PREFIX + inbox_of(job)})


async def has_requests(runtime: Runtime, job: Job) -> bool:
    """Return whether a job or its chain has a request to stop that this role can delete."""
    if not (
        ref_of(job)
        and await runtime.role_may("SELECT", "records")
        and await optional(runtime.session()).get_records(request_keys(job))
    ):
        return False
    if await runtime.role_may("DELETE", "records"):
        return True
    _log.warning(
        "job %d has an earlier request to stop, which can cancel its redrive; grant this role "
        "DELETE on __alkstore_records, so that a redrive removes such requests",
        job.id,
        extra=job_event("redrive.stop_request_kept", job),
    )
    return False


async def being_stopped(session: Session, jobs: Iterable[Job]) -> set[str]:
    """Return the refs of those jobs that are not dead, and have been asked to stop.

    Such a job can be pending, if its attempt or its predecessor has ended since the request.
    """
    wanted = {ref_of(job): request_keys(job) for job in jobs if job.state is not JobState.DEAD}
    keys = sorted({key for each in wanted.values() for key in each})
    found = {each.key for each in await session.get_records(keys)} if keys else set()
    return {ref for ref, own in wanted.items() if not found.isdisjoint(own)}
