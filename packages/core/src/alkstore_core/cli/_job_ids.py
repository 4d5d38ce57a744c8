"""Parse job ID arguments: a job's number, or the `TaskRef.id` that applications store and log."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from alkstore_core._display.states import state_label
from alkstore_core.cli._errors import Refused
from alkstore_core.cli._params import I64, JOB_IDS
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._access import stored_ref
from alkstore_core.fleet._reading import is_selected
from alkstore_core.headers import is_ref

if TYPE_CHECKING:
    from alkstore_core import Store
    from alkstore_core._state.selection import Selection
    from alkstore_core.fleet import JobDetails


def job_id(text: str) -> int | str:
    """Parse a job ID argument, and save it in the click context.

    An ID can have a shard name as its prefix, which then selects the command's database.
    """
    if (ctx := click.get_current_context(silent=True)) is not None:
        ctx.meta.setdefault(JOB_IDS, []).append(text)
    return text if is_ref(stored_ref(text)) else I64.convert(text, None, None)


async def job_number(store: Store, jobs: Selection, given: int | str) -> int:
    """Return the job number for an ID argument, which is a number already or a `TaskRef.id`.

    A `TaskRef.id` must be looked up, because a job gets a new number each time it is redriven.
    """
    number, kept = await job_key(store, jobs, given)
    if kept:  # In a copy of a store, another job may have its number.
        raise Refused(f"job {given} has ended: {state_label('failed')}")
    return number


async def job_key(store: Store, jobs: Selection, given: int | str) -> tuple[int, str | None]:
    """Like `job_number`, but accept a kept failure. Also return the `kept` of `dead_job`."""
    if isinstance(given, int):
        return given, None
    details = await task_job(store, jobs, given)
    if details.task and details.queue not in jobs.queues:
        raise Refused(f"to change job {given}, pass its queue {details.queue!r}, not its task")
    if details.kept and details.kept.state == "failed":
        return details.kept.id, details.ref
    if details.job is None:
        raise Refused(f"job {given} has ended: {state_label(details.status.state)}")
    return details.job.id, ""


async def task_job(store: Store, jobs: Selection, ref: str) -> JobDetails:
    """Return the live, dead or finished job with a `TaskRef.id`, if it is among `jobs`."""
    details = await Fleet(store).task_job(ref)
    if details is None:
        raise Refused(f"{jobs.name!r} has no job {ref}; it may have finished")
    if not (is_selected(details, jobs) or f".{details.task}".endswith(f".{jobs.name}")):
        raise Refused(f"job {ref} belongs to {details.queue!r}, not {jobs.name!r}")
    return details
