"""Find the queues, streams and schedules that need attention, for `doctor` and the status page."""

from __future__ import annotations

import json
import shlex
from typing import TYPE_CHECKING, Final, Literal

from attrs import frozen

from alkstore_core._display.formatting import age, some
from alkstore_core._state import keys
from alkstore_core._state.flows.holds import COUNTED, list_held
from alkstore_core._state.task_names import TaskNames
from alkstore_core._state.waits import locate_waits, read_waits
from alkstore_core._store.records import PAGE, OptionalRecords, Records, ref_of
from alkstore_core._store.trims import consumer_key
from alkstore_core.fleet._blocked import longest_blocked
from alkstore_core.fleet._causes import Cause, Causes
from alkstore_core.fleet._fleet import Fleet, OptionalFleet
from alkstore_core.fleet._reasons import explain
from alkstore_core.support.names import backing_queue
from alkstore_core.support.stored_names import (
    DUE_PREFIX,
    FAILED_BRANCH_PREFIX,
    GROUP_HEADER,
    KEY_HEADER,
    MISSED_PREFIX,
    PARENT_HEADER,
    TRIMMED_PREFIX,
)
from alkstore_core.tasks._schedules.control import deleted_tasks

if TYPE_CHECKING:
    from collections.abc import Iterator

    from alkstore_core.overview import Overview, QueueOverview
    from alkstore_core.store import Store

MAX_AGE_S: Final = 300
MAX_LAG: Final = 1000
LATE_S: Final = 90
"""How overdue a schedule must be to get a warning. Replacing a killed scheduler can take 60 s."""

_CHECK_BLOCKER: Final = (
    "check the job in its way; if it hangs, cancel it, and restart its worker if it still runs"
)
_BLOCKED_BY_HOLD: Final = {
    GROUP_HEADER: "its group",
    KEY_HEADER: "its unique key",
    PARENT_HEADER: "its parent",
}
_START_SCHEDULER: Final = "start a worker that runs schedules"


@frozen
class Attention:
    """One thing that an operator should look at."""

    kind: Literal["queue", "outbox", "schedule", "stream"]
    name: str
    code: str
    """Scripts may rely on it, so it must not change between releases."""
    severity: Literal["info", "warning"]
    text: str
    advice: str = ""
    commands: tuple[str, ...] = ()
    """The arguments of the `alkstore` commands that follow the advice."""
    blocker: str | None = None
    """The ref of the job in the way."""
    is_minor: bool = False
    """Whether it is probably harmless, or another finding says the same."""
    job: str | None = None
    """The ref of the job that it is about."""


async def needs_attention(store: Store, seen: Overview) -> list[Attention]:
    """Return the findings that are not minor, warnings first."""
    found = await check_queues(store, seen, MAX_AGE_S)
    found += [*check_streams(seen, MAX_LAG), *await check_schedules(store, seen)]
    found += await check_trims(store, seen)
    return sorted((each for each in found if not each.is_minor), key=lambda e: e.severity == "info")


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
    found: list[Attention] = []
    for name, queue in parts:
        # A task that no worker has declared yet is known only by its jobs.
        is_task = causes.takers.get(name) == [] and await causes.names.has_task_job(name)
        own = causes.of(name, is_task=is_task) if queue.stats.ready else []
        found += _check_queue(queue, own, max_age, has_reports=causes.servers is not None)
    active = {name for name, queue in parts if not queue.paused}
    blocked = (await longest_blocked(store)).values()
    stuck = [(job, waited) for job, waited in blocked if waited > max_age and job.queue in active]
    reasons = await explain(store, [job for job, _ in stuck])
    for (job, waited), reason in zip(stuck, reasons, strict=True):
        if reason is not None:
            text = f"queue {job.queue!r} has a job that has waited {age(waited)} for {reason}"
            ref = reason.blocker
            advice = _CHECK_BLOCKER if ref else ""
            found.append(
                Attention("queue", job.queue, "queue.blocked", "warning", text, advice, blocker=ref)
            )
    records, delayed = OptionalRecords(store), [name for name, q in parts if q.stats.delayed]
    return await _check_holds(records, delayed) + found + await _check_branches(records)


