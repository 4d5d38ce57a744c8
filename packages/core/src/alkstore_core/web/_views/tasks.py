"""The list of tasks."""

from __future__ import annotations

from typing import TYPE_CHECKING

from starlette.exceptions import HTTPException

from alkstore_core._state.celery_messages import uncounted_failures
from alkstore_core.errors import NotSupported
from alkstore_core.fleet._task_summaries import ORDERS, PERIODS, TEXT_ORDERS, arrange
from alkstore_core.web._views.endpoints import Endpoints

if TYPE_CHECKING:
    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core.web._access import Visit


class TaskPages(Endpoints):
    """The endpoint that lists tasks."""

    async def tasks(self, request: Request, visit: Visit) -> Response:
        """List the tasks that match the filter, in the requested order."""
        query = request.query_params
        period, order = query.get("period", "hour"), query.get("sort", "name")
        text, reverse = query.get("filter", "").strip(), "reverse" in query
        if period not in PERIODS:
            raise HTTPException(400, f"The period must be hour or day, not {period!r}.")
        if order not in ORDERS:
            raise HTTPException(400, f"Sort by one of {', '.join(ORDERS)}, not {order!r}.")
        found, unsupported = [], None
        try:
            found = await self._single_flight.run(
                ("tasks", period), lambda: self._fleet.tasks(period=PERIODS[period])
            )
        except NotSupported as error:
            unsupported = str(error)
        return self._pages.page(
            "tasks.html",
            visit,
            now=await self._store.now(),
            tasks=arrange(found, text, order, reverse=reverse),
            uncounted=await uncounted_failures(self._store),
            total=len(found),
            unsupported=unsupported,
            period=period,
            order=order,
            ascending=(order in TEXT_ORDERS) != reverse,
            reverse=reverse,
            text=text,
        )
