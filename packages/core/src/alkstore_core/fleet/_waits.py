"""Describe what a job waits for, for the command line and the status page."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Final

from alkstore_core._records import ref_of
from alkstore_core._state.flows import layout
from alkstore_core.errors import NotSupported
from alkstore_core.fleet._fleet import Fleet
from alkstore_core.fleet._workflows import is_waiting

if TYPE_CHECKING:
    from alkstore_core.fleet._values import WorkflowDetails
    from alkstore_core.store import Store
    from alkstore_core.values import Job

_WORDS: Final = {
    "sleep": ("the end of sleep", "due"),
    "wait_for": ("signal", "times out"),
    "gather": ("the children of", ""),
    "call": ("the child of", ""),
}


def event_of(job: Job, now: int) -> str | None:
    """Describe what a job waits for if that is its group, a signal or children; else return `None`.

    The description is vague because it is derived from the job's row alone, without further
    queries.
    """
    if not is_waiting(job, now):
        return None
    return "its group" if layout.is_in_line(job, now) else "a signal or children"


def has_due_time(job: Job, now: int) -> bool:
    """Return whether a job's `run_at` is a real time, rather than a placeholder.

    A job that waits without a time limit has a `run_at` far in the future. It keeps that
    placeholder even if it expires while waiting.
    """
    return not ref_of(job) or job.run_at - now <= layout.FOREVER_S // 2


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
        waits.append((f"{what} {step.name!r}", verb, step.until))
    return waits


async def workflow_of(store: Store, ref: str | None, offset: int = 0) -> WorkflowDetails | None:
    """Call `Fleet.workflow`. Return `None` without a ref, or if the store lacks workflows."""
    with contextlib.suppress(NotSupported):
        return await Fleet(store).workflow(ref or "", offset=offset)
    return None


async def why_not_now(store: Store, job: Job | None) -> str | None:
    """Describe the waits that would keep a job from running after `Fleet.run_now`, if any."""
    flow = await workflow_of(store, ref_of(job) if job else None)
    return " and ".join(what for what, _, _ in waits_of(flow)) if flow and flow.blocked else None
