"""The part of `Fleet` that searches jobs, runs them again, and acts on all matches."""

# ruff: noqa: A002 - `all` is named like the command's flag.
from __future__ import annotations

import contextlib
import json
import logging
from typing import TYPE_CHECKING, Any, Final, Unpack

from attrs import evolve, fields_dict

from alkstore_core._state.celery_messages import dead_job
from alkstore_core._state.statistics.failures import attempt_key
from alkstore_core._store.job_records.finished import as_job
from alkstore_core._store.records import OptionalRecords, ref_of
from alkstore_core._tasks.stores.directory import shard_of
from alkstore_core.errors import InvalidArgument
from alkstore_core.fleet._access import FleetAccess, stored_ref
from alkstore_core.fleet._actions.deleting import messages_note
from alkstore_core.fleet._actions.rerun import Reruns
from alkstore_core.fleet._actions.succeeding import Success
from alkstore_core.fleet._bulk import LIVE, Action, BulkResult, Plan
from alkstore_core.fleet._filter import JobFilter
from alkstore_core.fleet._picks import Pick
from alkstore_core.fleet._reasons import explain
from alkstore_core.fleet._search import TIMEOUT_S, Cursor, Found, Search, SearchTimeout
from alkstore_core.fleet._summaries import showable
from alkstore_core.headers import is_ref
from alkstore_core.integers import check_i64
from alkstore_core.support.logs import event
from alkstore_core.support.quoting import quoted
from alkstore_core.support.shards import public_id, split_id
from alkstore_core.values import Job

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._store.queues import JobSource
    from alkstore_core.fleet._filter import Filters
    from alkstore_core.fleet._summaries import JobSummary

MAX_RESULTS: Final = 10_000

_log = logging.getLogger("alkstore_core.worker.fleet")


