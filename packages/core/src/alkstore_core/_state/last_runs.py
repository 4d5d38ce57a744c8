"""Read the last runs of schedules."""

from __future__ import annotations

import json
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final, Literal

import attrs

from alkstore_core._store.job_records.run_outcomes import job_keys
from alkstore_core._store.records import PAGE, ref_of
from alkstore_core.support.stored_names import LAST_RUN_PREFIX

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._store.records import Records
    from alkstore_core.values import Job

_State = Literal[
    "pending", "running", "succeeded", "failed", "expired", "cancelled", "skipped", "unknown"
]
_STATES: Final[dict[str, _State]] = {"processing": "running", "expired": "expired"}
_BATCH: Final = PAGE // 3


# `PeriodicTask` is an attrs class and `TaskSchedule` a dataclass. Programs turn them into JSON with
# the `asdict` of either library, so both must recognize this class.
@attrs.define(
    init=False, repr=False, eq=False, slots=False, kw_only=True, on_setattr=attrs.setters.NO_OP
)
@dataclass(frozen=True, kw_only=True)
class LastRun:
    """The latest job that a schedule has enqueued. Times are Unix seconds."""

    at: int
    """The time for which the run was scheduled, or at which an extra run was requested."""
    state: _State
    """`unknown` if the job is gone and whatever removed it did not store how it ended.

    It is `skipped` if every run so far was skipped.
    """
    ref: str | None = None
    """The `TaskRef.id`, if the job is a task's."""
    id: int | None = None
    """The job's id, while it is waiting, running or dead."""
    error: str | None = None
    manual: bool = False
    """Whether it is an extra run."""
    skipped_at: int | None = None
    """The latest run time since then that was skipped, because a job held the unique key."""


async def read_last_runs(records: Records, schedules: Sequence[str]) -> dict[str, LastRun]:
    """Return the last run of each schedule that has had one, by the schedule's key."""
    found: dict[str, LastRun] = {}
    for start in range(0, len(schedules), _BATCH):
        wanted = [LAST_RUN_PREFIX + key for key in schedules[start : start + _BATCH]]
        runs = await _read(records, wanted)
        following = {key: run["job"] for key, run in runs.items() if "job" in run}
        for key in runs.keys() - following:
            found[key] = _describe(runs[key], None, "skipped")
        while following:
            following = await _resolve(records, runs, following, found)
    return {key.removeprefix(LAST_RUN_PREFIX): run for key, run in found.items()}


async def _resolve(
    records: Records, runs: dict[str, Any], names: dict[str, Any], found: dict[str, LastRun]
) -> dict[str, Any]:
    """Add runs to `found`, given their jobs' refs or ids. Return the jobs that replaced any."""
    # Read the jobs first: a job's records change no later than it is deleted. Read each run again
    # with them, because a newer run deletes the `open` record too.
    session, now, replaced = records.reader(), await records.store.now(), {}
    refs = [name for name in names.values() if isinstance(name, str)]
    jobs: dict[Any, Job | None] = (
        {ref_of(j): j for j in await session.locate_jobs(refs)} if refs else {}
    )
    for key, name in names.items():
        if isinstance(name, int):
            jobs[name] = await session.get_job(runs[key]["queue"], name)
    stored = await _read(records, [*names, *(k for name in names.values() for k in job_keys(name))])
    for key, name in names.items():
        run, job, (opened, ended) = stored.get(key), jobs.get(name), job_keys(name)
        end = stored.get(ended, {})
        if run is None:
            continue
        if run.get("job") != runs[key]["job"]:
            found[key] = _describe(run, run.get("job"), "pending")
        elif opened not in stored:
            found[key] = _describe(run, name, "succeeded")
        elif job is not None:
            standing = job.standing(now)
            state = "failed" if standing == "dead" else _STATES.get(standing, "pending")
            found[key] = _describe(run, name, state, job.last_error, job.id)
        elif "job" in end:
            replaced[key] = end["job"]
        else:
            found[key] = _describe(run, name, end.get("state", "unknown"), end.get("error"))
    return replaced


async def _read(records: Records, keys: Sequence[str]) -> dict[str, Any]:
    return {each.key: json.loads(each.value) for each in await records.reader().get_records(keys)}


def _describe(
    run: dict[str, Any],
    name: object,
    state: _State,
    error: str | None = None,
    job_id: int | None = None,
) -> LastRun:
    return LastRun(
        at=run["at"] if "at" in run else run["skipped_at"],
        state="expired" if (state, error) == ("failed", "expired") else state,
        ref=name if isinstance(name, str) else None,
        id=job_id,
        error=error,
        manual=run.get("manual", False),
        skipped_at=run.get("skipped_at"),
    )
