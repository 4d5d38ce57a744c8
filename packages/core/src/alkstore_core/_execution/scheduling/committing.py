"""Commit the due jobs of schedules together with their new positions."""

from __future__ import annotations

import contextlib
import json
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from alkstore_core._execution.scheduling.merging import MAX_LISTED, Merged, merge
from alkstore_core._state import keys
from alkstore_core._store.job_records.schedule_runs import save_runs
from alkstore_core._store.records import new_id, record
from alkstore_core._store.runtime.lifecycle import quietly
from alkstore_core._tasks.enqueuing.producer import write_many
from alkstore_core._tasks.schedules.control import replace
from alkstore_core.support.transaction_hints import CURRENT_LEASE, LeaseId

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable, Sequence

    from alkstore_core._store.records import Records
    from alkstore_core._tasks.enqueuing.producer import NewJob
    from alkstore_core._tasks.schedules.stored import Schedule
    from alkstore_core.spi import RecordWrite, Session, StoredRecord

LEASE_S: Final = 15


class Firing(NamedTuple):
    """The new state of a schedule and its due runs. It is valid while the record is unchanged."""

    schedule: Schedule
    entry: StoredRecord | None
    """The index record of a task schedule."""
    times: Sequence[int] = ()
    sample: NewJob | None = None
    """The first job, built without calling hooks."""
    jobs: Callable[[Merged], list[NewJob]] = lambda _: []
    """Builds the jobs and calls their hooks, so call it only once the schedule is locked."""


async def commit(session: Session, firings: Sequence[Firing], now: int) -> list[Firing]:
    """Save each schedule and enqueue its jobs. Return the firings that were done.

    Skip a schedule if another transaction has locked it or its unique key, or if it has changed
    since it was read.
    """
    free = [each for each in firings if not each.sample or await each.sample.reserve_key(session)]
    # No application's transaction locks a periodic task, so waiting for its record is brief.
    done = [each for each in free if not each.entry and await replace(session, each.schedule)]
    done += await _take(session, [each for each in free if each.entry])
    plans = await merge(session, [(each.schedule, each.times) for each in done], now)
    batches = [each.jobs(plan) for each, plan in zip(done, plans, strict=True)]
    holders = set(await write_many(session, [job for jobs in batches for job in jobs]))
    writes: list[RecordWrite] = []
    obsolete = []
    runs: dict[str, dict[str, Any]] = {}
    for each, plan, jobs in zip(done, plans, batches, strict=True):
        ran = {t: job.ref for t, job in zip(plan.times, jobs, strict=True) if job.ref in holders}
        if each.times:
            runs[each.schedule.key] = _last_run(each, plan, ran)
        if each.entry:
            writes += (each.schedule.changed(ran=max(ran)) if ran else each.schedule).writes(now)
            obsolete.append((each.entry.key, each.entry.version))
    if writes:
        await session.put_records(writes)
        await session.discard_records(obsolete)
    await save_runs(session, runs)
    return done


def _last_run(firing: Firing, plan: Merged, ran: dict[int, str]) -> dict[str, Any]:
    """Describe a firing for `save_runs`. `ran` has the ref of each new job, by its run time."""
    run: dict[str, Any] = {"at": max(ran), "job": ran[max(ran)]} if ran else {}
    if ran and firing.schedule.merges:
        run["unfinished"] = [*plan.unfinished, *ran.values()][-MAX_LISTED:]
    if firing.times[-1] not in ran:
        run["skipped_at"] = firing.times[-1]
    return run


async def set_aside(
    session: Session, broken: Sequence[StoredRecord], outdated: Sequence[StoredRecord]
) -> None:
    """Move `broken` index records to where idle checks do not read them. Delete `outdated` ones."""
    if versions := [(each.key, each.version) for each in (*broken, *outdated)]:
        locked = await session.discard_records(versions)
        moved = [
            record(keys.due(keys.BROKEN_TIME, each.key.rpartition("/")[2]), json.loads(each.value))
            for each in broken
            if (each.key, each.version) not in locked
        ]
        if moved:
            await session.put_records(moved)


async def _take(session: Session, firings: Sequence[Firing]) -> list[Firing]:
    """Delete the records of task schedules that are unchanged and not locked, and return those.

    `discard_records` is the only call that locks many records without waiting. It does not say
    which it deleted, so read them back. Other writers delete a schedule together with its index
    record, so if the schedule is gone but its index record remains, this transaction deleted it.
    """
    pairs = [(f, f.schedule.stored, f.entry) for f in firings if f.schedule.stored and f.entry]
    if not pairs:
        return []
    await session.discard_records([(stored.key, stored.version) for _, stored, _ in pairs])
    wanted = [key for _, stored, index in pairs for key in (stored.key, index.key)]
    left = {preview.record.key for preview in await session.get_previews(wanted, 1)}
    return [each for each, stored, index in pairs if stored.key not in left and index.key in left]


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
        await quietly((await records.writer()).release_lock(lock, token), records.runtime.outages)


async def free_if_ahead(records: Records, lock: str) -> None:
    """Release a lease that was taken before the clock was set back, and would outlast `LEASE_S`."""
    for held in await records.reader().list_locks():
        if held.name == lock and held.expires_at > await records.store.now() + 2 * LEASE_S:
            await (await records.writer()).release_lock(lock, held.token)
