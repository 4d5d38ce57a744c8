"""The checks of `doctor`. Each check reports the problems it finds, or a single "ok" result."""

from __future__ import annotations

import asyncio
import shlex
import statistics
import time
import uuid
from typing import TYPE_CHECKING, Final, Literal

from attrs import frozen

from alkstore_core import DatabaseError, NotSupported
from alkstore_core._state.task_names import TaskNames
from alkstore_core.cli._open_store import source_of
from alkstore_core.cli._render.numbers import age, some
from alkstore_core.cli._target import suggested
from alkstore_core.fleet import Fleet
from alkstore_core.overview import overview
from alkstore_core.support.names import split_task_queue

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Container, Iterable, Iterator

    from alkstore_core import Store
    from alkstore_core.fleet import PeriodicTask
    from alkstore_core.overview import Overview, QueueOverview
    from alkstore_core.worker import TaskSchedule

Severity = Literal["ok", "info", "warning", "error"]

READS: Final = 5
WAKE_WITHIN_S: Final = 5.0
SKEW_S: Final = 2
"""The smallest clock difference to report. Times are whole seconds, so 1 s may be just rounding."""

SERVED_WITHIN_S: Final = 2.5
"""How long to wait for a worker to take over an expired claim. Idle workers poll every second."""

LATE_S: Final = 90
"""How overdue a schedule must be to get a warning. Replacing a killed scheduler can take 60 s."""

_PROBE: Final = "alkstore-doctor:"


@frozen
class Result:
    """What one check found. Scripts may rely on `code`, so it must not change between releases."""

    code: str
    severity: Severity
    message: str


@frozen(kw_only=True)
class Bounds:
    """The thresholds for warnings: `--max-age` in seconds and `--max-lag` in events."""

    max_age: int
    max_lag: int


async def examine(store: Store, bounds: Bounds) -> AsyncIterator[Result]:
    """Run every check in order. A database error becomes an "error" result."""
    checks = (
        ("latency", _latency),
        ("clock", _clock),
        ("notify", _notify),
        ("diagnose", _diagnose),
    )
    for code, check in checks:
        try:
            for result in await check(store):
                yield result
        except DatabaseError as error:
            yield Result(code, "error", str(error))
    try:
        seen = await overview(store)
        lapsed = {(q.kind, q.name) for q in _parts(seen) if q.stats.lapsed}
        if lapsed:
            await asyncio.sleep(SERVED_WITHIN_S)
            seen = await overview(store)
        unserved = await _unserved(store, seen)
        periodic, saved = await _task_schedules(store)
        rest = [*check_streams_and_schedules(seen, bounds, periodic, saved)]
        rest += await _undeclared(store, saved)
    except DatabaseError as error:
        yield Result("overview", "error", str(error))
        return
    for result in (*check_queues(seen, bounds, lapsed), *unserved, *rest):
        yield result


async def _task_schedules(store: Store) -> tuple[list[PeriodicTask], list[TaskSchedule]]:
    try:
        periodic, saved = await Fleet(store).periodic(), await Fleet(store).task_schedules()
    except NotSupported:
        return [], []
    return [p for p in periodic if not p.paused], [s for s in saved if not s.paused]


async def _undeclared(store: Store, saved: list[TaskSchedule]) -> list[Result]:
    names = {each.task: each.name for each in reversed(saved)}
    unknown = await (await TaskNames.read(store)).undeclared(names) if names else ()
    return [
        Result(
            "schedule.undeclared",
            "warning",
            f"no worker declares the task {task!r} of schedule {names[task]!r}; start its worker, "
            f"or if you deleted it: {suggested('schedules remove')} {_operand(names[task])}",
        )
        for task in sorted(unknown)
    ]


