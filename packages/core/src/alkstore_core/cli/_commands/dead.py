"""The `dead` commands, for jobs that failed permanently."""

from __future__ import annotations

import asyncio
import os
from typing import TYPE_CHECKING

import click

from alkstore_core._state.celery_messages import dead_job, needs_canvas_note, redrive_job
from alkstore_core._state.flows.notices import read_dead_ends
from alkstore_core._state.frameworks import CANVAS_NOTES
from alkstore_core._state.raised import list_raised
from alkstore_core._store.records import Records
from alkstore_core.cli._commands.jobs import show_one, show_page, suggest_rerun
from alkstore_core.cli._errors import Refused, invalid_argument_as, say
from alkstore_core.cli._job_ids import job_id, job_key
from alkstore_core.cli._open_store import opened, selected
from alkstore_core.cli._params import (
    LIMIT,
    OFFSET,
    Cutoff,
    PastMoment,
    json_option,
    outbox_option,
    typed_payload,
    url_option,
    yes_option,
)
from alkstore_core.cli._prompts import ask, mention_absence, mention_failures
from alkstore_core.cli._render.numbers import iso_time, some
from alkstore_core.cli._render.output import report
from alkstore_core.cli._render.progress import apply_with_progress
from alkstore_core.cli._target import suggested
from alkstore_core.fleet import Fleet, JobFilter
from alkstore_core.fleet._actions.deleting import count_purged_messages, messages_note
from alkstore_core.fleet._actions.succeeding import Success, dead_parent
from alkstore_core.fleet._bulk import Plan
from alkstore_core.fleet._findings import operand
from alkstore_core.fleet._picks import Pick
from alkstore_core.integers import I64_MAX

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Sequence

    from alkstore_core import Job, JobSource, Store
    from alkstore_core._state.selection import Selection

_PAGE = 1000


@click.group()
def dead() -> None:
    """List, show, redrive, delete or resolve dead jobs.

    QUEUE is a queue, a task, a named queue or TASK@QUEUE.
    """


@dead.command(name="list")
@click.argument("queue")
@click.option(
    "--limit", type=LIMIT, default=100, show_default=True, help="Maximum number of jobs to list."
)
@click.option(
    "--after", type=OFFSET, default=0, metavar="ID", help="List only jobs with a higher id."
)
@outbox_option
@json_option
@url_option
def list_(
    queue: str, url: str | None, limit: int, after: int, *, outbox: bool, as_json: bool
) -> None:
    """List the dead jobs of QUEUE by id, with their last errors."""
    asyncio.run(show_page(url, queue, "dead", limit, after, outbox=outbox, as_json=as_json))


@dead.command(name="show")
@click.argument("queue")
@click.argument("number", type=job_id, metavar="ID")
@outbox_option
@json_option
@url_option
def show_(queue: str, number: int | str, url: str | None, *, outbox: bool, as_json: bool) -> None:
    """Show a dead job with its payload and tracebacks.

    ID is the job's number or a task's ref.id.
    """
    asyncio.run(show_one(url, queue, number, outbox=outbox, as_json=as_json, dead=True))


@dead.command(short_help="Enqueue dead jobs again.")
@click.argument("queue")
@click.argument("numbers", type=job_id, nargs=-1, metavar="[ID]...")
@click.option("every", "--all", is_flag=True, help="Redrive every job that is currently dead.")
@outbox_option
@json_option
@url_option
async def redrive(
    queue: str,
    numbers: Sequence[int | str],
    url: str | None,
    *,
    every: bool,
    outbox: bool,
    as_json: bool,
) -> None:
    """Enqueue dead jobs again and print their new ids.

    ID is the job's number or a task's ref.id.

    Each job commits separately, so an interruption does not undo the earlier ones.
    """
    if every == bool(numbers):
        raise click.UsageError("pass either job ids or --all")
    missing = []
    done = 0
    async with opened(url) as store:
        jobs = await selected(store, queue, outbox=outbox, exact=not numbers)
        name = queue if outbox else jobs.name
        keys = [await job_key(store, jobs, each) for each in numbers]
        async for number, new in _redriven_in(store, jobs, keys):
            if new is None:
                # The job is not dead. With --all, another process has just redriven or deleted it,
                # which is fine. For an id that the user typed, it is an error.
                missing += [number] if keys else []
                continue
            done += 1
            report(f"{number} → {new}", {"id": number, "new_id": new}, as_json=as_json)
        if not numbers:
            await mention_failures(store, name)
        if not done:
            await mention_absence(store, "outbox" if outbox else "queue", name)
    if missing:
        raise Refused(f"{name!r} has no dead job {', '.join(map(str, missing))}")
    if not done:
        say(f"{name!r} has no dead job")


