"""The `jobs` and `sweep` commands, and the job listings that the `dead` commands use too."""

from __future__ import annotations

import dataclasses
import json
from typing import TYPE_CHECKING, Final

import attrs
import click
from rich.table import Table
from rich.text import Text

from alkstore_core import JobState
from alkstore_core._display.formatting import age, attempts, frame_text, progress_text, since
from alkstore_core._display.job_logs import read_runs, read_sample
from alkstore_core._display.states import COUNTS, QUEUE_FILTERS, state_label
from alkstore_core._state.frameworks import call_in
from alkstore_core._state.selection import sweep_sources
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import ref_of
from alkstore_core.cli._errors import Refused, say
from alkstore_core.cli._job_ids import job_id, task_job
from alkstore_core.cli._open_store import opened, selected, source_of
from alkstore_core.cli._params import (
    LIMIT,
    OFFSET,
    json_option,
    outbox_option,
    url_option,
)
from alkstore_core.cli._prompts import mention_absence, mention_failures
from alkstore_core.cli._render.escaping import indented, lines, payload_line, payload_text, shown
from alkstore_core.cli._render.job_logs import stack_lines
from alkstore_core.cli._render.json_fields import job_fields
from alkstore_core.cli._render.numbers import iso_time, until
from alkstore_core.cli._render.output import emit, show
from alkstore_core.cli._render.tables import Column, Sheet
from alkstore_core.cli._render.timeline import (
    finished_fields,
    finished_json,
    timeline_json,
    timeline_sheet,
)
from alkstore_core.cli._render.workflows import workflow_fields, workflow_json, workflow_sheets
from alkstore_core.cli._snapshots import live
from alkstore_core.cli._target import ref_id, suggested
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._details.branches import abridged
from alkstore_core.fleet._logs import current_line
from alkstore_core.fleet._reasons import due_time, explain, shown_state

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from alkstore_core import Job, JobSource
    from alkstore_core._display.job_logs import Sample
    from alkstore_core.fleet import JobDetails, WorkflowDetails
    from alkstore_core.fleet._reasons import WaitReason
    from alkstore_core.fleet._values import TimelineEvent

_STYLES: Final = {"dead": "red", "lapsed": "yellow", "expired": "yellow"}
_WORDS: Final = COUNTS | {"dead": "died", "processing": "claim expires"}
"""For each `Job.standing`, the words before the time in the "when" column, as in "died 2h ago"."""


@click.command(short_help="List the jobs of a queue, or show one.")
@click.argument("queue")
@click.option(
    "--state",
    type=click.Choice(list(QUEUE_FILTERS)),
    help="List only pending, running or dead jobs; processing means running, and failed means "
    "dead. Default: pending and running.",
)
@click.option(
    "--limit", type=LIMIT, default=100, show_default=True, help="Maximum number of jobs to list."
)
@click.option(
    "--after",
    type=OFFSET,
    default=0,
    metavar="ID",
    help="List only jobs with a higher id. With --id, skip this many of the job's children.",
)
@click.option(
    "--id",
    "number",
    type=job_id,
    metavar="ID",
    help="Show this job with its payload, timeline, result and tracebacks. Also takes a ref.id.",
)
@outbox_option
@json_option
@url_option
async def jobs(
    queue: str,
    url: str | None,
    state: str | None,
    limit: int,
    after: int,
    number: int | str | None,
    *,
    outbox: bool,
    as_json: bool,
) -> None:
    """List the jobs of QUEUE in id order, or show one with --id.

    QUEUE is a queue, a task, a named queue or TASK@QUEUE. For succeeded and cancelled jobs, use
    `alkstore search`.

    A job whose claim has expired stays in the running list until a worker takes it over. An expired
    job moves to the dead list at the next sweep.
    """
    if number is not None:
        await show_one(url, queue, number, outbox=outbox, as_json=as_json, dead=False, after=after)
    else:
        await show_page(url, queue, state, limit, after, outbox=outbox, as_json=as_json)


