"""Bring the stored schedules of periodic tasks in line with a worker's code.

During a deploy, old and new workers may declare different schedules for one task. The record's
`since` field therefore has a start time for each of the two latest schedules.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from alkstore_core._state.timetable import ON_TIME_S
from alkstore_core._tasks.schedules.stored import overlap_options

if TYPE_CHECKING:
    from alkstore_core._state.timetable import Timetable
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.schedules.stored import Schedule

DEPLOY_S: Final = 300
"""Seconds after a change for which workers with the previous schedule are expected."""
RESYNC_S: Final = 60
"""Seconds between reads of a schedule during a deploy."""


def declared(schedule: Schedule, task: Definition, now: int, app: str | None) -> Schedule:
    """Return a task's stored schedule as this worker declares it."""
    if schedule.state:
        schedule = schedule.corrected()
    if (timetable := task.timetable) is None:
        # If the task becomes periodic again, it must not catch up on the runs in between.
        if schedule.state and not schedule.state.get("retired"):
            return schedule.changed(listed=False, retired=now)
        return schedule
    job = task.resolver.resolve()
    state: dict[str, Any] = {
        "last": schedule.state.get("last", now),
        "since": _starts(schedule, timetable, now),
        "spec": timetable.spec,
        "catch_up": timetable.catch_up,
        "using": overlap_options(schedule.key, overlap=task.overlap),
        "merges": task.overlap is None,
        "hooks": bool(task.hooks.on_enqueue),
        "queue": task.engine_queue(),
        "priority": task.priority,
        "options": {
            "max_attempts": job.max_attempts,
            "visibility_timeout_s": job.visibility_timeout_s,
            "backoff_base_s": job.backoff_base_s,
            "dead_letter_retention_s": job.dead_letter_retention_s,
        },
        "listed": True,
        "app": app,
    }
    return schedule._replace(state=state)


def next_read(schedule: Schedule, now: int) -> int | None:
    """Return when to read a periodic task's record again, or `None` to wait for a notice."""
    state = schedule.state
    times: list[int] = [state["next"]] if schedule.exists and not schedule.paused else []
    # Workers with different code can each rewrite the record, so poll until the deploy is over.
    retired = state.get("retired")
    if now - retired <= DEPLOY_S if retired else len(state.get("since", ())) > 1:
        times.append(now + RESYNC_S)
    return min(times, default=None)


def _starts(schedule: Schedule, timetable: Timetable, now: int) -> dict[str, int]:
    """Return the start time of each version of a task's schedule, keyed by `Timetable.spec`."""
    state, spec = schedule.state, timetable.spec
    if not state:
        return {spec: now}
    since: dict[str, int] = state["since"]
    checked_at = timetable.checked_at and min(timetable.checked_at, now)
    is_active = not state.get("retired")
    if is_active and spec in since and schedule.spec == spec:
        # The schedule is unchanged, so keep its start time and catch up on missed runs. Drop the
        # previous schedule from the record after `DEPLOY_S`. Otherwise a worker with that
        # schedule would find it there and enqueue all the runs that it has missed.
        is_alone = checked_at is not None and checked_at - since[spec] > DEPLOY_S
        return {spec: since[spec]} if is_alone else since
    if checked_at is None:
        # This is the worker's first check, and a deploy has changed the schedule, so the schedule
        # starts now. If the record already lists it, as after a rollback, start a second earlier to
        # include a run that is due right now: other workers with the same schedule may be about to
        # enqueue that run.
        start = now - 1 if spec in since else now
    else:
        # Another worker has stored a different schedule since this worker's last check. Either old
        # and new workers are running side by side, or this worker was paused for a long time.
        start = checked_at if spec in since else max(checked_at, now - ON_TIME_S)
    if is_active and schedule.has_runs_of(timetable, now):
        # Only the spelling has changed, so keep the runs that are due.
        start = min(start, timetable.next_after(schedule.position) - 1)
    others = [item for item in since.items() if item[0] != spec]
    return dict([*others[-1:], (spec, max(start, since.get(spec, start)))])
