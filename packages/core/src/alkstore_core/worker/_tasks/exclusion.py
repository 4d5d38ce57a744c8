"""Run at most one job per lock name.

A lock's record names a job, and the lock is held while that job's claim is live. Other jobs are
parked: delayed, and listed under `waiter/LOCK/TASK/REF`. Freeing a lock promotes one waiter per
task, so the work per job does not depend on how many wait.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from alkstore_core._records import record, ref_of
from alkstore_core.spi import Topic
from alkstore_core.worker._tasks import keys

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._records import Records
    from alkstore_core.jobs import JobHandle
    from alkstore_core.spi import StoredRecord
    from alkstore_core.values import Job

PARK_S: Final = 86_400
"""Only a fallback: `promote_waiters` runs when a lock is freed, and periodically for crashes."""


def lock_of(job: Job) -> str | None:
    """Return the key segment of a job's lock, if it has one."""
    name = job.headers.get(keys.LOCK_HEADER) if job.headers else None
    return None if name is None or not ref_of(job) else keys.digest(name)


async def acquire_or_park(records: Records, lock: str, handles: Sequence[JobHandle]) -> None:
    """Give a lock to the first of these jobs if it is free. Park and settle all the others."""
    queue = handles[0].job.queue
    waiters = f"{keys.WAITERS}{lock}/{keys.digest(queue)}/"
    stored = await records.get(f"lock/{lock}")
    owner = stored and stored.owner
    # The owner goes first: if these claims expired during a freeze, another worker is running it.
    handles = sorted(handles, key=lambda handle: ref_of(handle.job) != owner)
    refs = [ref_of(handle.job) for handle in handles]
    mine = record(f"lock/{lock}", None, keys.SHORT_TTL, refs[0])
    free = stored is None or stored.owner in refs or not await _is_held(records, stored)
    acquired = free and await records.replace(stored, mine)
    if acquired:
        # Left in the list, the job would be promoted out of a later retry delay.
        await (await records.writer()).delete_record(waiters + refs[0], None)
        handles, refs = handles[1:], refs[1:]
    if handles:
        entries = [record(waiters + ref, None, keys.STATUS_TTL, ref) for ref in refs]
        await (await records.writer()).put_records(entries)
        session = await records.writer()
        for handle in handles:
            handle.mark_settled()
        await session.snooze(queue, [handle.claim for handle in handles], PARK_S)
    if not acquired:
        # The holder may have finished before these jobs were parked.
        await promote_waiters(records, lock)


async def promote_waiters(records: Records, lock: str = "") -> None:
    """Make the first waiter of each task due, for one free lock or for all of them."""
    after = ""
    while page := await records.reader().scan_records(keys.WAITERS + lock, after, 1):
        (waiter,) = page
        _, name, task, ref = waiter.key.split("/")
        holder = await records.get(f"lock/{name}")
        if holder is not None and await _is_held(records, holder):
            after = f"{keys.WAITERS}{name}/~"
            continue
        job = await records.find_job(ref)
        if job is None or job.standing(waiter.read_at) in {"dead", "expired"}:
            await (await records.writer()).delete_record(waiter.key, waiter.version)
            continue
        if job.run_at > waiter.read_at:
            wake = (Topic("queue", job.queue),)
            await (await records.writer()).promote(job.queue, job.id, wake=wake)
        after = f"{keys.WAITERS}{name}/{task}/~"


async def _is_held(records: Records, stored: StoredRecord) -> bool:
    job = await records.find_job(stored.owner or "")
    return job is not None and job.standing(stored.read_at) == "processing"