async def _check_holds(records: Records, queues: list[str]) -> list[Attention]:
    """Report how many jobs of each queue are held, and why the oldest of them is."""
    held, found = await list_held(records, queues), []
    reasons = await explain(records.store, [jobs[0] for jobs in held.values()])
    for (queue, jobs), reason in zip(held.items(), reasons, strict=True):
        if reason is None or reason.kind != "held":
            continue  # It has been resumed meanwhile.
        job, count = jobs[0], some(len(jobs), "held job")
        text = f"queue {queue!r} has {'at least ' * (len(jobs) == COUNTED)}{count}; job {job.id} "
        if blocked := [
            what for key, what in _BLOCKED_BY_HOLD.items() if key in (job.headers or ())
        ]:
            text += f"can block {' and '.join(blocked)}, and "
        text += f"is waiting for {reason.text:.1000}"
        advice = "after correcting the cause, use Run now on the jobs that are still held"
        fix = (f"search --queue {shlex.quote(queue)} --state held --run-now",)
        found.append(
            Attention("queue", queue, "queue.held", "warning", text, advice, fix, job=ref_of(job))
        )
    return found


async def _check_branches(records: Records) -> list[Attention]:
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
        text = f"job {located[ref].job.id} of {queue!r} is waiting, but its branch {branch!r} "
        text += f"and {count - 1:,} more have" if count > 1 else "has"
        text += f" failed: {error:.200}"
        text += f" (and at least {some(len(others), 'more job')} like it)" if others else ""
        advice = "end the waits of its other branches, or cancel it"
        found.append(Attention("queue", queue, "branch.failed", "warning", text, advice, job=ref))
    return found


def _check_queue(
    queue: QueueOverview, causes: list[Cause], max_age: int, *, has_reports: bool
) -> Iterator[Attention]:
    def finding(
        code: str, text: str, advice: str = "", *commands: str, is_minor: bool = False
    ) -> Attention:
        severity: Literal["info", "warning"]
        severity = "info" if code in {"paused", "unserved", "dead"} else "warning"
        kind, name = queue.kind, queue.name
        text = f"{kind} {name!r} {text}"
        return Attention(
            kind, name, f"queue.{code}", severity, text, advice, commands, None, is_minor
        )

    stats, flag = queue.stats, "--outbox " if queue.kind == "outbox" else ""
    ready = some(stats.ready, "ready job")
    is_late = not queue.paused and (stats.oldest_ready_age_s or 0) > max_age
    if queue.paused:
        resume = [f"resume {flag}{_operand(name)}" for name in queue.paused_by or [queue.name]]
        is_empty = not (stats.ready or stats.delayed or stats.lapsed)
        yield finding("paused", f"is paused with {ready}", "", *resume, is_minor=is_empty)
    elif stats.lapsed:
        text = f"has {some(stats.lapsed, 'expired claim')} that no worker has taken over"
        yield finding("lapsed", text, "check its workers")
    for cause in causes:
        if cause.kind == "no_worker":
            text = f"has {ready} and no live worker"
            yield finding("unserved", text, cause.advice, is_minor=is_late)
        elif cause.kind == "unreported" and has_reports and not stats.processing:
            advice = "start one, unless a worker of an older release or your own loop serves it"
            text = f"has {ready} and no live worker that reports itself"
            yield finding("unserved", text, advice, is_minor=True)
    if is_late and causes:
        cause = causes[0]
        text = f"has a job that has been ready for {age(stats.oldest_ready_age_s)}"
        yield finding("waiting", f"{text} and waits for {cause.text}", cause.advice)
    if stats.expired:
        sweep = f"sweep {flag}{shlex.quote(queue.name) if flag else _operand(queue.name)}"
        yield finding("expired", f"has {some(stats.expired, 'expired job')}", "", sweep)
    if stats.dead:
        listing = f"dead list {flag}{_operand(queue.name)}"
        yield finding("dead", f"has {some(stats.dead, 'dead job')}", "", listing)


def check_streams(seen: Overview, max_lag: int) -> list[Attention]:
    """Report the consumers with more than `max_lag` unread events."""
    return [
        Attention(
            "stream",
            stream.name,
            "stream.lag",
            "warning",
            f"consumer {consumer.name!r} of stream {stream.name!r} is "
            f"{some(consumer.lag, 'event')} behind",
            "check its process",
        )
        for stream in seen.streams
        for consumer in stream.consumers
        if consumer.lag > max_lag
    ]


