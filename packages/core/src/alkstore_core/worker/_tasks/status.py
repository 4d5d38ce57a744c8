"""Read what is known about a task's job, and cancel it."""

from __future__ import annotations

import json
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Literal

from alkstore_core._records import record, ref_of
from alkstore_core.values import JobState
from alkstore_core.worker._tasks import keys

if TYPE_CHECKING:
    from collections.abc import Collection

    from alkstore_core._records import Records
    from alkstore_core.values import Job

State = Literal["pending", "running", "succeeded", "failed", "cancelled", "unknown"]

_STATES: dict[str, State] = {"processing": "running", "dead": "failed", "expired": "failed"}


# These are dataclasses because web frameworks can serialize those.
@dataclass(frozen=True, slots=True, kw_only=True)
class AttemptError:
    """One failed attempt. `at` is the worker's Unix time."""

    attempt: int
    at: float
    error: str
    traceback: str


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskStatus:
    """A snapshot of one job."""

    state: State
    """`"unknown"` if the job is not committed, or has finished and no record of it is kept."""
    attempts: int = 0
    progress: float | None = None
    """The last fraction reported by `CurrentJob.progress`."""
    message: str | None = None
    """The message reported with it."""
    errors: tuple[AttemptError, ...] = ()
    """The last 25 attempts that raised or timed out, oldest first."""
    last_error: str | None = None
    """The latest failure. Unlike `errors` it covers expiry and crashes."""

    @property
    def finished(self) -> bool:
        """Whether the job is neither pending nor running."""
        return self.state not in {"pending", "running"}


async def read_status(
    records: Records, ref: str, task: str | None = None
) -> tuple[TaskStatus, dict[str, Any]]:
    """Return a job's status and its stored outcome, which holds a kept `result`.

    With `task`, a job of another task is unknown.
    """
    # The job comes first: its outcome is always written before it is deleted.
    job = await records.find_job(ref)
    prefix = keys.job(ref)
    parts = {s.key.removeprefix(prefix): json.loads(s.value) async for s in records.scan(prefix)}
    outcome = parts.get("outcome", {})
    if task is not None and task != (job.queue if job else outcome.get("task")):
        return TaskStatus(state="unknown"), {}
    errors = sorted(
        (AttemptError(**value) for part, value in parts.items() if part.startswith("error/")),
        key=lambda error: error.at,
    )
    state: State = outcome.get("state", "unknown")
    last_error = errors[-1].error if errors else None
    if job is not None:
        standing = job.standing(await records.store.now())
        last_error = "expired" if standing == "expired" else job.last_error
        # With an outcome, a dead job only means that its worker crashed just before the ack.
        if not outcome or _STATES.get(standing) != "failed":
            state = _STATES.get(standing, "pending")
    progress, message = parts.get("progress", (None, None))
    status = TaskStatus(
        state=state,
        attempts=job.attempts if job else outcome.get("attempts", 0),
        progress=progress,
        message=message,
        errors=tuple(errors),
        last_error=last_error,
    )
    return status, outcome


async def read_outcomes(
    records: Records, task: str, refs: Collection[str]
) -> dict[str, dict[str, Any]]:
    """Return the `state` and the `result` or `error` of each finished job among `refs`.

    The outcome of an unknown job, or of another task's job, is empty.
    """
    jobs = await records.reader().find_jobs(list(refs))
    now = await records.store.now() if any(job.expires_at for job in jobs) else 0
    outcomes: dict[str, dict[str, Any]] = {ref: {} for ref in refs}
    for job in jobs:
        ref, standing = ref_of(job), job.standing(now)
        if job.queue != task or ref not in outcomes:
            continue
        if _STATES.get(standing) == "failed":
            error = "expired" if standing == "expired" else job.last_error
            outcomes[ref] = {"state": "failed", "error": error}
        else:
            del outcomes[ref]
    # As in `read_status`, a stored outcome is read last and overrides a dead job.
    if wanted := {keys.job(ref, "outcome"): ref for ref in outcomes}:
        for stored in await records.reader().get_records(list(wanted)):
            if (outcome := json.loads(stored.value)).get("task") == task:
                outcomes[wanted[stored.key]] = outcome
    return outcomes


async def cancelled_refs(records: Records) -> frozenset[str]:
    """Return the jobs that were cancelled while they ran."""
    return frozenset([flag.owner or "" async for flag in records.scan(keys.CANCELS)])


async def cancel(records: Records, job: Job, ttl: int = keys.STATUS_TTL) -> bool:
    """Delete a waiting job or ask its worker to stop it; return false if it has finished."""
    ref = ref_of(job)
    async with records.transaction() as session:
        if await session.delete_unclaimed(job.queue, job.id):
            outcome = {"task": job.queue, "state": "cancelled", "attempts": job.attempts}
            added = await session.add_records((record(keys.job(ref, "outcome"), outcome, ttl),))
            await session.signal((keys.finished(job.queue),))
            # An outcome exists if the job finished and its worker crashed just before the ack.
            return added == 1
        current = await session.get_job(job.queue, job.id)
        if current is None or current.state is JobState.DEAD:
            return False
        # The job stays claimed until its handler ends, so its lock and limits keep holding.
        await session.put_records((record(keys.CANCELS + ref, None, keys.SHORT_TTL, ref),))
        await session.signal((keys.CANCEL_CHANNEL,))
        return True
