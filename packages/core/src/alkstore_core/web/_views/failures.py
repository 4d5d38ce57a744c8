"""The pages that span queues: dead jobs by error, retries and search."""

from __future__ import annotations

import contextlib
import functools
import re
from typing import TYPE_CHECKING, Final

from attrs import frozen
from starlette.exceptions import HTTPException

from alkstore_core._records import Records
from alkstore_core._state.task_names import TaskNames
from alkstore_core.errors import NotSupported
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._waits import with_waits
from alkstore_core.web import _params as reading
from alkstore_core.web._error_groups import MAX_JOBS, error_groups
from alkstore_core.web._views.jobs import PAGE

if TYPE_CHECKING:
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
_MAX_QUERY: Final = 500


@frozen(kw_only=True)
class Matches:
    """Jobs found in one queue. If there may be more, `following` is the id to continue after."""

    source: Source
    jobs: list[Job]
    following: int | None = None


class FailurePages:
    """The error, retry and search pages. Each covers all queues, or the one in the URL."""

    def __init__(self, store: Store, pages: Pages, single_flight: SingleFlight) -> None:
        self._store = store
        self._pages = pages
        self._single_flight = single_flight

    async def errors(self, request: Request, visit: Visit) -> Response:
        """Show dead jobs grouped by error."""
        sources = await self._sources(request)
        found = []
        for source in sources:
            read = functools.partial(error_groups, self._store, source.jobs.name)
            if groups := await self._single_flight.run(("errors", source.jobs.name), read):
                found.append((source, groups, sum(group.count for group in groups)))
        return self._pages.page(
            "errors.html",
            visit,
            now=await self._store.now(),
            found=found,
            limit=PAGE if len(found) == 1 else _PREVIEW,
            max_jobs=MAX_JOBS,
            done=self._pages.outcome(request),
        )

    async def retries(self, request: Request, visit: Visit) -> Response:
        """List the jobs that have a failed attempt but are not dead."""
        found = await self._find(request, await self._sources(request), "", dead=False)
        return self._pages.page("retries.html", visit, now=await self._store.now(), found=found)

    async def search(self, request: Request, visit: Visit) -> Response:
        """Search by job id, task ref, task or queue name, and error text."""
        text = request.query_params.get("q", "").strip()
        if len(text) > _MAX_QUERY or "\0" in text:
            raise HTTPException(400, f"A search can have up to {_MAX_QUERY} characters and no NUL.")
        state = reading.state(request.query_params.get("state"))
        sources = await self._sources(request) if text else []
        by_id, by_ref = [], None
        if re.fullmatch("[0-9]{1,18}", text):
            by_id = [
                await self._matches(source, [job])
                for source in sources
                if (job := await source.jobs.get_job(int(text)))
            ]
        # A task without jobs has no queue in the store, so also search the names that workers
        # declare.
        names = {source.jobs.name for source in sources}
        names.update(await (await TaskNames.read(self._store)).all())
        with contextlib.suppress(NotSupported):
            fleet = Fleet(self._store)
            by_ref = await fleet.task_job(text)
            names |= {queue.name for worker in await fleet.workers() for queue in worker.queues}
        named = [reading.stored_source(self._store, name) for name in sorted(names)]
        with_dead, with_live = state in {None, "dead"}, state != "dead"
        return self._pages.page(
            "search.html",
            visit,
            now=await self._store.now(),
            query=text,
            by_id=by_id,
            by_ref=by_ref,
            by_name=[each for each in named if text and text.casefold() in each.name.casefold()],
            dead=await self._find(request, sources, text, dead=True) if with_dead else [],
            retries=await self._find(request, sources, text, dead=False) if with_live else [],
        )

    async def _sources(self, request: Request) -> list[Source]:
        store, query = self._store, request.query_params
        if "queue" in query or "outbox" in query:
            selection = await reading.asked_source(store, query).select(store)
            return [reading.stored_source(store, each.name) for each in selection.sources]
        names = await store.queues()
        names += [store.outbox(name).backing.name for name in await store.outboxes()]
        return [reading.stored_source(store, name) for name in names]

    async def _find(
        self, request: Request, sources: list[Source], text: str, *, dead: bool
    ) -> list[Matches]:
        after = reading.number("after", request.query_params.get("after")) or 0
        limit = PAGE if len(sources) == 1 else _PREVIEW
        found = []
        for source in sources:
            session, name = Records(self._store).reader(), source.jobs.name
            if dead:
                jobs, following = await session.search_dead(name, text, limit + 1, after), None
            else:
                scan = min(SCAN, max(PAGE, _SCAN_TOTAL // len(sources)))
                jobs, following = await session.search_retries(name, text, limit + 1, after, scan)
            if len(jobs) > limit:
                following = jobs[limit - 1].id
            if jobs or following:
                found.append(await self._matches(source, jobs[:limit], following))
        return found

    async def _matches(
        self, source: Source, jobs: list[Job], following: int | None = None
    ) -> Matches:
        jobs = await with_waits(self._store, jobs, await self._store.now())
        return Matches(source=source, jobs=jobs, following=following)