class FleetSearch(FleetAccess):
    """The methods of `Fleet` that take filters: a `JobFilter`, its fields as keywords, or both.

    An action raises `InvalidArgument` if it has no filter, unless `all` is true.
    """

    async def search(
        self,
        where: JobFilter | None = None,
        /,
        *,
        limit: int = 50,
        after: JobSummary | str | None = None,
        timeout: float | None = TIMEOUT_S,  # noqa: ASYNC109 - it ends the search between steps.
        **filters: Unpack[Filters],
    ) -> list[JobSummary]:
        """Find pending, running, dead and finished jobs, the most recently enqueued first.

        Args:
            where: The filters as one value.
            limit: The most jobs to return, up to 10,000. A shorter page is the last.
            after: The last result of the previous page, or its `cursor`.
            timeout: The seconds after which to give up, or `None` for no limit. They count from
                the end of the first batch of rows.
            filters: The fields of `JobFilter`, such as `task`, `state` and `arguments`.

        Raises:
            InvalidArgument: A filter, `limit` or `after` is invalid.
            SearchTimeout: The time ran out before the page was full.

        """
        if not 1 <= check_i64("limit", limit) <= MAX_RESULTS:
            raise InvalidArgument(f"limit must be from 1 to {MAX_RESULTS}, not {limit}")
        search, page = Search(self._records, _combined(where, filters), timeout), []
        try:
            async with contextlib.aclosing(search.run(Cursor.parse(after), limit)) as matches:
                async for found in matches:
                    page.append(found)
                    if len(page) == limit:
                        break
        except SearchTimeout as error:
            error.found = await self._completed(page)
            raise
        return await self._completed(page)

    async def rerun(self, ref: str) -> str:
        """Enqueue a new job with the call of a finished or dead job, and return its `TaskRef.id`.

        The new job has the same arguments, headers, queue, priority, `max_attempts`, timeout, lock,
        group and unique key. If another job holds that key, nothing is enqueued and that job's id
        is returned. The old job stays as it is.

        Raises:
            InvalidArgument: The job is unknown, is no longer kept, or has not finished.

        """
        new, _ = await self._rerun(ref)
        return new

    async def count_matching(
        self,
        where: JobFilter | None = None,
        /,
        *,
        action: Action | None = None,
        timeout: float | None = None,  # noqa: ASYNC109
        **filters: Unpack[Filters],
    ) -> int:
        """Count the matching jobs.

        Args:
            where: The filters as one value.
            action: Count only the jobs that this action applies to.
            timeout: The seconds after which to raise `SearchTimeout`.
            filters: The fields of `JobFilter`.

        """
        wanted, count = _combined(where, filters), 0
        if action is not None:
            return (await Plan.read(self, action, wanted, timeout)).count
        async for _ in Search(self._records, wanted, timeout).run(Cursor()):
            count += 1
        return count

    async def cancel_matching(
        self, where: JobFilter | None = None, /, *, all: bool = False, **filters: Unpack[Filters]
    ) -> BulkResult:
        """Cancel each matching job that is pending or running, as `cancel` does.

        With `state="pending"`, a job that a worker claims meanwhile is skipped.
        """
        return await self._act("cancel", _combined(where, filters), every=all)

    async def run_now_matching(
        self, where: JobFilter | None = None, /, *, all: bool = False, **filters: Unpack[Filters]
    ) -> BulkResult:
        """Call `run_now` for each matching job that is held, or waits for a delay or a retry."""
        return await self._act("run_now", _combined(where, filters), every=all)

    async def redrive_matching(
        self, where: JobFilter | None = None, /, *, all: bool = False, **filters: Unpack[Filters]
    ) -> BulkResult:
        """Redrive each matching dead job, oldest first."""
        return await self._act("redrive", _combined(where, filters), every=all)

    async def rerun_matching(
        self, where: JobFilter | None = None, /, *, all: bool = False, **filters: Unpack[Filters]
    ) -> BulkResult:
        """Call `rerun` for each matching finished or dead job of a task, oldest first.

        A job whose unique key is held counts as skipped. The descendants of a matching workflow
        are left out, because it starts them again.
        """
        return await self._act("rerun", _combined(where, filters), every=all)

    async def delete_finished(
        self, where: JobFilter | None = None, /, *, all: bool = False, **filters: Unpack[Filters]
    ) -> BulkResult:
        """Delete the matching kept jobs with their errors, results and messages. Dead jobs stay."""
        return await self._act("delete", _combined(where, filters), every=all)

    async def delete_dead(self, queue: str | JobSource, job_id: int) -> bool:
        """Delete a dead job permanently. Return false if no dead job in `queue` has this id.

        The effect is that of `purge_dead` on this job alone. A redrive gives a job a new id, so the
        old id cannot delete it, even if it has died again.
        """
        number = check_i64("job_id", job_id)
        job = await dead_job(self._store, await self._locate(queue, number), number, None)
        picks = [Pick.of(job)] if job else []
        plan = await Plan.read(self, "delete_dead", JobFilter(), picks=picks)
        return bool((await _apply(plan)).done)

    async def mark_succeeded(
        self, queue: str | JobSource, job_id: int, result: object = None
    ) -> bool:
        """End a task's dead job as succeeded, without running it again.

        Use this once you know that the job has had its effect. A parent that is still waiting gets
        `result`, and so does a dead parent when you redrive it.

        Args:
            queue: The job's task or queue.
            job_id: The dead job's id.
            result: What the task would have returned, for its parent and `TaskRef.result`.

        Returns:
            False if no dead job in `queue` has this id. A job that died after it was asked to stop
            is cancelled instead, and also gives false.

        Raises:
            InvalidArgument: The job is not that of `App.task` or `App.workflow`, or `result` does
                not match the task's return annotation, or nothing would read it.

        """
        number = check_i64("job_id", job_id)
        job = await dead_job(self._store, await self._locate(queue, number), number, None)
        if job is None:
            return False
        return await (await Success.prepare(self._records, job, result)).commit()

    async def delete_dead_matching(
        self, where: JobFilter | None = None, /, *, all: bool = False, **filters: Unpack[Filters]
    ) -> BulkResult:
        """Delete each matching dead job permanently. One that is redriven meanwhile is skipped."""
        return await self._act("delete_dead", _combined(where, filters), every=all)

    async def _rerun(self, ref: str) -> tuple[str, bool]:
        """Return what `rerun` does, and whether that job is new."""
        if not is_ref(stored := stored_ref(ref)):
            raise InvalidArgument(f"ref must be the id of a TaskRef, not {quoted(ref)}")
        new, is_new = await (await Reruns.read(self._records)).one(stored)
        return public_id(split_id(str(ref))[0] or shard_of(self._store), new), is_new

    async def _describe(self, picks: Sequence[Pick]) -> list[JobSummary]:
        search = Search(self._records, JobFilter(), None, picks)
        return await self._completed([found async for found in search.run(Cursor())])

    async def _act(self, action: Action, wanted: JobFilter, *, every: bool) -> BulkResult:
        if wanted.is_empty and not every:
            raise InvalidArgument("pass a filter, or all=True to act on every job")
        return await _apply(await Plan.read(self, action, wanted))

    async def _completed(self, page: Sequence[Found]) -> list[JobSummary]:
        """Add the fields that cost too much to compute for every candidate."""
        jobs = [row if isinstance(row, Job) else as_job(row) for _, _, row in page]
        live = [j for j, f in zip(jobs, page, strict=True) if f.summary.state in LIVE]
        reasons = iter(await explain(self._store, live) if live else ())
        shard, times = shard_of(self._store), await self._times_of_dead(jobs)
        return [
            evolve(
                showable(summary, job.payload),
                ref=summary.ref and public_id(shard, summary.ref),
                engine_queue=job.queue,
                waiting_for=next(reasons) if summary.state in LIVE else None,
                cursor=str(cursor),
                **times.get(summary.ref, {}),
            )
            for (cursor, summary, _), job in zip(page, jobs, strict=True)
        ]

    async def _times_of_dead(self, jobs: Sequence[Job]) -> dict[str | None, dict[str, Any]]:
        """Read the milliseconds of each dead job's last attempt, which its row lacks."""
        dead = {attempt_key(job): job for job in jobs if job.died_at is not None and ref_of(job)}
        times: dict[str | None, dict[str, Any]] = {}
        async for stored in OptionalRecords(self._store).get_many(list(dead)):
            job, run = dead[stored.key], json.loads(stored.value)
            # A job that expired or lost its worker did not die at the end of this attempt.
            if run["from"] and abs((run["to"] or 0) - (job.died_at or 0)) <= 1:
                times[ref_of(job)] = {"started_at": run["from"], "finished_at": run["to"]}
        return times


def _combined(where: JobFilter | None, filters: Filters) -> JobFilter:
    if not isinstance(where, JobFilter | None):
        raise InvalidArgument(f"pass a JobFilter or keywords such as task=, not {quoted(where)}")
    if unknown := filters.keys() - (known := fields_dict(JobFilter)):
        raise TypeError(f"there is no filter {min(unknown)!r}; use {', '.join(known)}")
    return evolve(where or JobFilter(), **filters)


async def _apply(plan: Plan) -> BulkResult:
    """Apply a plan for which no operator has seen a confirmation."""
    if plan.unread:
        _log.warning(
            "deleting dead jobs of %s: %s",
            *(", ".join(map(repr, plan.tasks)), messages_note(plan.unread)),
            extra=event("workflow.messages_deleted", count=plan.unread),
        )
    return await plan.apply()
