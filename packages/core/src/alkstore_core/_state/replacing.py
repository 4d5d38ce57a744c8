"""Give a new call to the job that holds its unique key, if that job has not started.

A worker deletes the key's record before it starts a job with `unique_until="started"`, and such a
job never takes the key again. So the record proves that its job has not started. The number of
attempts does not: it is also zero after a snooze, a workflow's sleep or a redrive.

Nothing proves that for a job that holds its key until it finishes, and it would die without the
key. While it lives, replacing calls therefore share a second key, which is derived from the first.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from attrs import evolve

from alkstore_core._state import keys
from alkstore_core._state.unique import held_by, take_keys
from alkstore_core._state.waits import waiter_keys, waiter_prefix
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import ref_of
from alkstore_core.headers import encode_ref
from alkstore_core.spi import FollowUp, Topic
from alkstore_core.support.stored_names import CANCEL_PREFIX, SCHEDULED_HEADER, UNIQUE_HEADER

if TYPE_CHECKING:
    from collections.abc import Mapping

    from alkstore_core.spi import Session

_TRACKED: Final = layout.HEADERS | {SCHEDULED_HEADER}
"""The headers of jobs whose end a group or a schedule waits for. They must keep these headers."""


async def replace_holders(
    session: Session, calls: Mapping[str, tuple[str, FollowUp]], holders: Mapping[str, str]
) -> dict[str, tuple[str, FollowUp]]:
    """Replace the jobs that hold unique keys. Return `calls`, with the refs of the replaced jobs.

    The caller must insert the returned row of each call whose ref is unchanged.

    Args:
        session: The transaction in which `take_keys` has locked the keys.
        calls: For each key, the ref and the row of the new job.
        holders: The result of `take_keys`.

    """
    key_of = {holders[key]: key for key, (ref, _) in calls.items() if holders[key] != ref}
    if not key_of:
        return dict(calls)
    jobs = {ref_of(job): job for job in await session.locate_jobs(list(key_of))}
    keepers = {ref for ref, job in jobs.items() if UNIQUE_HEADER not in (job.headers or ())}
    wanted = [key for ref, job in jobs.items() for key in (CANCEL_PREFIX + ref, *waiter_keys(job))]
    stored = await session.get_records(sorted(set(wanted))) if wanted else []
    # A job that was cancelled while it was claimed can be pending again, but will never run.
    excluded = keepers | {each.owner for each in stored if each.key.startswith(CANCEL_PREFIX)}
    pairs = [
        (job, with_ref(calls[key_of[ref]][1], ref))
        for ref, job in jobs.items()
        if not job.attempts and ref not in excluded and _TRACKED.isdisjoint(job.headers or ())
    ]
    wake = [Topic("queue", queue) for queue in sorted({new.queue for _, new in pairs})]
    ids = await session.replace_jobs(pairs, wake=wake)
    replaced = {ref for ref, job in jobs.items() if job.id in ids}
    if waiters := [(each.key, each.version) for each in stored if each.owner in replaced]:
        await session.discard_records(waiters)
    if taken := sorted(key_of[ref] for ref in key_of.keys() - replaced - keepers):
        await session.put_records([held_by(key, calls[key][0]) for key in taken])
    results = {**calls, **{key_of[ref]: (ref, calls[key_of[ref]][1]) for ref in replaced}}
    if kept := [key_of[ref] for ref in keepers]:
        moved = dict(_with_second_key(key, *calls[key]) for key in kept)
        holders = await take_keys(session, [(key, ref, True) for key, (ref, _) in moved.items()])
        results |= zip(kept, (await replace_holders(session, moved, holders)).values(), strict=True)
    return results


def _with_second_key(key: str, ref: str, job: FollowUp) -> tuple[str, tuple[str, FollowUp]]:
    prefix, _, first = key.rpartition("/")
    second, header = keys.digest(key), f'"{UNIQUE_HEADER}":"'
    headers = (job.spec.headers or "").replace(header + first, header + second)
    spec = evolve(job.spec, headers=headers)
    return f"{prefix}/{second}", (ref, FollowUp(job.queue, job.payload, spec))


def blocking_prefixes(queue: str, key: str, lock: str | None) -> list[str]:
    """Return the key prefixes of a job's records that only `replace_holders` can deal with."""
    gates = [key] if lock is None else [key, lock]
    return [CANCEL_PREFIX, *(waiter_prefix(keys.digest(gate), queue) for gate in gates)]


def with_ref(job: FollowUp, ref: str) -> FollowUp:
    """Return a new job with another ref, which is the first of its encoded headers."""
    start = encode_ref(ref)[:-1]
    headers = start + (job.spec.headers or "")[len(start) :]
    return FollowUp(job.queue, job.payload, evolve(job.spec, headers=headers))
