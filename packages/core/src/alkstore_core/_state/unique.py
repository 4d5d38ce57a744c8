"""Keep one pending or running job per unique key."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from alkstore_core._state import keys
from alkstore_core._store.records import ref_of
from alkstore_core.headers import is_ref
from alkstore_core.spi import RecordWrite

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from alkstore_core._store.records import Records
    from alkstore_core.spi import Session
    from alkstore_core.values import Job


class KeyCheck(NamedTuple):
    """The claimed jobs that may not start because of their unique keys, by job ref."""

    busy: dict[str, str]
    """For each job that must wait because a transaction has locked its unique key, that key."""
    duplicates: dict[str, str]
    """For each job whose unique key another job holds, the ref of that other job."""


async def take_key(session: Session, key: str, ref: str, *, lock: bool = False) -> str:
    """Give a unique key to the job `ref` if the key is free. Return the ref of the key's holder.

    The key's record names a job, and the key counts as held only while that job is pending or
    running. The key is therefore freed without a write, however the job ends.

    With `lock`, also lock the record if another job holds the key. That job then cannot start until
    the caller commits, so it sees the caller's changes.
    """
    # Write first: SQLite cannot upgrade a transaction that began by reading.
    while not await session.add_records((_held_by(key, ref),)):
        if not (found := await session.get_records((key,))):
            continue
        # An old snapshot can show two records with this key: one that has since been deleted, and
        # one that this transaction added. Take the newer.
        stored = max(found, key=lambda each: each.version)
        holder, now = stored.version, stored.read_at
        job = await session.locate_latest(holder)
        if _is_live(job, now):
            if not lock or await session.lock_record(_held_by(key, holder)):
                return holder
        elif await session.swap_record(_held_by(key, ref), holder):
            # Check the old holder again: if it was dead, it may have been redriven and started
            # since we read it, and must then get the key back. One more check is enough: after our
            # write the old holder cannot start, because `confirm_keys` finds the key locked.
            if job is None or not _is_live(await session.locate_latest(holder), now):
                return ref
            await session.swap_record(_held_by(key, holder), ref)
            return holder
    return ref


async def take_keys(session: Session, wanted: Sequence[tuple[str, str, bool]]) -> dict[str, str]:
    """Call `take_key` with each key, ref and `lock`, and return the holder of each key.

    If several refs want the same key, the first gets it. All keys that have no record yet are taken
    in a single statement.
    """
    holders = {key: ref for key, ref, _ in reversed(wanted)}
    locked = {key for key, _, lock in wanted if lock}
    # Take the keys in sorted order, so that concurrent transactions cannot deadlock.
    ordered = sorted(holders)
    if await session.add_records([_held_by(key, holders[key]) for key in ordered]) < len(ordered):
        stored = await session.get_records(ordered)
        added = {each.key for each in stored if each.version == holders[each.key]}
        for key in ordered:
            if key not in added:
                holders[key] = await take_key(session, key, holders[key], lock=key in locked)
    return holders


async def reserve_key(session: Session, key: str, ref: str) -> bool:
    """Lock a unique key, so that `take_key` will not block on it.

    Return false, without waiting, if another transaction has locked the key.
    """
    return await session.reserve_record(_held_by(key, ref))


async def confirm_keys(records: Records, jobs: Sequence[tuple[str, Job]]) -> KeyCheck:
    """Check that claimed jobs still hold their unique keys, and retake the keys that are free.

    This never waits for a row lock. It needs only one read, unless a job has lost its key.

    Args:
        records: The worker's store.
        jobs: Each claimed job with the name of its task. Jobs without a unique key are ignored.

    """
    check, wanted = KeyCheck({}, {}), _keys_of(jobs, keys.KEY_HEADER)
    if not wanted:
        return check
    stored, busy = await records.reader().peek_records(list(set(wanted.values())))
    holders = {each.key: each.version for each in stored}
    for ref, key in wanted.items():
        if holders.get(key) == ref:
            continue
        holder = None if key in busy else await _take_back(records, key, ref)
        if holder is None:
            check.busy[ref] = key
        elif holder != ref:
            check.duplicates[ref] = holder
    return check


async def free_keys(records: Records, jobs: Sequence[tuple[str, Job]]) -> dict[str, str]:
    """Free the unique keys of `unique_until="started"` jobs, without waiting for row locks.

    Return `{job ref: key}` for each key that could not be freed because an open transaction has
    locked it.
    """
    versions = [(key, ref) for ref, key in _keys_of(jobs, keys.UNIQUE_HEADER).items()]
    if not versions:
        return {}
    return {ref: key for key, ref in await (await records.writer()).discard_records(versions)}


async def busy_keys(records: Records, wanted: Collection[str]) -> set[str]:
    """Return the unique keys in `wanted` whose records an open transaction still has locked."""
    return (await records.reader().peek_records(list(set(wanted))))[1] if wanted else set()


async def _take_back(records: Records, key: str, ref: str) -> str | None:
    """Retake a claimed job's unique key, and return the ref of the job that now holds it.

    Return `None`, without waiting, if an open transaction has locked the key.
    """
    async with records.transaction() as session:
        if await session.reserve_record(_held_by(key, ref)):
            return await take_key(session, key, ref)
    return None


def _is_live(job: Job | None, now: int) -> bool:
    return job is not None and job.standing(now) not in {"dead", "expired"}


def _keys_of(jobs: Sequence[tuple[str, Job]], header: str) -> dict[str, str]:
    return {
        ref: keys.unique(task, digest)
        for task, job in jobs
        if is_ref(digest := (job.headers or {}).get(header, "")) and (ref := ref_of(job))
    }


def _held_by(key: str, ref: str) -> RecordWrite:
    return RecordWrite(key, "null", ref, keys.SHORT_TTL, ref)
