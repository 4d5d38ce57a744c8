"""The `logs` command, which prints what `keep_logs` has stored of a job."""

from __future__ import annotations

import asyncio
import json
from typing import TYPE_CHECKING, Final

import click

from alkstore_core import DatabaseError
from alkstore_core._display.job_logs import shown_runs
from alkstore_core._store.records import Records, segment
from alkstore_core.cli._errors import Refused, say
from alkstore_core.cli._job_ids import about_chain, find_ref, job_id, queue_option
from alkstore_core.cli._open_store import opened, selected
from alkstore_core.cli._params import json_option, url_option
from alkstore_core.cli._render.escaping import shown
from alkstore_core.cli._render.job_logs import LogPrinter
from alkstore_core.cli._shutdown import run_until_stopped
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._access import stored_ref
from alkstore_core.fleet._search import find_kept
from alkstore_core.support.names import split_task_queue
from alkstore_core.support.stored_names import OPTIONS_PREFIX

if TYPE_CHECKING:
    from alkstore_core import Store
    from alkstore_core._display.job_logs import ShownRun

POLL_S: Final = 1.0
LAST_POLLS: Final = 5
"""How often to look for the end of a log, which can be stored after the end of its job."""


@click.command(short_help="Print a job's log.")
@click.argument("job", type=job_id)
@click.option("-f", "--follow", is_flag=True, help="Print new lines until the job ends.")
@queue_option
@json_option
@url_option
def logs(
    job: int | str, queue: str | None, url: str | None, *, follow: bool, as_json: bool
) -> None:
    """Print the log of each run of a job whose task has keep_logs.

    JOB is the job's number or its ref.id. After the job has finished, its number works only with
    keep_finished. A running job's lines are stored every five seconds.

    The exit status is 1 if the job is unknown or has no log.
    """
    printer = LogPrinter(as_json=as_json, follow=follow)
    if follow:
        run_until_stopped(lambda _: _print(url, queue, job, printer, follow=True))
    else:
        asyncio.run(_print(url, queue, job, printer, follow=False))


async def _print(
    url: str | None, queue: str | None, job: int | str, printer: LogPrinter, *, follow: bool
) -> None:
    async with opened(url) as store:
        ref = await _find(store, queue, job)
        runs, is_live = await _read(store, ref)
        printer.print(runs)
        if follow and is_live:
            if not runs:
                say(f"waiting for the log of job {job}; {await _why_empty(store, ref)}")
            await _follow(store, ref, printer)
        if found := await Records(store).locate_job(ref):
            error = f"; its last error: {shown(found.last_error)}" if found.last_error else ""
            say(f"job {job} is {found.standing(await store.now())}{error}")
        if not printer.last_number:
            yet = " yet" if is_live and not follow else ""
            raise Refused(f"job {job} has no log{yet}; {await _why_empty(store, ref)}")
        if follow:
            say(f"job {job} has ended{await about_chain(store, ref)}")


async def _why_empty(store: Store, ref: str) -> str:
    """Explain an empty log. Advise `keep_logs` only if the task's workers have not declared it."""
    if details := await Fleet(store).task_job(ref):
        task = split_task_queue(details.queue)[0]
        declared = await Records(store).get(OPTIONS_PREFIX + segment(task))
        if declared and json.loads(declared.value).get("keep_logs"):
            return (
                "its task keeps the lines of INFO and above that their logger's level lets "
                "through, so check that level and --log-level; a crash can also lose lines"
            )
    return "lines are stored only for tasks with keep_logs=True, and a crash can lose them"


async def _find(store: Store, queue: str | None, job: int | str) -> str:
    """Like `find_ref`, but also find a kept job, and one of which only the log is left."""
    fleet = Fleet(store)
    if isinstance(job, str):
        if await fleet.task_job(job):
            return await find_ref(store, queue, job)
        if await fleet.logs(job):
            return stored_ref(job)
        why = await about_chain(store, job) or "; it may have finished, or been deleted"
        raise Refused(f"there is no job {job}, and no log of it{why}")
    try:
        return await find_ref(store, queue, job)
    except Refused as error:
        if queue is None:
            kept = await find_kept(Records(store), job, None)
        else:
            details = await fleet.job((await selected(store, queue, outbox=False)).name, job)
            kept = details.ref if details else None
        if kept is None:
            raise Refused(f"{error}; without keep_finished, give its ref.id") from None
        return kept


async def _read(store: Store, ref: str) -> tuple[list[ShownRun], bool]:
    """Return a job's runs, and whether it is pending or running."""
    # Read the job first, so that the log is at least as new as its end.
    job, now = await Records(store).locate_job(ref), await store.now()
    is_live = job is not None and job.standing(now) not in {"dead", "expired"}
    return shown_runs(await Fleet(store).logs(ref), job, now), is_live


async def _follow(store: Store, ref: str, printer: LogPrinter) -> None:
    polls_since_end, is_down = 0, False
    while True:
        await asyncio.sleep(POLL_S)
        try:
            runs, is_live = await _read(store, ref)
        except DatabaseError as error:
            if not is_down:
                say(f"cannot read the log, retrying: {error}")
            is_down = True
            continue
        polls_since_end, is_down = 0 if is_live else polls_since_end + 1, False
        if runs and not runs[-1].log.complete and 0 < polls_since_end <= LAST_POLLS:
            continue
        printer.print(runs)
        if polls_since_end > 1:  # A short last run may have had no record at the first one.
            return
