"""Enqueue each occurrence of a periodic task once, with any number of workers."""

from __future__ import annotations

import contextlib
import json
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._records import new_id, record, segment
from alkstore_core._runtime.lifecycle import quietly
from alkstore_core._state import keys
from alkstore_core._state.timetable import ON_TIME_S
from alkstore_core.support.current_lease import CURRENT_LEASE, LeaseId
from alkstore_core.support.names import RESERVED_PREFIX
from alkstore_core.tasks._enqueuing.producer import NewJob
from alkstore_core.tasks._schedules.periodic_records import KEEP_S, amend

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Iterable

    from alkstore_core._records import Records
    from alkstore_core._state.timetable import Timetable
    from alkstore_core.spi import Session
    from alkstore_core.tasks._definition.definition import Definition

LEASE_S: Final = 15
OVERLAP_S: Final = 300
"""Seconds for which a periodic task's record keeps the previous schedule after a change."""


async def enqueue_due(records: Records, task: Definition, timetable: Timetable, now: int) -> int:
    """Enqueue the runs that are due at `now`, and return the time at which to call again.

    That time is `now` if another worker was updating the schedule concurrently.
    """
    upcoming = await _advance(records, task, timetable, now)
    if upcoming > now:
        timetable.checked_at = now
    return upcoming


async def retire_schedules(records: Records, tasks: Iterable[Definition]) -> None:
    """Mark the stored schedules of tasks that are no longer periodic as retired.

    If such a task becomes periodic again, it does not catch up on the runs in between. Call this
    every minute, because workers that still run the older code keep storing the schedule as active
    until they stop.
    """
    plain = {keys.PERIODIC + segment(task.name) for task in tasks if task.timetable is None}
    async for stored in records.scan(keys.PERIODIC):
        if stored.key in plain and not json.loads(stored.value).get("retired"):
            await amend(records, stored, listed=False, retired=True)


def _starts(state: dict[str, Any], timetable: Timetable, now: int) -> dict[str, int]:
    """Return the start time of each version of a task's schedule, keyed by `Timetable.spec`.

    During a deploy, old and new workers may have different schedules for the same task.
    """
    since: dict[str, int] = state["since"]
    spec, checked_at = timetable.spec, timetable.checked_at
    if spec in since and state.get("spec", spec) == spec and not state.get("retired"):
        # The schedule is unchanged, so keep its start time and catch up on missed runs. Drop the
        # previous schedule from the record after `OVERLAP_S`. Otherwise a 0.2 worker with that
        # schedule would find it there and enqueue all the runs that it has missed.
        is_alone = checked_at is not None and checked_at - since[spec] > OVERLAP_S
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
    others = [item for item in since.items() if item[0] != spec]
    return dict([*others[-1:], (spec, max(start, since.get(spec, start)))])


async def _advance(records: Records, task: Definition, timetable: Timetable, now: int) -> int:
    key = keys.PERIODIC + segment(task.name)
    stored = await records.get(key)
    state: dict[str, Any] = json.loads(stored.value) if stored else {"last": now, "since": {}}
    since = _starts(state, timetable, now)
    last = max(state["last"], since[timetable.spec])
    upcoming = timetable.next_after(max(last, now))
    declared = _declaration(task, timetable)
    if {**declared, "since": since}.items() <= state.items() and timetable.next_after(last) > now:
        return upcoming
    due = timetable.due(last, now)
    state = {"last": max([state["last"], *due]), "since": since}
    write = record(key, {**state, **declared, "next": upcoming}, upcoming - now + KEEP_S)
    if stored is None or not due:
        return upcoming if await records.replace(stored, write) else now
    async with leased(records, f"{RESERVED_PREFIX}periodic:{keys.digest(task.name)}") as session:
        if session is None or not await session.swap_record(write, stored.version):
            return now
        for time in due:
            headers = {keys.SCHEDULED_HEADER: str(time)}
            await NewJob(task, b"{}", {"headers": headers}, hooks="log").write(session)
    return upcoming


def _declaration(task: Definition, timetable: Timetable) -> dict[str, Any]:
    job = task.resolver.resolve()
    options = {
        "max_attempts": job.max_attempts,
        "visibility_timeout_s": job.visibility_timeout_s,
        "backoff_base_s": job.backoff_base_s,
        "dead_letter_retention_s": job.dead_letter_retention_s,
    }
    return {
        "spec": timetable.spec,
        "queue": task.engine_queue(),
        "priority": task.priority,
        "options": options,
        "listed": True,
    }


@contextlib.asynccontextmanager
async def leased(records: Records, lock: str) -> AsyncGenerator[Session | None]:
    """Take the lease named `lock`, and yield the session of a new transaction.

    Yield `None` if another worker holds the lease. The lease lets the engine end the transaction if
    this process freezes.
    """
    owner = new_id()
    token = await (await records.writer()).acquire(lock, owner, LEASE_S)
    if token is None:
        yield None
        return
    outer = CURRENT_LEASE.set(LeaseId(lock, owner, token))
    try:
        async with records.transaction() as session:
            yield session if await session.holds(lock, token) else None
    finally:
        CURRENT_LEASE.reset(outer)
        await quietly((await records.writer()).release_lock(lock, token))
