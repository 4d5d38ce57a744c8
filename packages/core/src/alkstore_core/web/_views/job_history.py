"""Read what a job's page shows of its attempts, checkpoints, messages and published values."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from attrs import field, frozen

from alkstore_core._job_records import layout
from alkstore_core.fleet._details.branches import signal_of
from alkstore_core.fleet._details.messages import message_events, read_published
from alkstore_core.fleet._details.outline import Row, abridge, read_outline, times_in
from alkstore_core.fleet._details.timeline import CHILDREN, in_order
from alkstore_core.fleet._details.workflows import describe, read_run

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.fleet import TimelineEvent, WorkflowDetails


@frozen(kw_only=True)
class JobHistory:
    """The records of a task's job. Any other job has the defaults."""

    flow: WorkflowDetails | None = None
    rows: list[Row] = field(factory=list)
    times: list[float] = field(factory=list)
    """Every start and end, from which the time bars get their scale."""
    messages: list[TimelineEvent] = field(factory=list)
    published: dict[str, str] = field(factory=dict)
    has_more_published: bool = False
    topics: list[str] = field(factory=list)
    """The topics of the job's latest wait."""
    retry_at: int | None = None
    """The earliest time at which a restart retries a hold, or `None` if only Run now does."""


async def read_job_history(
    records: Records, ref: str, after: int, *, has_all_rows: bool
) -> JobHistory:
    """Read a job's history, listing one page of its children from position `after`."""
    run = await read_run(records, ref)
    job = run.located.job if run.located else None
    flow = await describe(records, ref, run, after, CHILDREN)
    rows = await read_outline(records, ref, run, flow)
    times = list(times_in(rows))
    if not has_all_rows:
        abridge(rows)
    published, has_more = await read_published(records, ref, job)
    stored = await records.get(layout.wait(ref)) if job else None
    wait = json.loads(stored.value) if stored else {}
    return JobHistory(
        flow=flow,
        rows=rows,
        times=times,
        messages=in_order(await message_events(records, ref, job)),
        published=published,
        has_more_published=has_more,
        topics=wait.get("topics", []),
        retry_at=_retry_time(wait),
    )


def awaited_signals(flow: WorkflowDetails | None, now: int) -> list[str]:
    """Return the names of the signals that a workflow is waiting for."""
    waits = [step for step in flow.waiting_for if step.kind == "wait_for"] if flow else []
    return [signal_of(step) for step in waits if step.until is None or step.until > now]


def _retry_time(wait: dict[str, Any]) -> int | None:
    if not wait.get("held", {}).get("ends_with_deploy"):
        return None
    return int(wait.get("holder", "").partition("@")[2] or 0)
