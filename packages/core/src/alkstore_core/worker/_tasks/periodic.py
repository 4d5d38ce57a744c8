"""Enqueue each occurrence of a periodic task once, with any number of workers."""

from __future__ import annotations

import contextlib
import json
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._records import new_id, record, segment
from alkstore_core._runtime.lifecycle import quietly
from alkstore_core.support.current_lease import CURRENT_LEASE, LeaseId
from alkstore_core.support.names import RESERVED_PREFIX
from alkstore_core.worker._tasks import keys
from alkstore_core.worker._tasks.producer import NewJob

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator

    from alkstore_core._records import Records
    from alkstore_core.spi import Session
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
    is_new = timetable.spec not in since
    if is_new:
        since = dict([*since.items(), (timetable.spec, now)][-2:])
    last = max(state["last"], since[timetable.spec])
    upcoming = timetable.next_after(max(last, now))
    if not is_new and timetable.next_after(last) > now:
        return upcoming
    due = timetable.due(last, now)
    state = {"last": max([state["last"], *due]), "since": since}
    write = record(
        key, {**state, "spec": timetable.spec, "next": upcoming}, upcoming - now + KEEP_S
    )
    if stored is None or not due:
        return upcoming if await records.replace(stored, write) else now
    async with _leased(records, f"{RESERVED_PREFIX}periodic:{keys.digest(task.name)}") as session:
        if session is None or not await session.swap_record(write, stored.version):
            return now
        for time in due:
            headers = {keys.SCHEDULED_HEADER: str(time)}
            await NewJob(task, b"{}", {"headers": headers}).write(session)
    return upcoming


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
