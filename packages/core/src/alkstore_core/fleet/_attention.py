"""Find the queues, streams and schedules that need attention, for `doctor` and the status page."""

from __future__ import annotations

import json
import shlex
from typing import TYPE_CHECKING, Any, Final

from attrs import evolve

from alkstore_core._display.formatting import age, some
from alkstore_core._state.flows.holds import COUNTED, PREFIX, list_held
from alkstore_core._state.waits import locate_waits, read_waits
from alkstore_core._store.records import PAGE, OptionalRecords, Records, ref_of
from alkstore_core.fleet._blocked import longest_blocked, longest_waiting_clean_ups
from alkstore_core.fleet._causes import Cause, Causes
from alkstore_core.fleet._findings import Attention, Subject, operand, worst_first
from alkstore_core.fleet._latest_deaths import Death, commonest, latest_deaths
from alkstore_core.fleet._reasons import explain
from alkstore_core.fleet._schedule_checks import check_schedules
from alkstore_core.fleet._stream_checks import check_streams
from alkstore_core.support.names import backing_queue, outbox_behind
from alkstore_core.support.stored_names import (
    FAILED_BRANCH_PREFIX,
    GROUP_HEADER,
    KEY_HEADER,
    PARENT_HEADER,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

    from alkstore_core._state.task_names import TaskNames
    from alkstore_core.overview import Overview, QueueOverview
    from alkstore_core.store import Store

MAX_AGE_S: Final = 300
MAX_LAG: Final = 1000

_CHECK_BLOCKER: Final = (
    "check the job in its way; if it hangs, cancel it, and restart its worker if it still runs"
)
_BLOCKED_BY_HOLD: Final = {
    GROUP_HEADER: "its group",
    KEY_HEADER: "its unique key",
    PARENT_HEADER: "its parent",
}


async def needs_attention(store: Store, seen: Overview) -> list[Attention]:
    """Return the findings that are not minor, worst first."""
    found = await check_queues(store, seen, MAX_AGE_S)
    found += await check_streams(store, seen, MAX_LAG)
    found += await check_schedules(store, seen)
    return worst_first((each for each in found if not each.is_minor), seen.at)


def parts_of(seen: Overview) -> list[QueueOverview]:
    """List the queues to check, splitting each task into one entry per named queue that it uses.

    Tasks are split because each `TASK@QUEUE` can be paused separately. Named queues without tasks
    are listed too.
    """
    idle = [queue for queue in seen.named_queues if not queue.parts]
    return [part for queue in (*seen.queues, *idle) for part in queue.parts or (queue,)]


async def check_queues(store: Store, seen: Overview, max_age: int) -> list[Attention]:
    """Report the problems of queues and outboxes. Jobs may wait for `max_age` seconds."""
    parts = [(backing_queue(q.name) if q.kind == "outbox" else q.name, q) for q in parts_of(seen)]
    causes = await Causes.read(Records(store), [name for name, q in parts if q.stats.ready])
    names, found = causes.names, list[Attention]()
    deaths = await latest_deaths(store, {name: q.stats.dead for name, q in parts if q.stats.dead})
    for name, queue in parts:
        stats = queue.stats
        if not (queue.paused or stats.ready or stats.lapsed or stats.expired or stats.dead):
            continue
        subject = await _subject(names, name)
        own = causes.of(name, is_task=subject.task is not None) if stats.ready else []
        found += _check_queue(
            subject, queue, own, seen.at, max_age, has_reports=causes.servers is not None
        )
        if stats.dead:
            found.append(_check_dead(subject, deaths[name], stats.dead))
    active = {name for name, queue in parts if not queue.paused}
    blocked = [*(await longest_blocked(store)).values(), *await longest_waiting_clean_ups(store)]
    stuck = [(job, waited) for job, waited in blocked if waited > max_age and job.queue in active]
    reasons = await explain(store, [job for job, _ in stuck])
    for (job, waited), reason in zip(stuck, reasons, strict=True):
        if reason is not None:
            subject = await _subject(names, job.queue)
            found.append(
                Attention(
                    subject=subject,
                    code="queue.blocked",
                    text=f"{subject} has a job that has waited {age(waited)} for {reason}",
                    detail=f"waiting for {reason}",
                    is_lower_bound=True,
                    since=seen.at - waited,
                    advice=_CHECK_BLOCKER if reason.blocker else "",
                    blocker=reason.blocker,
                )
            )
    records, delayed = OptionalRecords(store), [name for name, q in parts if q.stats.delayed]
    found += await _check_holds(records, names, delayed)
    return found + await _check_branches(records, names)


async def _subject(names: TaskNames, queue: str) -> Subject:
    """Work out whether a stored queue is an outbox, a task or a plain queue."""
    if outbox := outbox_behind(queue):
        return Subject("outbox", outbox)
    if pair := (await names.pairs([queue])).get(queue):
        return Subject("queue", queue, *pair)
    # A task that no worker has declared yet is known only by its jobs.
    is_task = queue in names.defaults or await names.has_task_job(queue)
    return Subject("queue", queue, queue if is_task else None)


def _check_dead(subject: Subject, deaths: list[Death], count: int) -> Attention:
    flag = "--outbox " if subject.kind == "outbox" else ""
    found = Attention(
        subject=subject,
        code="queue.dead",
        severity="info",
        text=f"{subject} has {some(count, 'dead job')}",
        count=count,
        commands=(f"dead list {flag}{operand(subject.name)}",),
    )
    if not deaths:
        return found  # They have been redriven or deleted meanwhile.
    example = commonest(deaths)
    return evolve(found, last_at=max(deaths).at, detail=example.error, example_id=example.job_id)


async def _check_holds(records: Records, names: TaskNames, queues: list[str]) -> list[Attention]:
    """Report how many jobs of each queue are held, and why the oldest of them is."""
    held, found = await list_held(records, queues), []
    reasons = await explain(records.store, [jobs[0] for jobs in held.values()])
    for (queue, jobs), reason in zip(held.items(), reasons, strict=True):
        if reason is None or reason.kind != "held":
            continue  # It has been resumed meanwhile.
        job, count = jobs[0], some(len(jobs), "held job")
        subject, is_cut = await _subject(names, queue), len(jobs) == COUNTED
        text = f"{subject} has {'at least ' * is_cut}{count}; job {job.id} "
        if blocked := [
            what for key, what in _BLOCKED_BY_HOLD.items() if key in (job.headers or ())
        ]:
            text += f"can block {' and '.join(blocked)}, and "
        text += f"is waiting for {reason.text:.1000}"
        found.append(
            Attention(
                subject=subject,
                code="queue.held",
                text=text,
                detail=f"{job.last_error or reason.text:.1000}".removeprefix(PREFIX),
                count=len(jobs),
                is_lower_bound=is_cut,
                since=reason.since,
                advice="after correcting the cause, use Run now on the jobs that are still held",
                commands=(f"search --queue {shlex.quote(queue)} --state held --run-now",),
                job=ref_of(job),
            )
        )
    return found


async def _check_branches(records: Records, names: TaskNames) -> list[Attention]:
    """Report each queue's oldest workflow that waits although one of its branches has failed."""
    if not (page := await records.reader().scan_records(FAILED_BRANCH_PREFIX, "", PAGE)):
        return []
    listed = {each.owner or "": each.value for each in page}
    located = await locate_waits(records, listed)
    waiting = await read_waits(records, located.values(), page[0].read_at)
    queues: dict[str, list[str]] = {}
    for ref in sorted(waiting, key=lambda ref: located[ref].job.id):
        queues.setdefault(located[ref].job.queue, []).append(ref)
    found = []
    for queue, (ref, *others) in queues.items():
        branch, error, count = json.loads(listed[ref])
        subject = await _subject(names, queue)
        text = f"job {located[ref].job.id} of {subject} is waiting, but its branch {branch!r} "
        text += f"and {count - 1:,} more have" if count > 1 else "has"
        text += f" failed: {error:.200}"
        text += f" (and at least {some(len(others), 'more job')} like it)" if others else ""
        found.append(
            Attention(
                subject=subject,
                code="branch.failed",
                text=text,
                detail=f"{branch} has failed: {error:.200}",
                count=1 + len(others),
                is_lower_bound=len(page) == PAGE,
                advice="end the waits of its other branches, or cancel it",
                job=ref,
            )
        )
    return found


def _check_queue(
    subject: Subject,
    queue: QueueOverview,
    causes: list[Cause],
    now: int,
    max_age: int,
    *,
    has_reports: bool,
) -> Iterator[Attention]:
    def finding(code: str, count: int, text: str, **more: Any) -> Attention:
        return Attention(
            subject=subject,
            code=f"queue.{code}",
            severity="info" if code in {"paused", "unserved"} else "warning",
            text=f"{subject} {text}",
            count=count,
            **more,
        )

    stats, flag = queue.stats, "--outbox " if queue.kind == "outbox" else ""
    ready = some(stats.ready, "ready job")
    waited = stats.oldest_ready_age_s or 0
    is_late = not queue.paused and waited > max_age
    if queue.paused:
        resume = tuple(f"resume {flag}{operand(name)}" for name in queue.paused_by or [queue.name])
        pending = stats.ready + stats.delayed + stats.lapsed
        text = f"is paused with {ready}"
        yield finding("paused", pending, text, commands=resume, is_minor=not pending)
    elif stats.lapsed:
        text = f"has {some(stats.lapsed, 'expired claim')} that no worker has taken over"
        yield finding("lapsed", stats.lapsed, text, advice="check its workers")
    for cause in causes:
        if cause.kind == "no_worker":
            text, is_minor = f"has {ready} and no live worker", is_late or queue.paused
            yield finding("unserved", stats.ready, text, advice=cause.advice, is_minor=is_minor)
        elif cause.kind == "unreported" and has_reports and not stats.processing:
            advice = "start one, unless a worker of an older release or your own loop serves it"
            text = f"has {ready} and no live worker that reports itself"
            yield finding("unserved", stats.ready, text, advice=advice, is_minor=True)
    if is_late and causes:
        cause = causes[0]
        text = f"has a job that has been ready for {age(waited)} and waits for {cause.text}"
        detail, since = f"waiting for {cause.text}", now - waited
        yield finding("waiting", stats.ready, text, advice=cause.advice, detail=detail, since=since)
    if stats.expired:
        sweep = f"sweep {flag}{shlex.quote(queue.name) if flag else operand(queue.name)}"
        text = f"has {some(stats.expired, 'expired job')}"
        yield finding("expired", stats.expired, text, commands=(sweep,))