@click.command(short_help="Clean up expired jobs and old dead jobs.")
@click.argument("queues", nargs=-1, metavar="[QUEUE]...")
@click.option(
    "--outbox",
    "outboxes",
    multiple=True,
    metavar="NAME",
    help="Sweep this outbox. Can be repeated.",
)
@json_option
@url_option
async def sweep(
    queues: Sequence[str], url: str | None, outboxes: Sequence[str], *, as_json: bool
) -> None:
    """Mark expired jobs as dead, and delete dead jobs past their retention.

    Sweeps all queues and outboxes unless you name some. A running task is left to finish.
    """
    async with opened(url) as store:
        chosen = [("queue", name) for name in queues] + [("outbox", name) for name in outboxes]
        sources: list[Sequence[JobSource]] = []
        for kind, name in chosen:
            selection = await selected(store, name, outbox=kind == "outbox", exact=True)
            sources.append(selection.sources)
            await mention_absence(store, kind, name)
        if not chosen:
            known = {"queue": await store.queues(), "outbox": await store.outboxes()}
            chosen = [(kind, name) for kind, names in known.items() for name in names]
            sources = [[source_of(store, name, outbox=kind == "outbox")] for kind, name in chosen]
        task_names = await TaskNames.read(store)
        swept = [
            {"name": name, "kind": kind, "expired": await sweep_sources(task_names, some)}
            for (kind, name), some in zip(chosen, sources, strict=True)
        ]
    if as_json:
        emit({"swept": swept})
    elif swept:
        columns = [Column("name", long=True, wrap=True), Column("kind")]
        columns.append(Column("expired", right=True))
        rows = [(str(s["name"]), str(s["kind"]), str(s["expired"])) for s in swept]
        show(Sheet("", columns, rows))
    else:
        say("there are no queues or outboxes to sweep")


async def show_page(
    url: str | None,
    name: str,
    state: str | None,
    limit: int,
    after: int,
    *,
    outbox: bool,
    as_json: bool,
) -> None:
    """Print a page of a queue's jobs, and the option that fetches the next page."""
    async with opened(url) as store:
        source = await selected(store, name, outbox=outbox)
        name = name if outbox else source.name
        page = await source.jobs(state and QUEUE_FILTERS[state], limit + 1, after)
        if not page and not await mention_absence(store, "outbox" if outbox else "queue", name):
            stats = await source.stats()
            above = f" above id {after}" if after else ""
            counts = f"{live(stats)} pending or running and {stats.dead} dead in total"
            wanted = state_label(state) if state else "pending or running"
            say(f"{name!r} has no {wanted} jobs{above}; {counts}")
        if state and QUEUE_FILTERS[state] == "dead":
            await mention_failures(store, name)
        now = await store.now()
        rows = list(zip(page[:limit], await explain(store, page[:limit]), strict=True))
    following = page[limit - 1].id if len(page) > limit else None
    if as_json:
        found = [job_fields(job, reason, now, name, outbox=outbox) for job, reason in rows]
        kind = "outbox" if outbox else "queue"
        emit({"queue": name, "kind": kind, "jobs": found, "next_after": following})
    elif page:
        show(_sheet(rows, now, with_queue=len(source.sources) > 1))
    if following is not None:
        say(f"for the next page, add --after {following}")


