"""The `signal` command, which sends a value to a waiting workflow."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

import click

from alkstore_core import InvalidArgument
from alkstore_core._records import ref_of
from alkstore_core.cli._errors import Refused, say
from alkstore_core.cli._input import stdin_payload
from alkstore_core.cli._job_ids import job_id, job_number
from alkstore_core.cli._open_store import opened, run, selected
from alkstore_core.cli._params import json_option, typed_payload, url_option
from alkstore_core.cli._render.escaping import shown
from alkstore_core.cli._render.output import emit
from alkstore_core.cli._target import ref_id
from alkstore_core.fleet import Fleet

if TYPE_CHECKING:
    from alkstore_core import Store


@click.command(short_help="Send a signal to a workflow.")
@click.argument("job", type=job_id)
@click.argument("name")
@click.argument("value", default="null")
@click.option("--queue", metavar="NAME", help="Find JOB only in this task or named queue.")
@json_option
@url_option
def signal(
    job: int | str, name: str, value: str, queue: str | None, url: str | None, *, as_json: bool
) -> None:
    """Send the value for a workflow's wait_for(NAME). It may arrive before the wait.

    JOB is the job's number or its ref.id. VALUE is JSON and defaults to null; - reads it from
    standard input.

    The exit status is 1 if the signal was already sent, its wait has timed out, or the job is gone.
    """
    data = stdin_payload() if value == "-" else typed_payload(os.fsencode(value))
    ref = run(_send(url, queue, job, name, data))
    if as_json:
        emit({"ref": ref_id(ref), "name": name})
    else:
        click.echo(shown(f"signal {name!r} sent to job {job}"))


async def _send(url: str | None, queue: str | None, job: int | str, name: str, data: object) -> str:
    async with opened(url) as store:
        fleet, ref = Fleet(store), await _find(store, queue, job)
        before = await fleet.workflow(ref, limit=0)
        try:
            sent = await fleet.signal(ref, name, data)
        except InvalidArgument as error:
            raise click.UsageError(str(error)) from None
        if not sent:
            raise Refused(await _reason(fleet, ref, job, name))
        steps = before.waiting_for if before else ()
        awaited = [each.signal or each.name for each in steps if each.kind == "wait_for"]
        # Warn if the job waits for another signal, because the name may be mistyped.
        if awaited and name not in awaited:
            say(f"the job keeps the signal for later; it now waits for signal {awaited[0]!r}")
        details = await fleet.task_job(ref)
        if details and details.job and details.job.died_at is not None:
            say(f"job {job} is dead, and gets the signal only after a redrive")
    return ref


async def _find(store: Store, queue: str | None, given: int | str) -> str:
    """Return the ref (the permanent id) of the task job that the JOB argument names."""
    if queue is not None:
        jobs = await selected(store, queue, outbox=False)
        found = [await jobs.get_job(await job_number(store, jobs, given))]
    elif isinstance(given, str):
        return given
    else:
        found = [await store.queue(each).get_job(given) for each in await store.queues()]
    refs = [ref_of(job) for job in found if job is not None and ref_of(job)]
    if not refs:
        where = "no task" if queue is None else f"no task in {queue!r}"
        raise Refused(f"{where} has a job {given}; it may have finished")
    if len(refs) > 1:
        raise Refused(f"several tasks have a job {given}; choose one with --queue")
    return refs[0]


async def _reason(fleet: Fleet, ref: str, job: int | str, name: str) -> str:
    details, flow = await fleet.task_job(ref), await fleet.workflow(ref, limit=0)
    if details is None or details.job is None:
        return f"signal {name!r} is too late: job {job} has finished or does not exist"
    if flow and any(step.name == name and step.state == "timed out" for step in flow.steps):
        return f"signal {name!r} is too late: the wait of job {job} has timed out"
    return f"signal {name!r} was already sent to job {job}, which keeps the first value"