@dead.command()
@click.argument("queue")
@click.argument("numbers", type=job_id, nargs=-1, required=True, metavar="ID...")
@outbox_option
@yes_option
@json_option
@url_option
async def delete(
    queue: str,
    numbers: Sequence[int | str],
    url: str | None,
    *,
    outbox: bool,
    yes: bool,
    as_json: bool,
) -> None:
    """Delete the given dead jobs permanently.

    ID is the job's number or a task's ref.id. If one names no dead job, nothing is deleted. To
    choose jobs by their error or arguments, use `alkstore search --delete-dead`.
    """
    async with opened(url) as store:
        jobs, picks = await selected(store, queue, outbox=outbox), []
        name = queue if outbox else jobs.name
        for each in numbers:
            number, kept = await job_key(store, jobs, each)
            source = await jobs.locate(number)
            if (job := await dead_job(store, source, number, kept, brief=True)) is None:
                await mention_absence(store, "outbox" if outbox else "queue", name)
                raise Refused(f"{name!r} has no dead job {each}, so nothing was deleted")
            picks.append(Pick.of(job))
        plan = await Plan.read(Fleet(store), "delete_dead", JobFilter(), picks=picks)
        if plan.unread:
            say(messages_note(plan.unread))
        ask(f"Permanently delete {some(plan.count, 'dead job')} of {name!r}?", yes=yes)
        deleted = (await apply_with_progress(plan)).done
    report(f"{some(deleted, 'dead job')} deleted", {"deleted": deleted}, as_json=as_json)
    if skipped := len(set(picks)) - deleted:
        raise Refused(f"{some(skipped, 'job')} had been redriven or deleted meanwhile")


@dead.command(name="mark-succeeded", short_help="End a dead job as succeeded.")
@click.argument("queue")
@click.argument("number", type=job_id, metavar="ID")
@click.option(
    "--result",
    default="null",
    metavar="JSON",
    help="What the task would have returned, for its parent and for ref.result().",
)
@yes_option
@json_option
@url_option
async def mark_succeeded(
    queue: str, number: int | str, result: str, url: str | None, *, yes: bool, as_json: bool
) -> None:
    """End a task's dead job as succeeded, without running it again.

    ID is the job's number or its ref.id. Use this once you know that the job has had its effect.
    If its parent has died of the failure, redrive the parent afterwards.
    """
    value = typed_payload(os.fsencode(result))
    async with opened(url) as store:
        jobs, records = await selected(store, queue, outbox=False), Records(store)
        found, kept = await job_key(store, jobs, number)
        if (job := await dead_job(store, await jobs.locate(found), found, kept)) is None:
            await mention_absence(store, "queue", jobs.name)
            raise Refused(f"{jobs.name!r} has no dead job {number}")
        with invalid_argument_as(Refused):
            success = await Success.prepare(records, job, value)
        if not success.is_checked:
            say("the result could not be checked in full; to check it, pass --app MODULE:APP")
        ask(f"Mark job {job.id} of {jobs.name!r} as succeeded? This cannot be undone.", yes=yes)
        if not await success.commit():
            raise Refused(f"job {job.id} had been redriven, deleted or cancelled meanwhile")
        if parent := await dead_parent(records, job):
            command = suggested(f"dead redrive {operand(parent.queue)} {parent.id}")
            say(f"its parent is dead; to let it go on: {command}")
    report(f"job {job.id} marked as succeeded", {"id": job.id}, as_json=as_json)


