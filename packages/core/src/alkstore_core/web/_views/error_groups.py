"""Confirm, and then redrive or delete, the dead jobs of an error group."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from starlette.datastructures import QueryParams

from alkstore_core._state.celery_messages import redrive_job
from alkstore_core._store.records import Records
from alkstore_core.errors import AlkstoreError
from alkstore_core.fleet import JobFilter
from alkstore_core.fleet._actions.targets import BATCH, Action, Bound
from alkstore_core.fleet._bulk import Plan
from alkstore_core.fleet._picks import Pick
from alkstore_core.web import _params as reading
from alkstore_core.web._error_groups import members
from alkstore_core.web._filters import url
from alkstore_core.web._login import own_form
from alkstore_core.web._rendering import see_other
from alkstore_core.web._views.actions import PartlyDone
from alkstore_core.web._views.bulk import (
    apply_confirmed,
    asked_bound,
    check_digest,
    ids_field,
)
from alkstore_core.web._views.endpoints import Endpoints
from alkstore_core.web._views.jobs import PAGE
from alkstore_core.web._views.progress import use_once

if TYPE_CHECKING:
    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core.web._access import Visit

_CONCURRENT_REDRIVES: Final = 8


class GroupPages(Endpoints):
    """The endpoints for an error group. A GET asks for confirmation, and a POST acts."""

    async def confirm(self, action: Action, route: str, request: Request, visit: Visit) -> Response:
        """Count the group's jobs, and load only those to show, so that any size is quick."""
        query = request.query_params
        source, picks = reading.asked_source(self._store, query), await self._members(query)
        sample = await Plan.read(self._fleet, action, JobFilter(), picks=picks[-PAGE:])
        kept = {name: query.get(name) for name in ("group", "through", "died_by", "back")}
        return self._pages.page(
            "confirm.html",
            visit,
            now=await self._store.now(),
            action=action,
            plan=sample,
            count=len(picks),
            ids=ids_field({pick.id for pick in picks}),
            jobs=await self._fleet._describe(sample.first(PAGE)),  # noqa: SLF001 - internal to core.
            source=source,
            target=source.url(route, count=len(picks), **kept),
            back=_back(query),
        )

    async def redrive(self, request: Request, visit: Visit) -> Response:
        """Redrive the jobs. They get higher ids, so a repeated request does not cover them."""
        form, query = await own_form(request, self._access, visit), request.query_params
        source = reading.asked_source(self._store, query)
        bound = asked_bound(query, listed := reading.field(form, "ids"))
        ids = [(p.id, p.ref) for p in await self._members(query) if bound.covers(p.id, 0)]
        progress = await use_once(self._store, form)
        if listed is not None:  # A script may post the form without a confirmation.
            check_digest(listed, {job_id for job_id, _ in ids})
        count, chords = 0, set[int]()
        for start in range(0, len(ids), _CONCURRENT_REDRIVES):
            batch = ids[start : start + _CONCURRENT_REDRIVES]
            calls = (redrive_job(Records(self._store), source.jobs, *job, chords) for job in batch)
            results = await asyncio.gather(*calls, return_exceptions=True)
            count += sum(isinstance(result, int) for result in results)
            for result in results:
                if isinstance(result, AlkstoreError):
                    raise PartlyDone(
                        f"At least {count:,} of {len(ids):,} jobs were redriven before one "
                        f"failed: {result}. Reload the list to see what is left."
                    ) from result
                if isinstance(result, BaseException):
                    raise result
            await progress.report(len(ids), start + len(batch))
        skipped = max(len(bound.ids or ()), len(ids)) - count
        done = self._access.sign(f"redriven:{count}:{skipped}:0:{len(chords)}")
        return see_other(_back(query, done))

    async def delete(self, request: Request, visit: Visit) -> Response:
        """Delete those of the confirmed jobs that are still dead."""
        form, query = await own_form(request, self._access, visit), request.query_params
        confirmed = reading.required("count", query.get("count"))
        bound = asked_bound(query, ids := reading.field(form, "ids"))
        picks = [pick for pick in await self._members(query) if bound.covers(pick.id, 0)]
        progress = await use_once(self._store, form)
        plan = await Plan.read(
            self._fleet,
            "delete_dead",
            JobFilter(queue=reading.asked_source(self._store, query).jobs.name),
            bound=Bound(ids={pick.id for pick in picks}),
            # Each pick takes a query, whereas a search reads the queue's dead jobs in batches.
            picks=picks if len(picks) <= BATCH else None,
        )
        outcome = await apply_confirmed(plan, "delete_dead", confirmed, ids, progress)
        return see_other(_back(query, self._access.sign(outcome)))

    async def _members(self, query: QueryParams) -> list[Pick]:
        """Return the group's jobs, up to the last id and death that its row has counted."""
        queue = reading.asked_source(self._store, query).jobs.name
        through = reading.required("through", query.get("through"))
        died_by = reading.number("died_by", query.get("died_by"))
        found = await members(self._store, queue, query.get("group", ""), died_by=died_by)
        return [Pick(job_id, kept, queue) for job_id, kept in found if job_id <= through]


def _back(query: QueryParams, done: str | None = None) -> str:
    """Return the URL of the Dead jobs view, with the filter that it had."""
    back = QueryParams(query.get("back", ""))
    return url("errors", queue=back.get("queue"), outbox=back.get("outbox"), done=done)