async def show_one(
    url: str | None,
    name: str,
    number: int | str,
    *,
    outbox: bool,
    as_json: bool,
    dead: bool,
    after: int = 0,
) -> None:
    """Print the details of one job.

    Raises:
        Refused: No job has this id.

    """
    async with opened(url) as store:
        source = await selected(store, name, outbox=outbox)
        name = name if outbox else source.name
        fleet, flow, events = Fleet(store), None, []
        if isinstance(number, str):
            try:
                details: JobDetails | None = await task_job(store, source, number)
            except Refused:
                await _show_left_messages(fleet, number, as_json=as_json)
                raise
        else:
            details = await fleet.job(source.sources[0] if outbox else name, number)
        row = details and (details.job or details.kept)
        if details is None or (dead and not (row and row.state in {JobState.DEAD, "failed"})):
            await mention_absence(store, "outbox" if outbox else "queue", name)
            what = "dead job" if dead else "job"
            raise Refused(f"{name!r} has no {what} {number}")
        if details.ref:
            flow = await fleet.workflow(details.ref, offset=after)
            events = await fleet.timeline(details.ref)
        now = await store.now()
        runs = await read_runs(fleet, details, now)
        sample = await read_sample(fleet, details.job, runs, now)
    job, status = details.job, details.status
    if as_json:
        fields = (
            job_fields(job, details.waiting_for, now, name, outbox=outbox)
            if job
            else finished_json(details)
        )
        errors = [dataclasses.asdict(error) for error in status.errors]
        fields.update(progress=status.progress, message=status.message, errors=errors)
        fields |= {"children": dataclasses.asdict(status.children)} if status.children else {}
        if flow is not None:
            fields["workflow"] = workflow_json(flow)
        fields |= {"chord_body": details.chord_body} if details.chord_body else {}
        fields |= _sample_json(sample) if sample else {}
        emit(fields | ({"timeline": timeline_json(events)} if details.ref else {}))
        return
    _show_job(details, flow, events, sample, now, with_queue=details.queue != source.name)
    if runs and details.ref:
        say(f"for its log, run: {suggested(f'logs {ref_id(details.ref)}')}")
    if flow and (following := after + len(flow.children)) < flow.child_count:
        say(f"for more children, use jobs --id with --after {following}")
    if job and flow and flow.dead_end:
        suggest_rerun(job, flow.dead_end)


def _sample_json(sample: Sample) -> dict[str, object]:
    stacks = [[attrs.asdict(frame) for frame in stack] for stack in sample.stacks]
    return {"stacks": stacks, "stacks_at": sample.at}


async def _show_left_messages(fleet: Fleet, ref: str, *, as_json: bool) -> None:
    """Print the unread and discarded messages of a job of which nothing else is left."""
    if await fleet.task_job(ref) is None and (events := await fleet.timeline(ref)):
        if as_json:
            emit({"timeline": timeline_json(events)})
        else:
            show(timeline_sheet(events))


def suggest_rerun(job: Job, checkpoint: str) -> None:
    """Warn that a redrive does not resume the failure of which a workflow has died."""
    say(
        f"a redrive of job {job.id} does not retry {checkpoint!r}, because the workflow has acted "
        f"on that failure; to start over: {suggested(f'rerun {ref_id(ref_of(job))}')}"
    )


def _show_job(
    details: JobDetails,
    flow: WorkflowDetails | None,
    events: Sequence[TimelineEvent],
    sample: Sample | None,
    now: int,
    *,
    with_queue: bool,
) -> None:
    fields, job, status = Table.grid(padding=(0, 2, 0, 0)), details.job, details.status
    if job and with_queue:
        fields.add_row(Text("queue", style="dim"), Text(shown(job.queue)))
    own = _fields(job, details.waiting_for, now) if job else finished_fields(details, now)
    chord = [("chord body", shown(details.chord_body))] if details.chord_body else []
    for title, text in (*own, *chord, *(workflow_fields(flow, status.children) if flow else ())):
        fields.add_row(Text(title, style="dim"), Text(text))
    if status.progress is not None:
        progress = shown(f"{progress_text(status.progress)} {status.message or ''}")
        fields.add_row(Text("progress", style="dim"), Text(progress))
    show(fields)
    _show_position(sample, now)
    values = {"arguments": details.kept.arguments} if details.kept else {}
    values |= {"result": details.result} if details.has_result else {}
    bodies = {title: json.dumps(value).encode() for title, value in values.items()}
    for title, body in ({"payload": job.payload} | bodies if job else bodies).items():
        text, cut = payload_text(body)
        show(Text(title, style="dim"))
        show(Text(text))
        if cut:
            say(f"{title} truncated; use --json to see all of it")
    for sheet in workflow_sheets(flow) if flow else ():
        show(sheet)
    if events:
        show(timeline_sheet(abridged(events)[0]))
    if hidden := (flow and abridged(flow.steps)[1]) or abridged(events)[1]:
        say(f"not shown in branches: {hidden}; use --json to see all")
    for error in status.errors:
        show(Text(f"attempt {error.attempt} failed at {iso_time(int(error.at))}", style="dim"))
        show(Text(indented(error.traceback.rstrip())))


