"""The pages that span queues: dead jobs by error, and retries."""

from __future__ import annotations

import asyncio
import functools
from typing import TYPE_CHECKING, Final

from attrs import frozen

from alkstore_core._state.celery_messages import Activity, uncounted_failures
from alkstore_core._state.queue_counts import read_counts
from alkstore_core._state.raised import raised_queues
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import Records
from alkstore_core.fleet._details.shared_queues import MOST_READ, find_retries, shared_queues
from alkstore_core.fleet._reasons import WaitReason, explain
from alkstore_core.web import _params as reading
from alkstore_core.web._error_groups import MAX_JOBS, error_groups, retry_groups, retry_members
from alkstore_core.web._retries import failed_jobs, retried_steps
from alkstore_core.web._views.endpoints import Endpoints
from alkstore_core.web._views.jobs import PAGE

if TYPE_CHECKING:
    from starlette.datastructures import QueryParams
    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core._store.store import Store
    from alkstore_core.values import Job
    from alkstore_core.web._access import Visit
    from alkstore_core.web._params import Source

SCAN: Final = 20_000
"""The most live jobs that one request scans per queue. Their errors are not indexed for search."""

_SCAN_TOTAL: Final = 60_000
_PREVIEW: Final = 10


@frozen
class Matches:
    """Jobs found in one queue. If there may be more, `following` is the id to continue after."""

    source: Source
    jobs: list[Job]
    reasons: list[WaitReason | None]
    following: int | None = None


class FailurePages(Endpoints):
    """The error and retry pages. Each covers all queues, or the one in the URL."""

    async def errors(self, request: Request, visit: Visit) -> Response:
        """Show dead jobs grouped by error, the largest group first."""
        sources = await asked_sources(self._store, request.query_params)
        names = [each.jobs.name for each in sources]
        deaths = await Records(self._store).reader().list_last_deaths(names, 1, 1)
        failing = await raised_queues(self._store) | {name for name in names if deaths[name]}
        found = []
        for source in (each for each in sources if each.jobs.name in failing):
            read = functools.partial(error_groups, self._store, source.jobs.name)
            if groups := await self._single_flight.run(("errors", source.jobs.name), read):
                found.append((source, groups, sum(group.count for group in groups)))
        limit = PAGE if len(found) == 1 else _PREVIEW
        rows = [(source, group) for source, groups, _ in found for group in groups[:limit]]
        return self._pages.page(
            "errors.html",
            visit,
            now=await self._store.now(),
            found=found,
            rows=sorted(rows, key=lambda row: (-row[1].count, -row[1].last_at)),
            only=_only(request.query_params),
            limit=limit,
            uncounted=await uncounted_failures(self._store),
            max_jobs=MAX_JOBS,
            done=self._pages.outcome(request),
        )

    async def retries(self, request: Request, visit: Visit) -> Response:
        """Group the jobs that have a failed attempt but are not dead by error, and list them."""
        query = request.query_params
        sources, only = await asked_sources(self._store, query), _only(query)
        after, group = reading.number("after", query.get("after")) or 0, query.get("group") or None
        limit, has_groups = PAGE if len(sources) == 1 else _PREVIEW, not (after or group)
        most = MOST_READ if has_groups or group else limit + 1
        records, activity = Records(self._store), await Activity.read(self._store)
        names = [each.jobs.name for each in sources]
        shared = await shared_queues(records, activity, names)
        own = [e.jobs.name for e in sources if e.kind == "queue" and e.jobs.name not in shared]
        counts = await read_counts(await TaskNames.read(self._store), activity, own)
        steps, has_all_steps = await retried_steps(records, counts)
        found, groups = [], []
        for source, name in zip(sources, names, strict=True):
            scan = min(SCAN, max(PAGE, _SCAN_TOTAL // len(sources)))
            jobs, end = await (
                find_retries(activity, source.jobs, most, after)
                if name in shared
                else failed_jobs(records, name, most, after, scan)
            )
            end = jobs[-1].id if len(jobs) == most else end
            more = (job for job in steps.get(name, ()) if after < job.id <= (end or job.id))
            jobs = [job for _, job in sorted({job.id: job for job in (*jobs, *more)}.items())]
            if jobs and group:
                jobs = await asyncio.to_thread(retry_members, jobs, group)
            elif jobs and has_groups:
                grouped = await asyncio.to_thread(retry_groups, jobs)
                groups += [(source, each, end is not None) for each in grouped]
            following = jobs[limit - 1].id if len(jobs) > limit else end
            if jobs or following:
                reasons = await explain(self._store, jobs[:limit])
                found.append(Matches(source, jobs[:limit], reasons, following))
        return self._pages.page(
            "retries.html",
            visit,
            now=await self._store.now(),
            found=found,
            groups=sorted(groups, key=lambda row: -row[1].count) if has_groups else None,
            most_groups=PAGE,
            group=group,
            only=only,
            has_all_steps=has_all_steps,
        )


def _only(query: QueryParams) -> dict[str, str]:
    return {name: value for name, value in query.items() if name in {"queue", "outbox"}}


async def asked_sources(store: Store, query: QueryParams) -> list[Source]:
    """Return the stored queues of the queue or outbox in a URL, or else all of them."""
    if "queue" in query or "outbox" in query:
        selection = await reading.asked_source(store, query).select(store)
        return [reading.stored_source(store, each.name) for each in selection.sources]
    names = await store.queues()
    names += sorted((await Activity.read(store, brief=True)).queues.difference(names))
    names += [store.outbox(name).backing.name for name in await store.outboxes()]
    return [reading.stored_source(store, name) for name in names]
