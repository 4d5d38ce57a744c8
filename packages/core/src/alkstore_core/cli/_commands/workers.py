"""The `workers` command, which lists the live worker processes."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import attrs
import click
from rich.text import Text

from alkstore_core._state.frameworks import call_in
from alkstore_core._state.serving import SILENT_S
from alkstore_core._state.started import read_started
from alkstore_core._store.records import Records
from alkstore_core.cli._errors import say
from alkstore_core.cli._open_store import opened
from alkstore_core.cli._params import json_option, url_option
from alkstore_core.cli._render.escaping import shown
from alkstore_core.cli._render.findings import attention_section
from alkstore_core.cli._render.numbers import age, count, until
from alkstore_core.cli._render.output import emit, show
from alkstore_core.cli._render.tables import Column, Sheet
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._checks.attention import findings_by_worker
from alkstore_core.support.names import outbox_behind

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.fleet import FleetFinding, WorkerInfo, WorkerQueue

    Named = dict[str, list[FleetFinding]]

_PROCESS: Final = Column("process", long=True, wrap=True)


@click.command()
@json_option
@url_option
async def workers(url: str | None, *, as_json: bool) -> None:
    """List live workers, their queues, consumers and running jobs.

    "succeeded" and "failed" count the attempts of about the last 15 minutes. A process that a
    finding names is marked with the finding's code.

    Of a worker with more than five queues and tasks, only the busiest are named; --json has all.

    A killed worker stays listed for up to 45 seconds. Your own claim loops are not listed.
    """
    async with opened(url) as store:
        started = (await read_started(Records(store))).values()
        tasks = {job.id: call.task for job in started if (call := call_in(job.payload))}
        found = await Fleet(store).workers()
        named, now = await findings_by_worker(store, found), await store.now()
    if as_json:
        fields = [attrs.asdict(worker) | {"findings": _codes(named, worker)} for worker in found]
        emit({"at": now, "workers": fields})
    elif found:
        # A process's last error may be another than the one that it is marked for.
        if findings := [*dict.fromkeys(each for own in named.values() for each in own)]:
            show(*attention_section(findings), Text())
        _show_workers(found, named, now)
        _show_consumers(found)
        _show_errors(found, now)
        _show_jobs(found, tasks, now)
    else:
        say("no live workers")


def _codes(named: Named, worker: WorkerInfo) -> list[str]:
    return sorted({each.code for each in named.get(worker.id, ())})


def _process(worker: WorkerInfo, codes: Sequence[str] = ()) -> Text:
    name = Text(shown(f"{worker.host}:{worker.pid}"))
    return name.append(f" ({', '.join(codes)})", "yellow") if codes else name


def _show_workers(found: Sequence[WorkerInfo], named: Named, now: int) -> None:
    columns = [_PROCESS]
    columns += [Column(title, right=True) for title in ("uptime", "seen", "succeeded", "failed")]
    columns.append(Column("queues (running/limit)", long=True, wrap=True))
    rows = [
        (
            _process(worker, _codes(named, worker)),
            age(now - worker.started_at),
            (until(worker.seen_at, now) if worker.seen_at < now else "now") + _silence(worker, now),
            "-" if worker.succeeded is None else count(worker.succeeded),
            "-" if worker.failed is None else count(worker.failed),
            _loads(worker.queues),
        )
        for worker in found
    ]
    show(Sheet("Workers", columns, rows))


def _silence(worker: WorkerInfo, now: int) -> str:
    return " (may have died)" if now - worker.seen_at > SILENT_S else ""


def _show_consumers(found: Sequence[WorkerInfo]) -> None:
    if rows := [(_process(worker), *names) for worker in found for names in worker.consumers]:
        columns = [Column(title, long=True, wrap=True) for title in ("stream", "consumer")]
        show(Text(), Sheet("Consumers", [_PROCESS, *columns], rows))


def _show_errors(found: Sequence[WorkerInfo], now: int) -> None:
    rows = [
        (_process(worker), f"{age(now - worker.last_failed_at)} ago", worker.last_error or "-")
        for worker in found
        if worker.last_failed_at is not None
    ]
    if rows:
        columns = [_PROCESS, Column("when", right=True), Column("error", long=True, wrap=True)]
        show(Text(), Sheet("Last errors", columns, rows))


def _show_jobs(found: Sequence[WorkerInfo], tasks: dict[int, str], now: int) -> None:
    jobs = [
        (
            _process(w).append(_silence(w, now), "yellow"),
            _label(job.queue) + (f" ({tasks[job.id]})" if job.id in tasks else ""),
            str(job.id),
            str(job.attempt),
            age(now - job.started_at),
        )
        for w in found
        for job in w.jobs
    ]
    if jobs:
        columns = [_PROCESS, Column("queue", long=True, wrap=True)]
        columns += [Column(title, right=True) for title in ("id", "attempt", "running for")]
        show(Text(), Sheet("Running jobs", columns, jobs))


def _label(queue: str) -> str:
    outbox = outbox_behind(queue)
    return queue if outbox is None else f"outbox {outbox}"


def _loads(queues: Sequence[WorkerQueue]) -> str:
    """Format a worker's queues, each with its running jobs and concurrency limit.

    If there are more than five queues, list the five busiest and only count the rest.
    """
    most = 5
    if len(queues) <= most:
        return ", ".join(map(_load, queues))
    busy = sorted((queue for queue in queues if queue.running), key=lambda queue: -queue.running)
    parts = [_load(queue) for queue in busy[:most]]
    if busy[most:]:
        parts.append(f"{len(busy) - most} more busy")
    if idle := [queue for queue in queues if not queue.running]:
        stopping = " (stopping)" if any(queue.stopping for queue in idle) else ""
        parts.append(f"{len(idle)} idle{stopping}")
    return ", ".join(parts)


def _load(queue: WorkerQueue) -> str:
    stopping = ", stopping" if queue.stopping else ""
    return f"{_label(queue.name)} ({queue.running}/{queue.concurrency}{stopping})"
