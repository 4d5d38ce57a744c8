"""The pages about queues, outboxes and their jobs."""

from __future__ import annotations

import contextlib
import json
from typing import TYPE_CHECKING, Final

from attrs import evolve
from starlette.exceptions import HTTPException

from alkstore_core._selection import Selection, total
from alkstore_core.errors import NotSupported
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._waits import with_waits, workflow_of
from alkstore_core.web import _filters as shown
from alkstore_core.web import _params as reading
from alkstore_core.web._charts import history
from alkstore_core.web._error_groups import members
from alkstore_core.web._rendering import download

if TYPE_CHECKING:
    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core._runtime.singleflight import SingleFlight
    from alkstore_core.store import Store
    from alkstore_core.values import QueueStats
    from alkstore_core.web._access import Visit
    from alkstore_core.web._params import Source
    from alkstore_core.web._rendering import Pages

PAGE: Final = 50


class JobPages:
    """The endpoints for a queue, a job and a job's payload."""

    def __init__(self, store: Store, pages: Pages, single_flight: SingleFlight) -> None:
        self._store = store
        self._pages = pages
        self._single_flight = single_flight

    async def queue(self, request: Request, visit: Visit) -> Response:
        """Show a queue's job counts and one page of its jobs."""
        query = request.query_params
        source = reading.asked_source(self._store, query)
        state = reading.state(query.get("state"))
        after = reading.number("after", query.get("after")) or 0
        selection = await source.select(self._store)
        counts = await self._single_flight.run(
            (source.kind, source.name), lambda: _counts(selection)
        )
        # Fetch one extra job to find out whether there is another page.
        group = query.get("group") if state == "dead" else None
        if group:
            ids = await members(self._store, source.jobs.name, group, after=after, limit=PAGE + 1)
            jobs = [job for job_id in ids[:PAGE] if (job := await source.jobs.get_job(job_id))]
        else:
            jobs = await selection.jobs(state, PAGE + 1, after)
            ids = [job.id for job in jobs]
        paused = None
        with contextlib.suppress(NotSupported):
            paused = await Fleet(self._store).paused()
        stats = total(counts.values())
        if len(counts) > 1 and counts[selection.name] == total(()):
            counts = {name: each for name, each in counts.items() if name != selection.name}
        now = await self._store.now()
        return self._pages.page(
            "queue.html",
            visit,
            now=now,
            source=source,
            state=state,
            after=after,
            stats=stats,
            group=group,
            selection=selection,
            counts=counts,
            pauses=paused or {},
            paused=None if paused is None else selection.name in paused,
            history=await history(self._store, source.target, query.get("period", "hour")),
            jobs=await with_waits(self._store, jobs[:PAGE], now),
            following=ids[PAGE - 1] if len(ids) > PAGE else None,
            done=self._pages.outcome(request),
        )

    async def job(self, request: Request, visit: Visit) -> Response:
        """Show a job, found by its queue and id or by its task ref."""
        fleet, query = Fleet(self._store), request.query_params
        if "ref" in query and "id" not in query:
            details = await fleet.task_job(query["ref"])
            if details is None:
                raise HTTPException(
                    404, "No job has this ref. It may have finished without keeping a result."
                )
            source = reading.stored_source(self._store, details.queue)
        else:
            source, job_id = self._asked(request)
            details = await fleet.job(source.target, job_id)
            if details is None:
                raise _missing(source, job_id)
        after = reading.number("after", query.get("after")) or 0
        result = json.dumps(details.result, ensure_ascii=False).encode(errors="backslashreplace")
        now = await self._store.now()
        if details.job is not None:
            details = evolve(details, job=(await with_waits(self._store, (details.job,), now))[0])
        return self._pages.page(
            "job.html",
            visit,
            now=now,
            source=source,
            details=details,
            flow=await workflow_of(self._store, details.ref, after),
            after=after,
            body=shown.body(details.job.payload) if details.job else None,
            result=shown.body(result) if details.has_result else None,
            done=self._pages.outcome(request),
        )

    async def payload(self, request: Request, _: Visit) -> Response:
        """Download a job's raw payload."""
        source, job_id = self._asked(request)
        job = await (await source.select(self._store)).get_job(job_id)
        if job is None:
            raise _missing(source, job_id)
        return download(job.payload, f"job-{job.id}-payload")

    def _asked(self, request: Request) -> tuple[Source, int]:
        query = request.query_params
        return reading.asked_source(self._store, query), reading.required("id", query.get("id"))


async def _counts(selection: Selection) -> dict[str, QueueStats]:
    return {source.name: await source.stats() for source in selection.sources}


def _missing(source: Source, job_id: int) -> HTTPException:
    return HTTPException(
        404,
        f"The {source.kind} {source.name!r} has no job {job_id}. Finished jobs are deleted, and "
        "redriven jobs get a new id.",
    )