async def _unserved(store: Store, seen: Overview) -> list[Result]:
    """Report the queues that have ready jobs but no live worker.

    This is only "info": an application's own claim loop may serve a queue without being listed.
    """
    try:
        workers = await Fleet(store).workers()
    except NotSupported:
        return []
    served = {queue.name for worker in workers for queue in worker.queues if not queue.stopping}
    # A worker reports each task under one name: `TASK@QUEUE`, with the task's default queue. The
    # task's jobs may be in other queues too, so compare only the task names.
    tasks = {split_task_queue(name)[0] for name in served}
    return [
        Result(
            "queue.unserved",
            "info",
            f"{queue.kind} {queue.name!r} has {some(queue.stats.ready, 'ready job')} and no live "
            "worker; start one, unless a 0.1 worker or your own claim loop serves it",
        )
        for queue in seen.queues
        if queue.stats.ready
        and not (queue.parts and queue.name in tasks)
        and source_of(store, queue.name, outbox=queue.kind == "outbox").name not in served
    ]


async def _latency(store: Store) -> list[Result]:
    times = []
    for _ in range(READS):
        began = time.perf_counter()
        await store.locks()
        times.append(time.perf_counter() - began)
    return [Result("latency", "ok", f"a read takes {_ms(statistics.median(times))}")]


async def _clock(store: Store) -> list[Result]:
    before = int(time.time())
    there = await store.now()
    return [check_skew(there, before, int(time.time()))]


def check_skew(there: int, before: int, after: int) -> Result:
    """Compare the database's time, `there`, with local times read just `before` and `after` it."""
    skew = there - after if there > after else min(there - before, 0)
    if abs(skew) < SKEW_S:
        return Result("clock", "ok", "the database clock matches this machine's")
    way = "ahead of" if skew > 0 else "behind"
    return Result(
        "clock",
        "warning",
        f"the database clock is {age(abs(skew))} {way} this machine's; a run_at computed here "
        "will be off by that much",
    )


async def _notify(store: Store) -> list[Result]:
    channel = f"{_PROBE}{uuid.uuid4().hex}"
    try:
        wakes = await store.listen(channel)
    except NotSupported:
        return [Result("notify", "ok", "the store polls for changes, so listen() is unavailable")]
    async with wakes:
        began = time.perf_counter()
        await store.notify(channel)
        try:
            async with asyncio.timeout(WAKE_WITHIN_S):
                wake = await wakes.recv()
        except TimeoutError:
            wake = None
        took = time.perf_counter() - began
    if wake is None:
        return [
            Result(
                "notify",
                "error",
                f"a test notification did not arrive within {age(int(WAKE_WITHIN_S))}; idle "
                "workers may start new jobs late",
            )
        ]
    return [Result("notify", "ok", f"a test notification arrived in {_ms(took)}")]


async def _diagnose(store: Store) -> list[Result]:
    found = await store.diagnose()
    results = [] if found else [Result("diagnose", "ok", "the engine reports no problems")]
    # Advisories are warnings about the installed software rather than the database. `diagnose()`
    # leaves them out, so add them here.
    found = [*found, *getattr(store, "advisories", list)()]
    return results + [Result(finding.code, finding.severity, finding.message) for finding in found]


def check_queues(
    seen: Overview, bounds: Bounds, lapsed: Container[tuple[str, str]]
) -> Iterator[Result]:
    """Report problems of queues and outboxes.

    `lapsed` has the kind and name of each queue that had expired claims in an earlier snapshot.
    Only those queues get a warning about expired claims.
    """
    found = [result for queue in _parts(seen) for result in _check_queue(queue, bounds, lapsed)]
    yield from found
    if all(result.severity == "info" for result in found):
        yield Result("queues", "ok", "no job in an active queue has waited longer than --max-age")


def _parts(seen: Overview) -> list[QueueOverview]:
    """List the queues to check, splitting each task into one entry per named queue that it uses.

    Tasks are split because each `TASK@QUEUE` can be paused separately. Named queues without tasks
    are listed too.
    """
    idle = [queue for queue in seen.named_queues if not queue.parts]
    return [part for queue in (*seen.queues, *idle) for part in queue.parts or (queue,)]