def _show_position(sample: Sample | None, now: int) -> None:
    if sample and (line := current_line(sample.stacks)):
        # A table would truncate a long path, and the line number with it.
        click.echo(f"running at {frame_text(line)}  (seen {age(now - sample.at)} ago)")
        click.echo("\n".join(stack_lines(sample.stacks, sample.at)))


def _sheet(page: Iterable[tuple[Job, WaitReason | None]], now: int, *, with_queue: bool) -> Sheet:
    rows: list[tuple[str | Text, ...]] = [
        (
            str(job.id),
            *([job.queue] if with_queue else []),
            Text(state_label(standing := job.standing(now)), style=_STYLES.get(standing, "")),
            str(job.priority),
            attempts(job, "/"),
            _when(job, reason, standing, now),
            payload_line(job.payload),
            _last_error(job),
        )
        for job, reason in page
    ]
    columns = [
        Column("id", right=True),
        *([Column("queue", long=True, wrap=True)] if with_queue else []),
        Column("state"),
        Column("prio", right=True),
        Column("tries", right=True),
        Column("when", long=True, wrap=True),
        Column("payload", long=True),
        Column("last error", long=True),
    ]
    return Sheet("", columns, rows)


def _last_error(job: Job) -> str:
    call = call_in(job.payload)
    return (call.with_retries(job) if call else job).last_error or "-"


def _when(job: Job, reason: WaitReason | None, standing: str, now: int) -> str:
    parts = []
    if standing != "delayed":
        moment, word = since(job, standing), _WORDS[standing]
        parts.append(word if moment is None else f"{word} {until(moment, now)}")
    if reason:
        parts.append(f"waiting for {reason}")
        if reason.until is not None and standing != "processing":
            parts.append(f"{reason.until_label} {until(reason.until, now)}")
    return ", ".join(parts)


def _fields(job: Job, reason: WaitReason | None, now: int) -> Iterable[tuple[str, str]]:
    def moment(time: int | None) -> str:
        return "-" if time is None else f"{iso_time(time)}  ({until(time, now)})"

    yield "id", str(job.id)
    if ref := ref_of(job):
        yield "ref", shown(ref_id(ref))
    yield "state", state_label(state := shown_state(job.standing(now), reason))
    call = call_in(job.payload)
    yield "deliveries" if call else "attempts", f"{job.attempts} of {job.max_attempts}"
    if call:
        yield "retries", str(call.retries)
    yield "priority", str(job.priority)
    yield "created", moment(job.created_at)
    yield "ready", moment(due_time(job, reason, now))
    if reason:
        end = "" if reason.until is None else f", {reason.until_label} {moment(reason.until)}"
        yield "waiting for", shown(reason.text) + end
        if reason.blocker:
            yield "blocked by", ref_id(reason.blocker)
    yield "expires", moment(job.expires_at)
    yield "worker", "-" if job.worker_id is None else shown(job.worker_id)
    yield "claimed", moment(job.claimed_at)
    if job.state is JobState.DEAD:
        yield "died", moment(job.died_at)
    else:
        yield "claim expires", moment(job.claim_expires_at)
    options = (
        f"visibility timeout {job.visibility_timeout_s} s, backoff from {job.backoff_base_s} s"
    )
    kept = job.dead_letter_retention_s
    yield "options", f"{options}, kept {'for ever' if kept is None else f'{kept} s'} once dead"
    for name, value in (job.headers or {}).items():
        yield "header", shown(f"{name}={value}")
    if state != "held":  # Its last error only repeats the reason.
        yield "last error", lines(_last_error(job))
