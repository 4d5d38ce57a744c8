"""Work out which runs of a schedule have died since one last succeeded."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple

from attrs import Factory, define

from alkstore_core._store.job_records.ids import ref_of
from alkstore_core.support.stored_names import DEAD_RUN_PREFIX, QUEUE_SCHEDULE, RUN_PREFIX

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from alkstore_core.spi import Session, StoredRecord

END_TTL: Final = 40 * 86_400
"""How long an outcome is kept. Nothing deletes that of a run which is no longer followed."""
_BATCH: Final = 500


class RunDeath(NamedTuple):
    """When a run died, and the start of its error."""

    at: int
    error: str


@define(eq=False)
class FollowedRun:
    """A run whose records are still stored."""

    jobs: list[str | int]
    """The ref or id of its job, and of each job that has replaced it."""
    queue: str
    """The queue of a queue schedule."""
    state: Literal["open", "cancelled", "passed"] = "open"
    """It has `passed` if it has ended and is not known to have gone wrong."""
    death: RunDeath | None = None
    """Its latest death. It may have been redriven since."""
    keys: list[str] = Factory(list)
    """The keys of its records."""


def job_keys(job: str | int) -> tuple[str, str]:
    """Return the keys of the `open` and `end` records of the job with this ref or id."""
    prefix = RUN_PREFIX + _segment(job)
    return f"{prefix}/open", f"{prefix}/end"


def death_key(job: str | int) -> str:
    """Return the key of the record which says that this job has died, and not on purpose."""
    return DEAD_RUN_PREFIX + _segment(job)


def _segment(job: str | int) -> str:
    return job if isinstance(job, str) else f"{QUEUE_SCHEDULE}{job}"


async def follow_runs(
    session: Session, last_runs: Mapping[str, dict[str, Any]]
) -> dict[str, list[FollowedRun]]:
    """Read the runs that each `lastrun/` value names, oldest first."""
    found = {
        key: [FollowedRun([job], last.get("queue", "")) for job in jobs_in(last)]
        for key, last in last_runs.items()
    }
    unread = [run for runs in found.values() for run in runs]
    while unread:
        batch, unread = unread[: _BATCH // 3], unread[_BATCH // 3 :]
        keys = [key for run in batch for key in _keys_of(run.jobs[-1])]
        stored = {each.key: each for each in await session.get_records(keys)}
        unread += [run for run in batch if _update(run, stored)]
    dying = [runs for runs in found.values() if any(run.death for run in runs)]
    unended = [run for runs in dying for run in runs if run.state == "open" and not run.death]
    if unended and await may_read_jobs(session):
        for start in range(0, len(unended), _BATCH):
            await _pass_if_gone(session, unended[start : start + _BATCH])
    return found


def since_success(runs: Sequence[FollowedRun]) -> list[FollowedRun]:
    """Return the dead and unfinished runs after the last one that has passed."""
    last = max((place for place, run in enumerate(runs) if run.state == "passed"), default=-1)
    return [run for run in runs[last + 1 :] if run.death or run.state == "open"]


def worth_following(runs: Sequence[FollowedRun]) -> list[FollowedRun]:
    """Choose the few runs whose records outlast the next run.

    These include the oldest unfinished ones, so that some outcomes are seen however many overlap.
    """
    runs = since_success(runs)
    dead, unfinished = [run for run in runs if run.death], [run for run in runs if not run.death]
    chosen = {*dead[:1], *dead[-2:], *unfinished[:2], *unfinished[-2:]}
    return [run for run in runs if run in chosen]


def jobs_in(last_run: dict[str, Any]) -> list[str | int]:
    """Return the jobs of the runs that a `lastrun/` value follows, oldest first."""
    return [*last_run.get("earlier", ()), last_run["job"]] if "job" in last_run else []


def _keys_of(job: str | int) -> tuple[str, str, str]:
    return *job_keys(job), death_key(job)


def _update(run: FollowedRun, stored: Mapping[str, StoredRecord]) -> bool:
    """Apply the records of a run's latest job. Return whether another job has replaced that."""
    keys = _keys_of(run.jobs[-1])
    run.keys += keys
    opened, ended, died = map(stored.get, keys)
    end = json.loads(ended.value) if ended else {}
    if died:
        run.death = RunDeath((died.expires_at or 0) - END_TTL, json.loads(died.value))
    if "job" in end:
        run.jobs.append(end["job"])
    elif not opened or (end.get("state") == "failed" and not died):
        run.state = "passed"
    elif end.get("state") == "cancelled":
        run.state = "cancelled"
    return "job" in end


async def may_read_jobs(session: Session) -> bool:
    """Like `Runtime.role_may`, in the scheduler's transaction, which a denial would abort."""
    may = getattr(session, "has_privilege", None)
    return may is None or (await may("SELECT", "jobs") and await may("SELECT", "dead_jobs"))


async def _pass_if_gone(session: Session, runs: Sequence[FollowedRun]) -> None:
    """Find the jobs that the application has acknowledged itself, which stores no outcome."""
    refs = [job for run in runs if isinstance(job := run.jobs[-1], str)]
    present = {ref_of(job) for job in await session.locate_jobs(refs)} if refs else set()
    for run in runs:
        job = run.jobs[-1]
        if not (job in present if isinstance(job, str) else await session.get_job(run.queue, job)):
            run.state = "passed"
