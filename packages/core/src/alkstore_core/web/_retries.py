"""Read the jobs of the Retries view, each with the error that it is retried for."""

from __future__ import annotations

import contextlib
import json
from collections import defaultdict
from typing import TYPE_CHECKING, Final

from attrs import evolve

from alkstore_core._state.waits import locate_waits, read_waits
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.history import fields_of, short_error
from alkstore_core._store.records import PAGE, ref_of
from alkstore_core.errors import NotSupported
from alkstore_core.fleet import JobFilter, SearchTimeout
from alkstore_core.fleet._details.shared_queues import MOST_BYTES, MOST_READ
from alkstore_core.fleet._search import Cursor, Search
from alkstore_core.values import Job

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from alkstore_core._state.queue_counts import QueueCounts
    from alkstore_core._store.records import Records

STEPS_S: Final = 1.0
"""How long the search for workflows that wait to retry a step may take, in seconds."""
_BATCH: Final = 500
_PREVIEW: Final = 2000


async def failed_jobs(
    records: Records, queue: str, limit: int, after: int, scan: int
) -> tuple[list[Job], int | None]:
    """Return the jobs with an error among about `scan` live jobs, and the id to continue after."""
    found, size = list[Job](), 0
    while True:
        batch = min(_BATCH, limit - len(found))
        jobs, end = await records.reader().search_retries(queue, "", batch, after, scan)
        found += jobs
        if len(jobs) < batch:
            return found, end
        after, scan, size = jobs[-1].id, scan - batch, size + sum(len(j.payload) for j in jobs)
        if len(found) == limit or scan <= 0 or size >= MOST_BYTES:
            return found, after


async def retried_steps(
    records: Records, counts: Mapping[str, QueueCounts]
) -> tuple[dict[str, list[Job]], bool]:
    """Return by queue the workflows that wait to retry a step, and whether those are all.

    Such a job's row has no trace of the failure, so its `last_error` is replaced with the step's.
    """
    if not (
        queues := [q for q, each in counts.items() if each.retrying or each.is_retrying_partial]
    ):
        return {}, True
    jobs, size, is_complete, queue = list[Job](), 0, True, None if queues[1:] else queues[0]
    search = Search(records, JobFilter(queue=queue, state="retrying"), STEPS_S).run(Cursor())
    try:
        async with contextlib.aclosing(search):
            async for _, summary, row in search:
                if summary.ref and isinstance(row, Job) and row.queue in counts:
                    jobs.append(row)
                    size += len(row.payload)
                if len(jobs) >= MOST_READ or size >= MOST_BYTES:
                    is_complete = False
                    break
    except SearchTimeout:
        is_complete = False
    except NotSupported:
        return {}, True
    errors, found = await _step_errors(records, jobs), defaultdict(list)
    for job in jobs:
        if error := errors.get(ref_of(job)):
            found[job.queue].append(evolve(job, last_error=error))
    return found, is_complete


async def _step_errors(records: Records, jobs: Sequence[Job]) -> dict[str, str]:
    """Return by ref the error of a step that each job waits for. A step that snoozes has none."""
    located = await locate_waits(records, map(ref_of, jobs))
    waits = await read_waits(records, located.values(), await records.store.now())
    keys = [
        layout.step(stored.owner or "", name, "tries")
        async for stored in records.get_many([*map(layout.wait, waits)])
        for _, name in json.loads(stored.value)["for"]
    ]
    errors = {}
    for start in range(0, len(keys), PAGE):
        for stored, _ in await records.reader().get_previews(keys[start : start + PAGE], _PREVIEW):
            step = fields_of(stored.value)
            if error := short_error(step.get("error")):
                errors[stored.owner or ""] = f"{step['kind']} {step['name']!r}: {error}"
    return errors
