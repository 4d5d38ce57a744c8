"""Find the schedules that are late, paused or blocked, or whose task no worker has."""

from __future__ import annotations

import json
from collections import defaultdict
from typing import TYPE_CHECKING, Any, Final

from attrs import evolve

from alkstore_core._display.formatting import age
from alkstore_core._state import keys
from alkstore_core._state.last_runs import read_last_runs
from alkstore_core._store.records import PAGE
from alkstore_core._tasks.schedules.control import deleted_tasks, scan_schedules
from alkstore_core._tasks.schedules.stored import read_schedules
from alkstore_core.fleet._checks.failing_schedules import check_failing
from alkstore_core.fleet._findings import IF_IT_HANGS, FleetFinding, Subject, operand
from alkstore_core.support.stored_names import (
    DUE_PREFIX,
    PAUSED_SCHEDULE_PREFIX,
    PERIODIC_PREFIX,
    SCHEDULE_PREFIX,
    SKIPPED_PREFIX,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from alkstore_core._state.task_names import TaskNames
    from alkstore_core._tasks.schedules.stored import Schedule
    from alkstore_core.fleet._checks.scope import Scope

LATE_S: Final = 90
"""How overdue a schedule must be to get a warning. Replacing a killed scheduler can take 60 s."""
SAMPLE: Final = PAGE // 3
"""How many task schedules a check reads. An application may save one for each of its users."""

_START_SCHEDULER: Final = "start a worker that runs schedules"
_START_OR_REMOVE: Final = "start its worker, or remove it if you deleted it"


async def check_schedules(scope: Scope) -> list[FleetFinding]:
    """Report the problems of queue schedules, periodic tasks and task schedules."""
    records, now = scope.records, scope.seen.at
    periodic = [each async for each in scan_schedules(records, PERIODIC_PREFIX)]
    # A deleted task is never run again, so its schedule is overdue or paused.
    is_behind = any(each.state["next"] < now - min(LATE_S, scope.max_age) for each in periodic)
    deleted = await deleted_tasks(records) if is_behind else set()
    periodic = [each for each in periodic if each.name not in deleted]
    advice = scope.start_advice(_START_SCHEDULER)
    found = [
        _late("schedule", each.name, each.next_fire_at, now, advice=advice)
        for each in scope.seen.schedules
        if now - each.next_fire_at > LATE_S
    ]
    for each in periodic:
        if not each.paused and now - (due := each.state["next"]) > LATE_S:
            advice = scope.start_advice(_START_OR_REMOVE)
            fix = () if scope.crash_loop else (f"schedules remove {operand(each.name)}",)
            found.append(_late("periodic task", each.name, due, now, advice=advice, commands=fix))
    saved = [each async for each in scan_schedules(records, SCHEDULE_PREFIX, limit=SAMPLE)]
    found += await check_failing(scope, periodic, saved)
    if saved:
        found += await _check_due(scope)
        undeclared = await check_scheduled_tasks(scope.names, saved)
        found += [evolve(each, advice=scope.start_advice(each.advice)) for each in undeclared]
        periodic += await _read_listed(scope, PAUSED_SCHEDULE_PREFIX, SCHEDULE_PREFIX)
    return [*found, *_check_paused(scope, periodic), *await _check_skips(scope)]


async def check_scheduled_tasks(names: TaskNames, saved: Iterable[Schedule]) -> list[FleetFinding]:
    """Report the tasks of these task schedules that no worker has."""
    first: dict[str, str] = {}
    for each in saved:
        if not each.paused:
            first.setdefault(each.task, each.name)
    return [
        FleetFinding(
            subject=Subject("schedule", first[task]),
            code="schedule.undeclared",
            text=f"no worker declares the task {task!r} of schedule {first[task]!r}",
            detail=f"no worker declares task {task!r}",
            advice=_START_OR_REMOVE,
            commands=(f"schedules remove {operand(first[task])}",),
        )
        for task in (sorted(await names.undeclared(first)) if first else ())
    ]


def _late(what: str, name: str, due: int, now: int, count: int = 1, **more: Any) -> FleetFinding:
    others = f" ({count - 1} more are late)" if count > 1 else ""
    return FleetFinding(
        subject=Subject("schedule", name),
        code="schedule.late",
        text=f"{what} {name!r} was due {age(now - due)} ago{others}",
        count=count,
        since=due,
        **more,
    )


async def _check_due(scope: Scope) -> list[FleetFinding]:
    """Report the late task schedules together. Their index is sorted by time."""
    now, index = scope.seen.at, await scope.records.reader().scan_records(DUE_PREFIX, "", SAMPLE)
    late = sorted({json.loads(e.value) for e in index if now - keys.due_time(e.key) > LATE_S})
    saved = [each for each in await read_schedules(scope.records, late) if each.exists]
    overdue = [each for each in saved if not each.paused and now - each.state["next"] > LATE_S]
    if not overdue:
        return []
    worst = min(overdue, key=lambda each: each.state["next"])
    more = {"advice": scope.start_advice(_START_SCHEDULER), "is_lower_bound": len(late) == SAMPLE}
    return [_late("task schedule", worst.name, worst.state["next"], now, len(overdue), **more)]


def _check_paused(scope: Scope, schedules: list[Schedule]) -> Iterator[FleetFinding]:
    missed = [each for each in schedules if each.paused and scope.is_old(each.state["next"])]
    for first, count in _by_task(sorted(missed, key=lambda each: each.state["next"])):
        detail = f"has missed its runs for {age(scope.seen.at - first.state['next'])}"
        yield FleetFinding(
            subject=Subject("schedule", first.name),
            code="schedule.paused",
            severity="info",
            text=f"{first.label} is paused, and {detail}{_more(count)}",
            detail=f"it {detail}",
            count=count,
            is_lower_bound=len(missed) >= SAMPLE,
            since=first.state["next"],
            commands=(f"schedules resume {operand(first.name)}",),
        )


async def _check_skips(scope: Scope) -> list[FleetFinding]:
    """Report the schedules that skip their runs because an old one has not ended."""
    listed = await _read_listed(scope, SKIPPED_PREFIX)
    runs = {
        key: run
        for key, run in (await read_last_runs(scope.records, [e.key for e in listed])).items()
        if run.skipped_at and run.state in {"pending", "running"} and scope.is_old(run.at)
    }
    blocked = sorted((each for each in listed if each.key in runs), key=lambda e: runs[e.key].at)
    found = []
    for first, count in _by_task(blocked):
        run = runs[first.key]
        detail = f"its run of {age(scope.seen.at - run.at)} ago, job {run.id}, is still {run.state}"
        detail += f" after an error ({run.error:.200})" if run.error else ""
        found.append(
            FleetFinding(
                subject=Subject("schedule", first.name),
                code="schedule.blocked",
                severity="info",
                text=f"{first.label} skips its runs, because {detail}{_more(count)}",
                detail=detail,
                count=count,
                is_lower_bound=len(listed) >= SAMPLE,
                since=run.at,
                advice=f"check that job; {IF_IT_HANGS}",
                commands=(f"jobs --id {run.id} {operand(first.task)}",),
                blocker=run.ref,
            )
        )
    return found


async def _read_listed(scope: Scope, index: str, kind: str = "") -> list[Schedule]:
    """Read the first schedules whose keys follow `index` in the keys of other records."""
    page = await scope.records.reader().scan_records(index + kind, "", SAMPLE)
    found = await read_schedules(scope.records, [each.key.removeprefix(index) for each in page])
    return [each for each in found if each.exists]


def _by_task(schedules: list[Schedule]) -> list[tuple[Schedule, int]]:
    """Return the first schedule of each task and kind, and how many there are."""
    groups = defaultdict(list)
    for each in schedules:
        groups[each.is_periodic, each.task].append(each)
    return [(group[0], len(group)) for group in groups.values()]


def _more(count: int) -> str:
    return f" (and {count - 1} more like it)" if count > 1 else ""
