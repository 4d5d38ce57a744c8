"""`pause`, `resume`, `cancel` and `run-now`."""

from __future__ import annotations

import asyncio
import shlex
from typing import TYPE_CHECKING, Any

import click

from alkstore_core._display.states import state_label
from alkstore_core._state.celery_messages import actual_job, needs_canvas_note
from alkstore_core._state.frameworks import CANVAS_NOTES, call_in
from alkstore_core._state.selection import select
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import Records
from alkstore_core.cli._errors import Refused, say
from alkstore_core.cli._job_ids import job_id, job_number
from alkstore_core.cli._open_store import opened, selected
from alkstore_core.cli._params import json_option, outbox_option, url_option
from alkstore_core.cli._prompts import mention_absence, shared_queue
from alkstore_core.cli._render.escaping import shown
from alkstore_core.cli._render.output import report
from alkstore_core.cli._task_names import full_schedule_name
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._actions.cancelling import cancel_job
from alkstore_core.fleet._reasons import explain
from alkstore_core.fleet._short_names import is_in_use

if TYPE_CHECKING:
    from alkstore_core import Job, Store


@click.command(short_help="Pause a queue, task or named queue.")
@click.argument("queue")
@outbox_option
@json_option
@url_option
def pause(queue: str, url: str | None, *, outbox: bool, as_json: bool) -> None:
    """Stop workers from starting the jobs of a queue, task or named queue.

    Running jobs finish and enqueueing continues. The pause lasts until `alkstore resume`, across
    restarts. Jobs with an expiry still expire. Your own claim loops are not affected.
    """
    report(*asyncio.run(_set_paused(url, queue, outbox=outbox, paused=True)), as_json=as_json)
    if not as_json:
        say("jobs with an expiry still expire during the pause")


@click.command()
@click.argument("queue")
@outbox_option
@json_option
@url_option
def resume(queue: str, url: str | None, *, outbox: bool, as_json: bool) -> None:
    """Resume a paused queue, task or named queue."""
    report(*asyncio.run(_set_paused(url, queue, outbox=outbox, paused=False)), as_json=as_json)


@click.command()
@click.argument("queue")
@click.argument("number", type=job_id, metavar="ID")
@outbox_option
@json_option
@url_option
async def cancel(
    queue: str, number: int | str, url: str | None, *, outbox: bool, as_json: bool
) -> None:
    """Cancel a pending or running job.

    ID is the job's number or a task's ref.id.

    A pending job does not start. A running async task is interrupted immediately. A plain (def)
    task is interrupted only if it has interrupt=True; otherwise it continues, and can check
    current_job().cancelled. If it returns without checking, it succeeds. A prefetched job counts as
    running, and may still start.

    A Celery task is revoked. If it is running, it continues, but is not retried.

    An async queue handler is interrupted at its next heartbeat, and a plain one continues.
    """
    async with opened(url) as store:
        jobs = await selected(store, queue, outbox=outbox)
        name = queue if outbox else jobs.name
        number = await job_number(store, jobs, number)
        source = await jobs.locate(number)
        before = await actual_job(store, source, number, brief=True)
        if not (result := await cancel_job(Records(store), source, number)):
            await mention_absence(store, "outbox" if outbox else "queue", name)
            raise Refused(f"{name!r} has no pending or running job {number}")
        after = await Records(store).preview(source.name, number)
    if before and needs_canvas_note("cancel", before):
        say(CANVAS_NOTES["cancel"])
    text, running = "cancelled", result == "requested"
    worker = job.worker_id if running and (job := after or before) else None
    if worker and before and (call := call_in(before.payload)):
        text = (
            f"was revoked, but may still run on worker {worker!r}; if it has started, stop it "
            f"with `celery -A APP control terminate SIGTERM {shown(shlex.quote(call.id))}`"
        )
    elif worker:
        text = (
            f"was asked to stop, but may still run and finish on worker {worker!r}; "
            "if it hangs, restart that worker"
        )
    elif running:
        text = "was asked to stop, but it or its children may still run"
    fields = {"id": number, "running": running, "worker": worker}
    report(f"job {number} {text}", fields, as_json=as_json)


