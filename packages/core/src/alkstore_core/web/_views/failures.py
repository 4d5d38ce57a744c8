"""The pages that span queues: dead jobs by error, and retries."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Final

from attrs import frozen

from alkstore_core._state.messages import Activity, uncounted_failures
from alkstore_core._store.records import Records
from alkstore_core.fleet._reasons import WaitReason, explain
from alkstore_core.fleet._shared_queues import find_retries, shared_queues
from alkstore_core.web import _params as reading
from alkstore_core.web._error_groups import MAX_JOBS, error_groups
from alkstore_core.web._views.jobs import PAGE

if TYPE_CHECKING:
    from starlette.datastructures import QueryParams
    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core._runtime.singleflight import SingleFlight
    from alkstore_core.store import Store
    from alkstore_core.values import Job
    from alkstore_core.web._access import Visit
    from alkstore_core.web._params import Source
    from alkstore_core.web._rendering import Pages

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


class FailurePages:
    """The error and retry pages. Each covers all queues, or the one in the URL."""

    def __init__(self, store: Store, pages: Pages, single_flight: SingleFlight) -> None:
        self._store = store
        self._pages = pages
        self._single_flight = single_flight

    async def errors(self, request: Request, visit: Visit) -> Response:
        """Show dead jobs grouped by error, the largest group first."""
        sources = await asked_sources(self._store, request.query_params)
        found = []
        for source in sources:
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
            only={k: v for k, v in request.query_params.items() if k in {"queue", "outbox"}},
            limit=limit,
            uncounted=await uncounted_failures(self._store),
            max_jobs=MAX_JOBS,
            done=self._pages.outcome(request),
        )

    async def retries(self, request: Request, visit: Visit) -> Response:
        """List the jobs that have a failed attempt but are not dead."""
        sources = await asked_sources(self._store, request.query_params)
        after = reading.number("after", request.query_params.get("after")) or 0
        limit = PAGE if len(sources) == 1 else _PREVIEW
        records, activity, found = Records(self._store), await Activity.read(self._store), []
        shared = await shared_queues(records, activity, [each.jobs.name for each in sources])
        for source in sources:
            scan = min(SCAN, max(PAGE, _SCAN_TOTAL // len(sources)))
            jobs, end = await (
                find_retries(activity, source.jobs, limit + 1, after)
                if source.jobs.name in shared
                else records.reader().search_retries(source.jobs.name, "", limit + 1, after, scan)
            )
            following = jobs[limit - 1].id if len(jobs) > limit else end
            if jobs or following:
                reasons = await explain(self._store, jobs[:limit])
                found.append(Matches(source, jobs[:limit], reasons, following))
        return self._pages.page("retries.html", visit, now=await self._store.now(), found=found)


async def asked_sources(store: Store, query: QueryParams) -> list[Source]:
    """Return the stored queues of the queue or outbox in a URL, or else all of them."""
    if "queue" in query or "outbox" in query:
        selection = await reading.asked_source(store, query).select(store)
        return [reading.stored_source(store, each.name) for each in selection.sources]
    names = await store.queues()
    names += sorted((await Activity.read(store, brief=True)).queues.difference(names))
    names += [store.outbox(name).backing.name for name in await store.outboxes()]
    return [reading.stored_source(store, name) for name in names]