def _check_queue(
    queue: QueueOverview, bounds: Bounds, lapsed: Container[tuple[str, str]]
) -> Iterator[Result]:
    stats, who = queue.stats, f"{queue.kind} {queue.name!r}"
    outbox, operand = queue.kind == "outbox", _operand(queue.name)
    if queue.paused:
        resume = suggested("resume --outbox" if outbox else "resume")
        fix = "; ".join(f"{resume} {_operand(name)}" for name in queue.paused_by or [queue.name])
        text = f"{who} is paused with {some(stats.ready, 'ready job')}: {fix}"
        yield Result("queue.paused", "info", text)
    elif stats.lapsed and (queue.kind, queue.name) in lapsed:
        claims = some(stats.lapsed, "expired claim")
        text = f"{who} has {claims} that no worker has taken over; check its workers"
        yield Result("queue.lapsed", "warning", text)
    if not queue.paused and (stats.oldest_ready_age_s or 0) > bounds.max_age:
        waiting = age(stats.oldest_ready_age_s)
        text = f"{who} has a job that has been ready for {waiting}; start more workers"
        yield Result("queue.waiting", "warning", text)
    if stats.expired:
        what = f"--outbox {shlex.quote(queue.name)}" if outbox else operand
        expired = some(stats.expired, "expired job")
        text = f"{who} has {expired}; run: {suggested('sweep')} {what}"
        yield Result("queue.expired", "warning", text)
    if stats.dead:
        what = f"--outbox {operand}" if outbox else operand
        text = f"{who} has {some(stats.dead, 'dead job')}: {suggested('dead list')} {what}"
        yield Result("queue.dead", "info", text)


def check_streams_and_schedules(
    seen: Overview,
    bounds: Bounds,
    periodic: Iterable[PeriodicTask] = (),
    saved: Iterable[TaskSchedule] = (),
) -> Iterator[Result]:
    """Check for lagging consumers and late schedules."""
    behind = [
        Result(
            "stream.lag",
            "warning",
            f"consumer {consumer.name!r} of stream {stream.name!r} is "
            f"{some(consumer.lag, 'event')} behind; check its process",
        )
        for stream in seen.streams
        for consumer in stream.consumers
        if consumer.lag > bounds.max_lag
    ]
    yield from behind or [
        Result("streams", "ok", "no consumer is more than --max-lag events behind")
    ]
    late = [
        Result(
            "schedule.late",
            "warning",
            f"schedule {schedule.name!r} was due {age(seen.at - schedule.next_fire_at)} ago; "
            "start a worker that runs schedules",
        )
        for schedule in seen.schedules
        if seen.at - schedule.next_fire_at > LATE_S
    ]
    late += [
        Result(
            "schedule.late",
            "warning",
            f"periodic task {task.name!r} was due {age(seen.at - task.next_run_at)} ago; start "
            f"its worker, or if you deleted it: "
            f"{suggested('schedules remove')} {_operand(task.name)}",
        )
        for task in periodic
        if seen.at - task.next_run_at > LATE_S
    ]
    # An application may save a schedule for each of its users, so report those together.
    if overdue := [each for each in saved if seen.at - each.next_run_at > LATE_S]:
        first = min(overdue, key=lambda each: each.next_run_at)
        others = f" ({len(overdue) - 1} more are late)" if overdue[1:] else ""
        text = (
            f"task schedule {first.name!r} was due {age(seen.at - first.next_run_at)} ago{others}"
        )
        late.append(
            Result("schedule.late", "warning", f"{text}; start a worker that runs schedules")
        )
    yield from late or [Result("schedules", "ok", f"no schedule is more than {LATE_S} s late")]


def _operand(name: str) -> str:
    """Quote a name for the shell, adding `--` if it looks like an option."""
    return f"-- {shlex.quote(name)}" if name.startswith("-") else shlex.quote(name)


def _ms(seconds: float) -> str:
    return f"{seconds * 1000:.1f} ms"