@click.command("run-now")
@click.argument("name")
@click.argument("number", type=job_id, metavar="[ID]", required=False)
@outbox_option
@json_option
@url_option
def run_now(
    name: str, number: int | str | None, url: str | None, *, outbox: bool, as_json: bool
) -> None:
    """Run a delayed job, periodic task or schedule now.

    With ID, make that delayed job or retry of queue NAME ready. Without it, enqueue an extra run
    of the schedule or periodic task NAME; its next regular run does not move.

    ID is the job's number or a task's ref.id.
    """
    if number is not None:
        number, state = asyncio.run(_promote(url, name, number, outbox=outbox))
    elif outbox:
        raise click.UsageError("--outbox needs the ID of a message")
    else:
        number, state = asyncio.run(_extra_run(url, name))
    report(f"job {number} is {state}", {"id": number}, as_json=as_json)


async def _set_paused(
    url: str | None, name: str, *, outbox: bool, paused: bool
) -> tuple[str, dict[str, Any]]:
    kind = "outbox" if outbox else "queue"
    async with opened(url) as store:
        fleet = Fleet(store)
        # A pause that was stored under a short task name can be resumed only by that name.
        if is_exact := not (paused or outbox) and name in await fleet.paused():
            jobs = await select(store, name)
        else:
            jobs = await selected(store, name, outbox=outbox)
        source, name = jobs.sources[0], name if outbox else jobs.name
        is_new = paused and not outbox and not await is_in_use(store, name)
        if is_new and (shared := await shared_queue(store, name)):
            raise Refused(f"cannot pause task {name!r} alone; pause its queue {shared!r} instead")
        changed = await (fleet.pause(source) if paused else fleet.resume(source))
        served = {queue.name for worker in await fleet.workers() for queue in worker.queues}
        # Warn about an unknown name, or a typo would look like a successful pause.
        is_unknown = source.name not in served and (paused or not changed)
        if is_unknown and await mention_absence(store, kind, name) and paused:
            say("the pause stops nothing now; it applies once something has exactly this name")
        still = await fleet.paused()
        longer = [each for each in still if is_exact and each.endswith(f".{name}")]
        for other in () if paused else (*jobs.other_pauses(still), *longer):
            say(f"{other!r} is still paused, so its jobs will wait until it is resumed")
        is_task = source.name in (await TaskNames.read(store)).defaults
    done, unchanged = ("paused", "was already paused") if paused else ("resumed", "was not paused")
    fields = {"queue": name, "kind": kind, "paused": paused, "changed": changed}
    return f"{'task' if is_task else kind} {name!r} {done if changed else unchanged}", fields


async def _promote(
    url: str | None, name: str, given: int | str, *, outbox: bool
) -> tuple[int, str]:
    async with opened(url) as store:
        jobs = await selected(store, name, outbox=outbox)
        name = name if outbox else jobs.name
        number = await job_number(store, jobs, given)
        fleet, source = Fleet(store), await jobs.locate(number)
        job = await jobs.get_job(number)
        reason = (await explain(store, (job,)))[0] if job else None
        if (
            job
            and reason
            and not reason.can_run_now
            and job.standing(await store.now()) == "delayed"
        ):
            raise Refused(f"job {number} cannot run now: it is waiting for {reason}")
        if not await fleet.run_now(source, number):
            job = await jobs.get_job(number)
            state = f"; it is {await _state_of(store, job)}" if job else ""
            raise Refused(f"{name!r} has no delayed job {number}{state}")
        if job and (call := call_in(job.payload)):
            say(f"its job number may change, so follow it by its task id {call.id!r}")
        for other in jobs.pauses(source.name, await fleet.paused()):
            say(
                f"{name if outbox else other!r} is paused, so the job will wait until it is resumed"
            )
    call = call_in(job.payload) if job else None
    return number, f"ready; follow it by its task id, {shown(call.id)}" if call else "ready"


async def _extra_run(url: str | None, name: str) -> tuple[int, str]:
    async with opened(url) as store:
        fleet, name = Fleet(store), await full_schedule_name(store, name)
        number = (
            await fleet.run_schedule(name)
            or await fleet.run_task_schedule(name)
            or await fleet.run_periodic(name)
        )
        if number is None:
            raise Refused(
                f"there is no schedule or periodic task {name!r}; list them with alkstore "
                "schedules, or add the ID of a delayed job"
            )
        # The job may be an earlier run that holds the unique key, or wait in its group.
        for queue in await store.queues():
            if job := await store.queue(queue).get_job(number):
                return number, await _state_of(store, job)
    return number, "ready"


async def _state_of(store: Store, job: Job) -> str:
    standing, (reason,) = job.standing(await store.now()), await explain(store, (job,))
    label = standing if standing == "ready" else state_label(standing)
    return f"{label}, waiting for {reason}" if reason else label
