"""Find the jobs that have waited longest for a lock or for their group."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from alkstore_core._state.exclusion import first_waits
from alkstore_core._state.flows import layout
from alkstore_core._state.waits import PLACEHOLDERS
from alkstore_core._store.records import Records

if TYPE_CHECKING:
    from alkstore_core.store import Store
    from alkstore_core.values import Job

Blocked = tuple[str, Literal["lock", "group"]]
"""A stored queue, and what its jobs wait for. A locked unique key counts as a lock."""


async def longest_blocked(store: Store) -> dict[Blocked, tuple[Job, int]]:
    """Return the job at the front of each kind of wait in each queue, and the age of its wait."""
    records, now = Records(store), await store.now()
    found: dict[Blocked, tuple[Job, int]] = {}
    if await records.are_supported():
        for job, wait in sorted(await first_waits(records), key=lambda each: -each[1].since):
            found[job.queue, "lock"] = job, max(now - wait.since, 0)
        after = now + PLACEHOLDERS["group"] // 2
        for job in await records.reader().locate_delayed(await store.queues(), after):
            if layout.group_of(job.headers):
                found[job.queue, "group"] = job, max(now - job.created_at, 0)
    return found


async def blocked_ages(store: Store) -> dict[Blocked, int]:
    """Return the seconds of the longest wait for a lock, and for a group, in each stored queue."""
    return {key: age for key, (_, age) in (await longest_blocked(store)).items()}
