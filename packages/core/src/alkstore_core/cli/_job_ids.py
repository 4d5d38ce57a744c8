"""Parse job ID arguments: a job's number, or the `TaskRef.id` that applications store and log."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

import click

from alkstore_core._display.states import state_label
from alkstore_core._state.chains import later_job
from alkstore_core._store.records import Records, ref_of
from alkstore_core.cli._errors import Refused
from alkstore_core.cli._open_store import selected
from alkstore_core.cli._params import I64, JOB_IDS
from alkstore_core.cli._target import ref_id
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._access import stored_ref
from alkstore_core.fleet._details.reading import is_selected
from alkstore_core.headers import is_ref
from alkstore_core.support.shards import bare_id, split_id

if TYPE_CHECKING:
    from alkstore_core import Store
    from alkstore_core._state.selection import Selection
    from alkstore_core.fleet import JobDetails

_CUT_REF: Final = re.compile(
    r"""(?ix)
    (?: (?!.{8}-.{4}-) (?:\w[\w.-]*-)? [0-9a-f]{4,31}  # With or without a shard's name.
      | [0-9a-f]{8}-[0-9a-f-]{,26}                     # A UUID.
    ) (?:…|\.{3})?
    """
)

queue_option = click.option(
    "--queue", metavar="NAME", help="Find JOB only in this task or named queue."
)


def job_id(text: str) -> int | str:
    """Parse a job ID argument, and save it in the click context.

    An ID can have a shard name as its prefix, which then selects the command's database.
    """
    text = _normalized(bare_id(text.strip()))
    if (ctx := click.get_current_context(silent=True)) is not None:
        ctx.meta.setdefault(JOB_IDS, []).append(text)
    if is_ref(stored_ref(text)):
        return text
    try:
        return I64.convert(text, None, None)
    except click.BadParameter:
        if text.isdigit() or not _CUT_REF.fullmatch(text):
            raise
    raise click.BadParameter(
        f"{text!r} looks like a ref that is cut short; pass all of its 32 hexadecimal digits"
    )


def _normalized(text: str) -> str:
    """Return a ref in lower case, except for its shard's name. Return other text as it is."""
    if not is_ref(stored_ref(text.lower())):
        return text
    length = len(split_id(text.lower())[0] or "")
    return text[:length] + text[length:].lower()


async def find_ref(store: Store, queue: str | None, given: int | str) -> str:
    """Return the ref (the permanent id) of the task job that the JOB argument names."""
    jobs = None if queue is None else await selected(store, queue, outbox=False)
    if isinstance(given, str):
        if jobs is not None:
            await task_job(store, jobs, given)
        return stored_ref(given)
    if jobs is not None:
        found = [await jobs.get_job(given)]
    else:
        found = [await store.queue(each).get_job(given) for each in await store.queues()]
    refs = [ref_of(job) for job in found if job is not None and ref_of(job)]
    if not refs:
        where = "no task" if queue is None else f"no task in {queue!r}"
        raise Refused(f"{where} has a job {given}; it may have finished")
    if len(refs) > 1:
        raise Refused(f"several tasks have a job {given}; choose one with --queue")
    return refs[0]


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
        state = state_label(details.status.state)
        raise Refused(f"job {given} has ended: {state}{await about_chain(store, given)}")
    return details.job.id, ""


async def task_job(store: Store, jobs: Selection, ref: str) -> JobDetails:
    """Return the live, dead or finished job with a `TaskRef.id`, if it is among `jobs`."""
    details = await Fleet(store).task_job(ref)
    if details is None:
        why = await about_chain(store, ref) or "; it may have finished"
        raise Refused(f"{jobs.name!r} has no job {ref}{why}")
    if not (is_selected(details, jobs) or f".{details.task}".endswith(f".{jobs.name}")):
        raise Refused(f"job {ref} belongs to {details.queue!r}, not {jobs.name!r}")
    return details


async def about_chain(store: Store, given: str) -> str:
    """Return the end of an error that names the latest job, if a finished job has continued."""
    if (latest := await later_job(Records(store), stored_ref(given))) is None:
        return ""
    verb = "goes on as" if latest.goes_on else "has ended with"
    where = f" of {latest.queue!r}" if latest.queue else ""
    return f"; its chain {verb} job {ref_id(latest.ref)}{where}"
