"""Describe what a job waits for, for the command line and the status page."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Any, Final

from attrs import asdict, frozen

from alkstore_core._records import Records, ref_of
from alkstore_core._state.waits import has_due_time, is_placeholder, locate_waits, read_waits
from alkstore_core.errors import NotSupported
from alkstore_core.fleet._fleet import Fleet
from alkstore_core.values import Job

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.fleet._values import WorkflowDetails
    from alkstore_core.store import Store

_WORDS: Final = {
    "sleep": ("the end of sleep", "due"),
    "wait_for": ("signal", "times out"),
    "gather": ("the children of", ""),
    "call": ("the child of", ""),
}


_EVENTS: Final = {
    "lock": "its lock",
    "unique_key": "its unique key",
    "group": "its group",
    "signal": "a signal",
    "children": "its children",
}


@frozen(kw_only=True)
class _WaitingJob(Job):
    """A job that waits without a time limit, so that its `run_at` is a placeholder."""

    event: str
    since: int


async def with_waits(store: Store, jobs: Sequence[Job], now: int) -> list[Job]:
    """Return `jobs` in a form from which `event_of` can tell what each is waiting for."""
    records, shown = Records(store), list(jobs)
    delayed = {
        ref: n for n, j in enumerate(jobs) if j.standing(now) == "delayed" and (ref := ref_of(j))
    }
    with contextlib.suppress(NotSupported):
        found = await locate_waits(records, delayed)
        # Pair each wait with the job as it was listed, in case it has been resumed since.
        listed = [each._replace(job=jobs[delayed[ref]]) for ref, each in found.items()]
        for ref, wait in (await read_waits(records, listed, now)).items():
            if is_placeholder(wait):
                fields = asdict(jobs[delayed[ref]], recurse=False)
                event = _EVENTS.get(wait.reason, "an event")
                shown[delayed[ref]] = _WaitingJob(**fields, event=event, since=wait.since)
    return shown


def event_of(job: Job, now: int) -> str | None:
    """Describe what a job from `with_waits` is waiting for, unless it has a due time."""
    return job.event if isinstance(job, _WaitingJob) and job.run_at > now else None


def ready_time(job: Job, now: int) -> int | None:
    """Return the `run_at` of a job from `with_waits`, or `None` if that is a placeholder."""
    return job.run_at if has_due_time(job, now) and not event_of(job, now) else None


def job_values(job: Job, now: int) -> dict[str, Any]:
    """Return a job's fields. A placeholder `run_at` is replaced by the start of the wait."""
    values = asdict(job)
    values.pop("event", None)
    since = values.pop("since", job.created_at)
    return values if ready_time(job, now) is not None else values | {"run_at": since}


def waits_of(flow: WorkflowDetails | None) -> list[tuple[str, str, int | None]]:
    """Return a description, a verb and a time for each of a job's waits.

    For example: `("signal 'paid'", "times out", deadline)`. The time is `None` without a limit.
    """
    if flow is None:
        return []
    if flow.in_line:
        return [(f"its turn in group {flow.group!r}", "", None)]
    waits = []
    for step in flow.waiting_for:
        what, verb = _WORDS.get(step.kind, (f"the next attempt of {step.kind}", "due"))
        waits.append((f"{what} {step.signal or step.name!r}", verb, step.until))
    return waits


async def workflow_of(store: Store, ref: str | None, offset: int = 0) -> WorkflowDetails | None:
    """Call `Fleet.workflow`. Return `None` without a ref, or if the store lacks workflows."""
    with contextlib.suppress(NotSupported):
        return await Fleet(store).workflow(ref or "", offset=offset)
    return None


async def why_not_now(store: Store, job: Job | None) -> str | None:
    """Describe the waits that would keep a job from running after `Fleet.run_now`, if any."""
    flow = await workflow_of(store, ref_of(job) if job else None)
    if flow and flow.blocked:
        return " and ".join(what for what, _, _ in waits_of(flow))
    now = await store.now()
    return event_of((await with_waits(store, (job,), now))[0], now) if job else None
