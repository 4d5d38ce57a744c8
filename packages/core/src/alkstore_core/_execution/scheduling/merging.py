"""Merge the runs that wait for their turn, so that a schedule has at most `catch_up` of them.

A schedule's `lastrun/` record lists its unfinished jobs. When a run is due and too many of them
have yet to start, the latest runs replace those. A job that has started is never replaced, and does
not count while it waits for a retry or sleeps.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from alkstore_core._state.waits import Located, waiter_keys
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.ids import ref_of
from alkstore_core._store.job_records.run_outcomes import jobs_in, may_read_jobs
from alkstore_core._store.job_records.schedule_runs import save_endings
from alkstore_core._store.records import PAGE
from alkstore_core.support.stored_names import LAST_RUN_PREFIX, SCHEDULED_HEADER
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._tasks.schedules.stored import Schedule
    from alkstore_core.spi import Session
    from alkstore_core.values import Job

MAX_LISTED: Final = 1000
"""The most unfinished jobs that a schedule remembers. Older ones are no longer merged."""

_KEEP_THEIR_PLACE: Final = ("group", "delay", "unique_key")
"""With these options a new job cannot take an older one's place, so the new run is skipped."""


class Merged(NamedTuple):
    """What to enqueue for a schedule."""

    times: Sequence[int]
    run_at: int | None = None
    """The place in the queue that the new jobs take over. Without it they could starve."""
    unfinished: Sequence[str] = ()
    """The refs of the schedule's other jobs."""


async def merge(
    session: Session, due: Sequence[tuple[Schedule, Sequence[int]]], now: int
) -> list[Merged]:
    """Delete the jobs that each schedule's due run times replace, and return what to enqueue."""
    wanted = [LAST_RUN_PREFIX + each.key for each, times in due if times and each.merges]
    stored = await session.get_records(wanted) if wanted and await may_read_jobs(session) else ()
    last_runs = {each.key.removeprefix(LAST_RUN_PREFIX): json.loads(each.value) for each in stored}
    listed = [ref for last in last_runs.values() for ref in last.get("unfinished", ())]
    live, merged = await _locate(session, listed, now), []
    for schedule, times in due:
        last = last_runs.get(schedule.key, {})
        own = [live[ref] for ref in last.get("unfinished", ()) if ref in live]
        merged.append(
            await _merge(session, schedule, times, own, last, now) if own else Merged(times)
        )
    return merged


async def _merge(
    session: Session,
    schedule: Schedule,
    times: Sequence[int],
    own: Sequence[Located],
    last_run: dict[str, Any],
    now: int,
) -> Merged:
    refs, most = [ref_of(each.job) for each in own], schedule.state["catch_up"]
    if not most and any(each.job.standing(now) == "processing" for each in own):
        return Merged(())  # The run could wait for any length of time, and must not be late.
    most, waiting = max(most, 1), await _unstarted(session, own, now)
    if not waiting or len(waiting) + len(times) <= most:
        return Merged(times, None, refs)
    if any(schedule.options.get(option) is not None for option in _KEEP_THEIR_PLACE):
        return Merged(times[: max(most - len(waiting), 0)], None, refs)
    # Lock the jobs and read them again, because a worker may have started one meanwhile.
    busy = await session.reserve_jobs([job.id for job in waiting.values()])
    again = await _locate(session, [r for r, job in waiting.items() if job.id not in busy], now)
    waiting = await _unstarted(session, list(again.values()), now)
    deleted = [job for job in waiting.values() if await session.delete_unclaimed(job.queue, job.id)]
    await _forget(session, deleted, last_run)
    replaced = sorted(int((job.headers or {})[SCHEDULED_HEADER]) for job in deleted)
    since = min((_due_since(again[ref_of(job)], now) for job in deleted), default=None)
    gone = set(map(ref_of, deleted))
    return Merged([*replaced, *times][-most:], since, [ref for ref in refs if ref not in gone])


async def _locate(session: Session, refs: Sequence[str], now: int) -> dict[str, Located]:
    """Return the pending and running jobs with these refs."""
    return {
        ref_of(job): Located(job, wait)
        for start in range(0, len(refs), PAGE)
        for job, wait in await session.locate_waits(refs[start : start + PAGE])
        if not layout.has_ended(job, now)
    }


async def _unstarted(session: Session, jobs: Sequence[Located], now: int) -> dict[str, Job]:
    """Return, by ref, the jobs that are due but wait for a worker, their lock or their group."""
    found = {
        ref_of(each.job): each.job
        for each in jobs
        if each.job.state is JobState.PENDING
        and not each.job.attempts
        and (each.job.run_at <= now or each.waits_for("lock", now) or each.waits_for("group", now))
    }
    # A workflow's wait gives its attempt back, so only its checkpoints show that it has started.
    steps = await session.scan_prefixes([*map(layout.steps, found)], 1) if found else []
    return {ref: job for (ref, job), saved in zip(found.items(), steps, strict=True) if not saved}


def _due_since(found: Located, now: int) -> int:
    wait = found.wait(now)
    return found.job.run_at if wait is None else wait.since


async def _forget(session: Session, deleted: Sequence[Job], last_run: dict[str, Any]) -> None:
    """Remove deleted jobs from their lock's waiters, and from the runs that count as unfinished."""
    followed = [job for job in deleted if ref_of(job) in jobs_in(last_run)]
    await save_endings(session, followed, "cancelled")
    listings = [key for job in deleted for key in waiter_keys(job)]
    if waiters := await session.get_records(listings) if listings else ():
        await session.discard_records([(each.key, each.version) for each in waiters])
