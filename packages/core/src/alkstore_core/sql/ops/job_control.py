"""Find jobs by ref, and reschedule or withdraw them."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sqlalchemy import delete, or_, select, union_all, update

from alkstore_core.sql.dialect import NOW, Elements, later, unindexed
from alkstore_core.sql.expressions import (
    argument,
    as_json,
    job_columns,
    of_queue,
    under_claims,
    unlapsed,
)
from alkstore_core.sql.ops.queues import given_back
from alkstore_core.sql.refs import has_any_ref
from alkstore_core.sql.rows import job_from_row
from alkstore_core.sql.tables import DELAYED, PROCESSING, READY, dead_jobs, jobs

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.spi import Claim
    from alkstore_core.sql.op import Op
    from alkstore_core.values import Job

_refs = Elements("refs")
_the_job = (jobs.c.id == argument("id"), of_queue)

FIND_JOBS = union_all(
    select(*job_columns).where(has_any_ref(jobs, _refs)),
    select(*(dead_jobs.c[column.name] for column in jobs.c), dead_jobs.c.died_at).where(
        has_any_ref(dead_jobs, _refs)
    ),
)
SNOOZE = (
    update(jobs)
    .where(under_claims(), unlapsed)
    .values({**given_back, "state": DELAYED, "run_at": later(argument("delay"))})
)
PROMOTE = (
    update(jobs)
    .where(*_the_job, unindexed(jobs.c.state) == DELAYED, jobs.c.run_at > NOW)
    .values(state=READY, run_at=NOW)
)
DELETE_UNCLAIMED = delete(jobs).where(*_the_job, or_(jobs.c.state != PROCESSING, ~unlapsed))


def find_jobs(refs: Sequence[str]) -> Op[list[Job]]:
    """Read the live and dead jobs with these refs."""
    return [job_from_row(row) for row in (yield FIND_JOBS, {"refs": as_json(refs)}).rows]


def snooze(queue: str, claims: Sequence[Claim], delay: int) -> Op[int]:
    """Release live claims and delay their jobs."""
    return (yield SNOOZE, {"queue": queue, "claims": as_json(claims), "delay": delay}).count


def promote(queue: str, job_id: int) -> Op[bool]:
    """Make a delayed job due now."""
    return (yield PROMOTE, {"queue": queue, "id": job_id}).count == 1


def delete_unclaimed(queue: str, job_id: int) -> Op[bool]:
    """Delete a job that no worker is running."""
    return (yield DELETE_UNCLAIMED, {"queue": queue, "id": job_id}).count == 1
