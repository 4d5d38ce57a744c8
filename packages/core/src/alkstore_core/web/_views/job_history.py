"""Read what a job's page shows of its attempts, checkpoints, messages and published values."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Final

from attrs import field, frozen

from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.finished import as_job
from alkstore_core._store.records import ref_of
from alkstore_core.fleet._details.branches import signal_of
from alkstore_core.fleet._details.messages import message_events, read_published
from alkstore_core.fleet._details.outline import Row, abridge, read_outline, times_in
from alkstore_core.fleet._details.timeline import CHILDREN, in_order
from alkstore_core.fleet._details.workflows import describe, read_run
from alkstore_core.fleet._summaries import showable, summarize
from alkstore_core.web._filters import as_json, excerpt

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._store.records import Records
    from alkstore_core.fleet import ChildJob, TimelineEvent, WorkflowDetails

_AT_ONCE: Final = 10
_MOST_BYTES: Final = 4 * 2**20


@frozen(kw_only=True)
class JobHistory:
    """The records of a task's job. Any other job has the defaults."""

    flow: WorkflowDetails | None = None
    rows: list[Row] = field(factory=list)
    times: list[float] = field(factory=list)
    """Every start and end, from which the time bars get their scale."""
    messages: list[TimelineEvent] = field(factory=list)
    child_arguments: dict[str, str] = field(factory=dict)
    """The start of the arguments of each listed child that is live, dead or kept, by ref."""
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
        child_arguments=await _read_arguments(records, flow.children if flow else (), run.now),
        published=published,
        has_more_published=has_more,
        topics=wait.get("topics", []),
        retry_at=_retry_time(wait),
    )


def awaited_signals(flow: WorkflowDetails | None, now: int) -> list[str]:
    """Return the names of the signals that a workflow is waiting for."""
    waits = [step for step in flow.waiting_for if step.kind == "wait_for"] if flow else []
    return [signal_of(step) for step in waits if step.until is None or step.until > now]


async def _read_arguments(
    records: Records, children: Sequence[ChildJob], now: int
) -> dict[str, str]:
    """Read a few children at a time, and stop early if their payloads are large."""
    refs, reader = [child.ref for child in children if child.stored], records.reader()
    found, size = dict[str, str](), 0
    for start in range(0, len(refs), _AT_ONCE):
        some = refs[start : start + _AT_ONCE]
        for job in (*await reader.find_jobs(some), *map(as_job, await reader.get_finished(some))):
            summary = showable(summarize(job, None, None, now), job.payload)
            found[ref_of(job)] = excerpt(as_json(summary.arguments))
            size += len(job.payload)
        if size >= _MOST_BYTES:
            break
    return found


def _retry_time(wait: dict[str, Any]) -> int | None:
    if not wait.get("held", {}).get("ends_with_deploy"):
        return None
    return int(wait.get("holder", "").partition("@")[2] or 0)
