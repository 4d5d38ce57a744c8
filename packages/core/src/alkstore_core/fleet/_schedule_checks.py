"""Find the schedules that need attention."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from alkstore_core._display.formatting import age
from alkstore_core._state import keys
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import OptionalRecords
from alkstore_core.fleet._findings import Attention, Subject, operand
from alkstore_core.fleet._fleet import Fleet, OptionalFleet
from alkstore_core.support.stored_names import (
    DUE_PREFIX,
)
from alkstore_core.tasks._schedules.control import deleted_tasks

if TYPE_CHECKING:
    from alkstore_core.overview import Overview
    from alkstore_core.store import Store

LATE_S: Final = 90
"""How overdue a schedule must be to get a warning. Replacing a killed scheduler can take 60 s."""

_START_SCHEDULER: Final = "start a worker that runs schedules"


async def check_schedules(store: Store, seen: Overview) -> list[Attention]:
    """Report the late schedules of all three kinds."""

    def check(what: str, name: str, due: int, advice: str, *fix: str, count: int = 1) -> None:
        if seen.at - due > LATE_S:
            more = f" ({count - 1} more are late)" if count > 1 else ""
            text = f"{what} {name!r} was due {age(seen.at - due)} ago{more}"
            late.append(
                Attention(
                    subject=Subject("schedule", name),
                    code="schedule.late",
                    text=text,
                    count=count,
                    since=due,
                    advice=advice,
                    commands=fix,
                )
            )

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
        check("task schedule", worst.name, worst.next_run_at, _START_SCHEDULER, count=len(overdue))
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
            Attention(
                subject=Subject("schedule", name),
                code="schedule.undeclared",
                text=text,
                advice=advice,
                commands=(fix,),
            )
        )
    return found


def _start_or_remove(name: str) -> tuple[str, str]:
    return "start its worker, or remove it if you deleted it", f"schedules remove {operand(name)}"