async def check_trims(store: Store, seen: Overview) -> list[Attention]:
    """Report the consumers that are behind trimmed events, or have recently skipped some."""
    places = {
        consumer_key(prefix, stream.name, consumer.name): (stream, consumer)
        for stream in seen.streams
        for consumer in stream.consumers
        for prefix in (MISSED_PREFIX, TRIMMED_PREFIX)
    }
    found: dict[tuple[str, str], Attention] = {}
    async for stored in OptionalRecords(store).get_many(list(places)):
        (stream, consumer), last = places[stored.key], json.loads(stored.value)
        # A trim writes its record first, and may have failed before it deleted the event.
        is_deleted = not stream.bounds.count or stream.bounds.first > last
        text = f"consumer {consumer.name!r} of stream {stream.name!r} "
        if has_skipped := stored.key.startswith(MISSED_PREFIX):
            text += f"has skipped events up to offset {last}, which were trimmed"
        elif is_deleted and consumer.offset < last:
            text += f"has saved offset {consumer.offset}, but events up to {last} were trimmed"
        else:
            continue
        advice = "trim only as far as the slowest consumer"
        # A consumer that is only behind may be retired, or have read the events without saving.
        if has_skipped or (stream.name, consumer.name) not in found:
            found[stream.name, consumer.name] = Attention(
                "stream",
                stream.name,
                "stream.trimmed",
                "warning" if has_skipped else "info",
                text,
                advice,
            )
    return [found[names] for names in sorted(found)]


async def check_schedules(store: Store, seen: Overview) -> list[Attention]:
    """Report the late schedules of all three kinds."""

    def check(what: str, name: str, due: int, advice: str, *fix: str, more: str = "") -> None:
        if seen.at - due > LATE_S:
            text = f"{what} {name!r} was due {age(seen.at - due)} ago{more}"
            late.append(Attention("schedule", name, "schedule.late", "warning", text, advice, fix))

    late: list[Attention] = []
    for schedule in seen.schedules:
        check("schedule", schedule.name, schedule.next_fire_at, _START_SCHEDULER)
    deleted = await deleted_tasks(OptionalRecords(store))
    for task in await OptionalFleet(store).periodic():
        if not task.paused and task.name not in deleted:
            check("periodic task", task.name, task.next_run_at, *_start_or_remove(task.name))
    # An application may save a schedule for each of its users. Read them only if the first in
    # their index is late, and report them together.
    first = await OptionalRecords(store).reader().scan_records(DUE_PREFIX, "", 1)
    is_late = first and seen.at - keys.due_time(first[0].key) > LATE_S
    saved = await Fleet(store).task_schedules() if is_late else []
    if overdue := [s for s in saved if not s.paused and seen.at - s.next_run_at > LATE_S]:
        worst = min(overdue, key=lambda each: each.next_run_at)
        more = f" ({len(overdue) - 1} more are late)" if overdue[1:] else ""
        check("task schedule", worst.name, worst.next_run_at, _START_SCHEDULER, more=more)
    return late


async def check_scheduled_tasks(store: Store) -> list[Attention]:
    """Report the tasks that have a saved schedule but no worker. This reads every schedule."""
    saved = await OptionalFleet(store).task_schedules()
    names = {s.task: s.name for s in reversed(saved) if not s.paused}
    found = []
    for task in sorted(await (await TaskNames.read(store)).undeclared(names)) if names else ():
        name = names[task]
        text = f"no worker declares the task {task!r} of schedule {name!r}"
        advice, fix = _start_or_remove(name)
        found.append(
            Attention("schedule", name, "schedule.undeclared", "warning", text, advice, (fix,))
        )
    return found


def _start_or_remove(name: str) -> tuple[str, str]:
    return "start its worker, or remove it if you deleted it", f"schedules remove {_operand(name)}"


def _operand(name: str) -> str:
    """Quote a name for the shell, adding `--` if it looks like an option."""
    return f"-- {shlex.quote(name)}" if name.startswith("-") else shlex.quote(name)
