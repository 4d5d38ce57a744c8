"""Choose the jobs of a bulk action among the matches of a search."""

from __future__ import annotations

import math
import sys
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from alkstore_core._state.celery_messages import (
    needs_canvas_note,
)
from alkstore_core._state.frameworks import call_in, framework_of
from alkstore_core._store.job_records.finished import as_job
from alkstore_core._store.records import ref_of
from alkstore_core.fleet._matching import parent_in
from alkstore_core.fleet._search import Cursor, Search
from alkstore_core.support.names import outbox_behind
from alkstore_core.support.sizes import RECORD_BATCH_BYTES
from alkstore_core.values import Job

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Collection

    from alkstore_core._store.records import Records
    from alkstore_core.fleet._search import Found
    from alkstore_core.spi import FinishedJob

Action = Literal["cancel", "run_now", "redrive", "rerun", "delete", "delete_dead"]

BATCH: Final = 200


class Bound(NamedTuple):
    """The highest id and latest end among a plan's jobs. Jobs beyond them have matched later."""

    last_id: float = math.inf
    last_end: float = math.inf
    ids: Collection[int] | None = None
    """The ids of all the plan's jobs, if they are known."""

    def covers(self, job_id: int, ended_at: float) -> bool:
        """Return whether a job may have been in the plan."""
        is_listed = self.ids is None or job_id in self.ids
        return is_listed and job_id <= self.last_id and ended_at <= self.last_end


class Target(NamedTuple):
    """What a plan remembers of a job."""

    queue: str
    id: int
    ref: str
    state: str
    ended_at: float
    parent: str | None
    run_at: int | None
    size: int
    is_message: bool
    is_in_chord: bool
    is_kept: bool
    task: str
    """The job's task, or else its queue or outbox."""
    is_descendant: bool = False
    """Whether the job descends from another target, which must be cancelled first."""


async def candidates(
    search: Search, action: Action, bound: Bound
) -> AsyncIterator[dict[Target, Job | None]]:
    """Yield an action's candidates in batches, each with its row unless it is a kept job."""
    page: dict[Target, Job | None] = {}
    size = 0
    async for found in search.run(Cursor()):
        job, ended_at = found.summary, found.summary.finished_at or 0
        if bound.covers(job.id, ended_at) and _applies(action, found):
            row = found.row if isinstance(found.row, Job) else None
            queue, parent = sys.intern(job.engine_queue), parent_in(found.row)
            ref, run_at = job.ref or "", row.run_at if row else None
            facts = (job.state, ended_at, parent, run_at, found.size, bool(job.task_id))
            in_chord = job.task_id and needs_canvas_note(action, _job_of(found.row))
            task = sys.intern(job.task or outbox_behind(queue) or queue)
            page[Target(queue, job.id, ref, *facts, bool(in_chord), job.kept, task)] = row
            size += found.size
        if len(page) == BATCH or size > RECORD_BATCH_BYTES:
            yield page
            page, size = {}, 0
    yield page


def _applies(action: Action, found: Found) -> bool:
    if action == "delete":
        return found.summary.kept
    # An expired job has failed, but is not dead until it is swept.
    is_dead = isinstance(found.row, Job) and found.row.died_at is not None
    if action == "delete_dead":
        return is_dead or found.summary.kept
    if found.summary.task_id and action != "run_now":
        job = _job_of(found.row)
        if framework := framework_of(job.payload):
            framework.rewrite(job, action)  # If it refuses, it does so before any job is changed.
        return action != "cancel" or not ((call := call_in(job.payload)) and call.is_cancelled)
    if action == "redrive":
        return is_dead
    return action != "rerun" or bool(found.summary.ref)


def _job_of(row: Job | FinishedJob) -> Job:
    return row if isinstance(row, Job) else as_job(row)


async def descendants(records: Records, parents: dict[str, str | None]) -> list[str]:
    """Return those of the jobs that descend from another of them. `parents` has each one's."""
    found, reader = set[str](), records.reader()
    above = {ref: parent for ref, parent in parents.items() if parent}
    while above:
        found |= {ref for ref, ancestor in above.items() if ancestor in parents}
        higher: dict[str, str | None] = {}
        unread = sorted(set(above.values()).difference(parents))
        for start in range(0, len(unread), BATCH):
            refs = unread[start : start + BATCH]
            higher |= {ref_of(job): parent_in(job) for job in await reader.locate_jobs(refs)}
            higher |= {job.ref: parent_in(job) for job in await reader.get_finished(refs)}
        above = {ref: next_ for ref, ancestor in above.items() if (next_ := higher.get(ancestor))}
    return [ref for ref in parents if ref in found]
