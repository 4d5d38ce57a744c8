"""Change the records in which workers declare their periodic tasks, and run one on request."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from alkstore_core._policy.options import OptionResolver
from alkstore_core._records import new_id, record, segment
from alkstore_core._state import keys
from alkstore_core.headers import REF_HEADER
from alkstore_core.spi import Topic
from alkstore_core.values import EnqueueOpts, QueueOpts

if TYPE_CHECKING:
    from alkstore_core._records import Records
    from alkstore_core.spi import StoredRecord

KEEP_S: Final = 366 * 86_400
"""How long a periodic task's record outlives its next run time if no worker updates it."""


def is_listed(stored: StoredRecord) -> bool:
    """Return whether a periodic task's record is shown in the list of schedules."""
    return bool(json.loads(stored.value).get("listed"))


async def unlist(records: Records, name: str) -> bool:
    """Hide a periodic task from the list of schedules until a worker stores its schedule again.

    Return false if the task was not in the list.
    """
    key = keys.PERIODIC + segment(name)
    while (stored := await records.get(key)) and is_listed(stored):
        # Mark the record instead of deleting it. It holds the last run time, without which a worker
        # that still has the task would skip a run.
        if await amend(records, stored, listed=False):
            return True
    return False


async def enqueue_extra(records: Records, name: str) -> int | None:
    """Enqueue an extra run of a periodic task, with the options that its workers declared.

    Return the job's id, or `None` if the task is not in the list of schedules.
    """
    stored = await records.get(keys.PERIODIC + segment(name))
    if stored is None or not is_listed(stored):
        return None
    state = json.loads(stored.value)
    headers = {keys.SCHEDULED_HEADER: str(stored.read_at), REF_HEADER: new_id()}
    resolver = OptionResolver(QueueOpts(**state["options"]))
    spec = resolver.resolve(EnqueueOpts(priority=state["priority"], headers=headers))
    session = await records.writer()
    queue = state.get("queue", name)
    return (await session.insert_jobs(queue, (b"{}",), spec, wake=(Topic("queue", queue),)))[0]


async def amend(records: Records, stored: StoredRecord, **changes: bool) -> bool:
    """Change flags in a periodic task's record. Return false if another write came first."""
    state = {**json.loads(stored.value), **changes}
    ttl = state["next"] - stored.read_at + KEEP_S
    return await records.replace(stored, record(stored.key, state, ttl))
