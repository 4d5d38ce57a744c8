"""The checks of `doctor`. Each check reports the problems it finds, or a single "ok" result."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import statistics
import time
import uuid
from typing import TYPE_CHECKING, Any, Final, Literal

from attrs import frozen

from alkstore_core import DatabaseError, NotSupported
from alkstore_core._state.celery_messages import uncounted_failures
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import OptionalRecords
from alkstore_core._tasks.schedules.control import scan_schedules
from alkstore_core.cli._render.findings import message_of
from alkstore_core.cli._render.numbers import age
from alkstore_core.fleet._checks.attention import list_findings
from alkstore_core.fleet._checks.schedules import LATE_S, check_scheduled_tasks
from alkstore_core.fleet._checks.scope import parts_of
from alkstore_core.fleet._findings import FleetFinding, worst_first
from alkstore_core.overview import overview
from alkstore_core.support.capabilities import has_advisories
from alkstore_core.support.stored_names import SCHEDULE_PREFIX

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable

    from alkstore_core import Store

Severity = Literal["ok", "info", "warning", "error"]

READS: Final = 5
WAKE_WITHIN_S: Final = 5.0
SKEW_S: Final = 2
"""The smallest clock difference to report. Times are whole seconds, so 1 s may be just rounding."""

SERVED_WITHIN_S: Final = 2.5
"""How long to wait for a worker to take over an expired claim. Idle workers poll every second."""

_PROBE: Final = "alkstore-doctor:"


@frozen
class Result:
    """What one check found. Scripts may rely on `code`, so it must not change between releases."""

    code: str
    severity: Severity
    message: str
    finding: FleetFinding | None = None


async def examine(store: Store, max_age: int, max_lag: int) -> AsyncIterator[Result]:
    """Run every check in order. A database error becomes an "error" result."""
    checks: tuple[tuple[str, Callable[[Store], Awaitable[list[Result]]]], ...] = (
        ("latency", _latency),
        ("clock", _clock),
        ("notify", _notify),
        ("privileges", _privileges),
        ("diagnose", _advisories),
        ("overview", functools.partial(_check_work, max_age=max_age, max_lag=max_lag)),
    )
    for code, check in checks:
        try:
            for result in await check(store):
                yield result
        except DatabaseError as error:
            yield Result(code, "error", str(error))
            if code == "overview":  # The engine may know why, as when its schema is incomplete.
                with contextlib.suppress(DatabaseError):
                    for each in await store.diagnose():
                        yield Result(each.code, each.severity, each.message)


async def _check_work(store: Store, max_age: int, max_lag: int) -> list[Result]:
    seen = await overview(store)
    # Warn only about claims that are still expired after the workers have had time to notice.
    if lapsed := {(q.kind, q.name) for q in parts_of(seen) if q.stats.lapsed}:
        await asyncio.sleep(SERVED_WITHIN_S)
        seen = await overview(store)
    found = [
        each
        for each in await list_findings(store, seen, max_age, max_lag)
        if each.code != "queue.lapsed" or (each.subject.kind, each.subject.name) in lapsed
    ]
    # The other tools read only the first task schedules.
    saved = [each async for each in scan_schedules(OptionalRecords(store), SCHEDULE_PREFIX)]
    undeclared = await check_scheduled_tasks(await TaskNames.read(store), saved) if saved else []
    found = worst_first(dict.fromkeys((*found, *undeclared)), seen.at)
    results = [Result(each.code, each.severity, message_of(each), each) for each in found]
    if not any(each.subject.kind == "database" for each in found):
        results.insert(0, Result("diagnose", "ok", "the engine reports no problems"))
    for code, kinds, all_is_well in (
        (
            "queues",
            ("queue", "outbox", "worker"),
            "no job in an active queue has waited longer than --max-age",
        ),
        ("streams", ("stream",), "no consumer is more than --max-lag events behind"),
        ("schedules", ("schedule",), f"no schedule is more than {LATE_S} s late"),
    ):
        own = [each for each in found if each.subject.kind in kinds or each.code == "overview"]
        if all(each.severity == "info" for each in own):
            results.append(Result(code, "ok", all_is_well))
    if note := await uncounted_failures(store, max([0, *(q.stats.dead for q in seen.queues)])):
        results.append(Result("celery.uncounted", "info", note))
    return results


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


async def _privileges(store: Store) -> list[Result]:
    """Report missing privileges. Other tools do not, because they often have a read-only role."""
    engine: Any = OptionalRecords(store).runtime.engine
    problem = await engine.missing_privileges() if hasattr(engine, "missing_privileges") else None
    return [] if problem is None else [Result("privileges", "warning", problem)]


async def _advisories(store: Store) -> list[Result]:
    """Return the engine's notes about the installed software, which `diagnose()` leaves out."""
    found = store.advisories() if has_advisories(store) else ()
    return [Result(finding.code, finding.severity, finding.message) for finding in found]


def _ms(seconds: float) -> str:
    return f"{seconds * 1000:.1f} ms"