@dead.command()
@click.argument("queue")
@click.option(
    "--before",
    "cutoff",
    type=PastMoment(),
    metavar="TIME",
    help="Delete only jobs that died before this time. 7d means seven days ago.",
)
@outbox_option
@yes_option
@json_option
@url_option
async def purge(
    queue: str, url: str | None, cutoff: Cutoff | None, *, outbox: bool, yes: bool, as_json: bool
) -> None:
    """Delete dead jobs permanently."""
    async with opened(url) as store:
        now = await store.now()
        before = None if cutoff is None else cutoff.at(now)
        if before is not None and before > now:
            raise click.UsageError(f"--before {iso_time(before)} is in the future")
        source = await _certain(await selected(store, queue, outbox=outbox, exact=True))
        dead_now = (await source.stats()).dead
        purged = 0
        if dead_now:
            await mention_failures(store, queue, dead_now)
            if unread := await count_purged_messages(source, before):
                say(messages_note(unread))
            ask(_question(queue, dead_now, before), yes=yes)
            purged = await source.purge_dead(before)
        else:
            await mention_absence(store, "outbox" if outbox else "queue", queue)
    report(f"{some(purged, 'dead job')} deleted", {"purged": purged}, as_json=as_json)


async def _redriven_in(
    store: Store, jobs: Selection, numbers: Sequence[tuple[int, str | None]]
) -> AsyncGenerator[tuple[int, int | None]]:
    async for number, kept in Records(store).paced(numbers):
        if job := await dead_job(store, await jobs.locate(number), number, kept):
            await _mention_dead_ends(store, [job])
        yield number, await jobs.redrive(number, kept)
    for source in () if numbers else (await _certain(jobs)).sources:
        raised = await list_raised(store, source.name, I64_MAX)
        async for ids in redriven(store, source):
            yield ids
        async for number, kept in Records(store).paced(raised):
            if job := await dead_job(store, source, number, kept):
                await _mention_dead_ends(store, [job])
            yield number, await redrive_job(Records(store), source, number, kept)


async def _mention_dead_ends(store: Store, jobs: Sequence[Job]) -> None:
    found = await read_dead_ends(Records(store), jobs)
    for job in jobs:
        if job.id in found:
            suggest_rerun(job, found[job.id])
        elif needs_canvas_note("redrive", job):
            say(f"job {job.id}: {CANVAS_NOTES['redrive']}")


async def _certain(jobs: Selection) -> Selection:
    """Leave out the selected queues that no worker has declared, and warn if they have dead jobs.

    An undeclared `a@b` may be another task's whole name, rather than task `a` in queue `b`, so bulk
    changes must skip it.
    """
    for source in jobs.sources:
        if source.name in jobs.assumed and (await source.stats()).dead:
            say(f"skipped {source.name!r}, which no worker has declared; name it to include it")
    return jobs.certain()


async def redriven(store: Store, source: JobSource) -> AsyncGenerator[tuple[int, int | None]]:
    """Redrive all dead jobs, and yield their old and new ids.

    Stop on reaching an id that this call created. Otherwise a redriven job that dies again at once
    would be redriven forever.
    """
    last, end, pacer = 0, None, Records(store).runtime.pacer()
    while page := await source.dead_jobs(_PAGE, last):
        await _mention_dead_ends(store, [job for job in page if end is None or job.id < end])
        async for job in pacer.each(page):
            if end is not None and job.id >= end:
                return
            new = await redrive_job(Records(store), source, job.id, "")
            end = new if end is None else end
            yield job.id, new
        last = page[-1].id


def _question(name: str, number: int, before: int | None) -> str:
    if before is not None:
        which = f"those of the {some(number, 'dead job')} of {name!r} that died before"
        return f"Permanently delete {which} {iso_time(before)}?"
    return (
        f"Permanently delete {'all ' if number > 1 else 'the '}{some(number, 'dead job')} of "
        f"{name!r}?"
    )
