"""The `signal` command, which sends a value to a waiting workflow."""

from __future__ import annotations

import asyncio
import os
from typing import TYPE_CHECKING

import click

from alkstore_core.cli._errors import Refused, invalid_argument_as, say
from alkstore_core.cli._input import stdin_payload
from alkstore_core.cli._job_ids import find_ref, job_id, queue_option
from alkstore_core.cli._open_store import opened
from alkstore_core.cli._params import json_option, typed_payload, url_option
from alkstore_core.cli._render.escaping import shown
from alkstore_core.cli._render.output import report
from alkstore_core.cli._target import ref_id
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._details.branches import signal_of

if TYPE_CHECKING:
    from alkstore_core.fleet import WorkflowDetails


@click.command(short_help="Send a signal to a workflow.")
@click.argument("job", type=job_id)
@click.argument("name")
@click.argument("value", default="null")
@queue_option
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
    ref = asyncio.run(_send(url, queue, job, name, data))
    fields = {"ref": ref_id(ref), "name": name}
    report(shown(f"signal {name!r} sent to job {job}"), fields, as_json=as_json)


async def _send(url: str | None, queue: str | None, job: int | str, name: str, data: object) -> str:
    async with opened(url) as store:
        fleet, ref = Fleet(store), await find_ref(store, queue, job)
        before, now = await fleet.workflow(ref, limit=0), await store.now()
        with invalid_argument_as(click.UsageError):
            sent = await fleet.signal(ref, name, data)
        if not sent:
            raise Refused(await _reason(fleet, ref, job, name))
        details = await fleet.task_job(ref)
        if details and details.job and details.job.died_at is not None:
            say(f"job {job} is dead, and gets the signal only after a redrive")
        elif before:
            _warn_if_unused(before, name, now)
    # Repeat an id as it was given, so that a script can match a UUID with hyphens.
    return job if isinstance(job, str) and queue is None else ref


def _warn_if_unused(flow: WorkflowDetails, name: str, now: int) -> None:
    """Warn if no wait gets an accepted signal, because it is late or its name may be mistyped."""
    waits = [each for each in flow.steps if each.kind == "wait_for"]
    ended = {
        each.name: signal_of(each)
        for each in waits
        if each.state in {"timed out", "stopped"} or (each.until is not None and each.until <= now)
    }
    awaited = {e.name: signal_of(e) for e in waits if e.state == "waiting" and e.name not in ended}
    if name in awaited.values():
        return
    if name in ended.values():
        say("the job keeps the signal for later; its wait for that signal has already ended")
    elif awaited:
        needed = awaited.get(name) or next(iter(awaited.values()))
        say(f"the job keeps the signal for later; it now waits for signal {needed!r}")


async def _reason(fleet: Fleet, ref: str, job: int | str, name: str) -> str:
    details, flow = await fleet.task_job(ref), await fleet.workflow(ref, limit=0)
    if details is None or details.job is None:
        return f"signal {name!r} is too late: job {job} has finished or does not exist"
    # A signal is refused from its deadline on, even if no worker has saved the timeout yet.
    waits = [step for step in flow.steps if step.kind == "wait_for"] if flow else []
    if any(step.name == name and step.state != "received" for step in waits):
        return f"signal {name!r} is too late: the wait of job {job} has timed out"
    return f"signal {name!r} was already sent to job {job}, which keeps the first value"
