"""Enqueue each occurrence of a periodic task once, with any number of workers."""

from __future__ import annotations

import contextlib
import json
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._policy.options import OptionResolver
from alkstore_core._records import new_id, record, segment
from alkstore_core._runtime.lifecycle import quietly
from alkstore_core.headers import REF_HEADER
from alkstore_core.spi import Topic
from alkstore_core.support.current_lease import CURRENT_LEASE, LeaseId
from alkstore_core.support.names import RESERVED_PREFIX
from alkstore_core.values import EnqueueOpts, QueueOpts
from alkstore_core.worker._tasks import keys
from alkstore_core.worker._tasks.producer import NewJob

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator

    from alkstore_core._records import Records
    from alkstore_core.spi import Session, StoredRecord
    from alkstore_core.worker._tasks.definition import Definition
    from alkstore_core.worker._tasks.timetable import Timetable

LEASE_S: Final = 15
KEEP_S: Final = 366 * 86_400
"""How long after its next run the position of a task that no worker declares is kept."""


async def enqueue_due(records: Records, task: Definition, timetable: Timetable, now: int) -> int:
    """Enqueue what is due at `now`. Return when to call again: `now` after losing a race."""
    key = keys.PERIODIC + segment(task.name)
    stored = await records.get(key)
    state: dict[str, Any] = json.loads(stored.value) if stored else {"last": now, "since": {}}
    # A new schedule starts now instead of catching up. The previous one stays known, because
    # workers with both run side by side during a deploy.
    since = state["since"]
    if timetable.spec not in since:
        since = dict([*since.items(), (timetable.spec, now)][-2:])
    last = max(state["last"], since[timetable.spec])
    upcoming = timetable.next_after(max(last, now))
    declared = _declaration(task, timetable)
    if declared.items() <= state.items() and timetable.next_after(last) > now:
        return upcoming
    due = timetable.due(last, now)
    state = {"last": max([state["last"], *due]), "since": since}
    write = record(key, {**state, **declared, "next": upcoming}, upcoming - now + KEEP_S)
    if stored is None or not due:
        return upcoming if await records.replace(stored, write) else now
    async with _leased(records, f"{RESERVED_PREFIX}periodic:{keys.digest(task.name)}") as session:
        if session is None or not await session.swap_record(write, stored.version):
            return now
        for time in due:
            headers = {keys.SCHEDULED_HEADER: str(time)}
            await NewJob(task, b"{}", {"headers": headers}).write(session)
    return upcoming


def is_listed(stored: StoredRecord) -> bool:
    """Return whether operators see the task of a stored position."""
    return bool(json.loads(stored.value).get("listed"))


async def unlist(records: Records, name: str) -> bool:
    """Hide a task until a worker declares it again. Return false if it is not listed."""
    key = keys.PERIODIC + segment(name)
    while (stored := await records.get(key)) and is_listed(stored):
        # Deleting the position would make a worker that still has the task skip a run.
        state = {**json.loads(stored.value), "listed": False}
        ttl = state["next"] - stored.read_at + KEEP_S
        if await records.replace(stored, record(key, state, ttl)):
            return True
    return False


async def enqueue_extra(records: Records, name: str) -> int | None:
    """Enqueue a run of a listed task with the options that its workers declared."""
    stored = await records.get(keys.PERIODIC + segment(name))
    if stored is None or not is_listed(stored):
        return None
    state = json.loads(stored.value)
    headers = {keys.SCHEDULED_HEADER: str(stored.read_at), REF_HEADER: new_id()}
    resolver = OptionResolver(QueueOpts(**state["options"]))
    spec = resolver.resolve(EnqueueOpts(priority=state["priority"], headers=headers))
    session = await records.writer()
    return (await session.insert_jobs(name, (b"{}",), spec, wake=(Topic("queue", name),)))[0]


def _declaration(task: Definition, timetable: Timetable) -> dict[str, Any]:
    job = task.resolver.resolve()
    options = {
        "max_attempts": job.max_attempts,
        "visibility_timeout_s": job.visibility_timeout_s,
        "backoff_base_s": job.backoff_base_s,
        "dead_letter_retention_s": job.dead_letter_retention_s,
    }
    return {"spec": timetable.spec, "priority": task.priority, "options": options, "listed": True}


@contextlib.asynccontextmanager
async def _leased(records: Records, lock: str) -> AsyncGenerator[Session | None]:
    """Open a transaction under a lease, so that the engine can end it if this process freezes."""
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
