"""Find the schedules whose runs die."""

from __future__ import annotations

import json
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._display.formatting import age
from alkstore_core._state.statistics.setbacks import first_line
from alkstore_core._state.timetable import timetable_for
from alkstore_core._store.job_records.run_outcomes import follow_runs, job_keys, since_success
from alkstore_core._store.job_records.schedule_runs import queue_schedule
from alkstore_core._store.records import PAGE
from alkstore_core._tasks.schedules.stored import read_schedules
from alkstore_core.errors import AlkstoreError
from alkstore_core.fleet._findings import FleetFinding, Subject, operand
from alkstore_core.support.policy.interval import parse_every
from alkstore_core.support.stored_names import (
    DEAD_RUN_PREFIX,
    LAST_RUN_PREFIX,
    QUEUE_SCHEDULE,
    SCHEDULE_PREFIX,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._store.job_records.run_outcomes import RunDeath
    from alkstore_core._tasks.schedules.stored import Schedule
    from alkstore_core.fleet._checks.scope import Scope

IN_A_ROW: Final = 3
"""Fewer deaths may be chance. `worth_following` keeps this many."""
SOON_S: Final = 3600
"""If the next run is further away than this, it does not make up for a dead one."""
RARE: Final = 0.1
MOST_READ: Final = 4 * PAGE
"""How many dead runs are searched for those of task schedules."""


class _Candidate(NamedTuple):
    """A schedule of any kind."""

    key: str
    name: str
    label: str
    spec: str
    group: str
    """Those with the same value share a finding."""


async def check_failing(
    scope: Scope, periodic: Sequence[Schedule], sample: Sequence[Schedule]
) -> list[FleetFinding]:
    """Report each schedule whose runs have died since its last success.

    `sample` has the first task schedules.
    """
    records = scope.records
    if not (dead := await records.reader().scan_previews(DEAD_RUN_PREFIX, "", MOST_READ, 1)):
        return []
    jobs = [each.record.key.removeprefix(DEAD_RUN_PREFIX) for each in dead]
    candidates = _candidates(scope, [*periodic, *await _task_schedules_of(scope, jobs)])
    by_key = {LAST_RUN_PREFIX + each.key: each for each in candidates}
    last_runs = {each.key: json.loads(each.value) async for each in records.get_many([*by_key])}
    groups: dict[str, dict[_Candidate, list[RunDeath]]] = defaultdict(dict)
    for key, runs in (await follow_runs(records.reader(), last_runs)).items():
        schedule, deaths = by_key[key], sorted(r.death for r in since_success(runs) if r.death)
        has_lasted = bool(deaths) and scope.is_old(deaths[0].at)
        if has_lasted and (len(deaths) >= IN_A_ROW or _is_infrequent(schedule, deaths[-1].at)):
            groups[schedule.group][schedule] = deaths
    is_partial = len(dead) == MOST_READ
    counts = Counter(each.task for each in sample)
    failing = [group for task, group in groups.items() if not _is_rare(group, counts[task])]
    return [_failing(group, scope.seen.at, is_partial=is_partial) for group in failing]


async def _task_schedules_of(scope: Scope, jobs: Sequence[str]) -> list[Schedule]:
    opened = scope.records.get_many([job_keys(job)[0] for job in jobs])
    keys = {json.loads(each.value) or "" async for each in opened}
    return await read_schedules(scope.records, [k for k in keys if k.startswith(SCHEDULE_PREFIX)])


def _candidates(scope: Scope, schedules: Sequence[Schedule]) -> list[_Candidate]:
    found = []
    for each in schedules:
        if each.exists and not each.paused:
            group = each.key if each.is_periodic else each.task
            found.append(_Candidate(each.key, each.name, each.label, each.spec, group))
    for plain in scope.seen.schedules:
        key = queue_schedule(plain.name)
        found.append(_Candidate(key, plain.name, f"schedule {plain.name!r}", plain.spec, key))
    return found


def _is_infrequent(schedule: _Candidate, died_at: int) -> bool:
    try:
        if schedule.key.startswith(QUEUE_SCHEDULE):
            return parse_every(schedule.spec) > SOON_S
        timetable = timetable_for(schedule.spec, 1)
        first = last = timetable.next_after(died_at)
        for _ in range(IN_A_ROW):
            last = timetable.next_after(last)
    except (AlkstoreError, ValueError):  # This host may lack the time zone.
        return False
    # A schedule that runs all through office hours is frequent, even on Friday evening.
    return first - died_at > SOON_S and last - first > IN_A_ROW * SOON_S


def _is_rare(group: dict[_Candidate, list[RunDeath]], schedules: int) -> bool:
    """Return whether a few of a task's many schedules have each had only one dead run."""
    return len(group) < schedules * RARE and all(len(each) == 1 for each in group.values())


def _failing(
    group: dict[_Candidate, list[RunDeath]], now: int, *, is_partial: bool
) -> FleetFinding:
    schedule = min(group, key=lambda each: (group[each][0].at, each.name))
    first, last = group[schedule][0], group[schedule][-1]
    text = f"{schedule.label} has not succeeded since a run died {age(now - first.at)} ago"
    text += f", and another died {age(now - last.at)} ago" if last is not first else ""
    text += f" (and {len(group) - 1} more like it)" if len(group) > 1 else ""
    error = first_line(last.error)
    return FleetFinding(
        subject=Subject("schedule", schedule.name),
        code="schedule.failing",
        text=f"{text}: {error}",
        detail=error,
        count=len(group),
        is_lower_bound=is_partial and schedule.key.startswith(SCHEDULE_PREFIX),
        since=first.at,
        advice="fix the cause; then, unless a run is under way, redrive the last or run it now",
        commands=(f"run-now {operand(schedule.name)}",),
    )
