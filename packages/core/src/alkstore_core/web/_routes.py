"""The ASGI application for one store: routes, authentication and error pages."""

from __future__ import annotations

import asyncio
import logging
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.responses import Response
from starlette.routing import Route

from alkstore_core._metrics_page import MetricsPage
from alkstore_core.errors import AlkstoreError, Closed, DatabaseError, InvalidArgument, NotSupported
from alkstore_core.web._login import LoginPages
from alkstore_core.web._rendering import ASSETS, HEADERS, Pages
from alkstore_core.web._views.actions import Actions, PartlyDone
from alkstore_core.web._views.bulk import BulkPages
from alkstore_core.web._views.consumers import ConsumerPages
from alkstore_core.web._views.control import Controls
from alkstore_core.web._views.conversations import Conversations
from alkstore_core.web._views.error_groups import GroupPages
from alkstore_core.web._views.failures import FailurePages
from alkstore_core.web._views.jobs import JobPages
from alkstore_core.web._views.progress import AlreadySent, show_progress
from alkstore_core.web._views.schedules import SchedulePages
from alkstore_core.web._views.search import SearchPages
from alkstore_core.web._views.store import StorePages

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Coroutine, Mapping

    from starlette.requests import Request

    from alkstore_core.store import Store
    from alkstore_core.web._access import Access, Visit

    Endpoint = Callable[[Request, Visit], Awaitable[Response]]
    Openers = Mapping[str | None, Callable[[], Coroutine[Any, Any, Store]]]
    """For each shard, a function that returns its open store. `None` is the main store."""

DATABASE_TIMEOUT_S: Final = 20.0
"""How long a page waits for the database, in seconds."""

_log = logging.getLogger("alkstore_core.web")


def build_app(store: Store, access: Access, pages: Pages, *, actions: bool) -> Starlette:
    """Create the ASGI application for one store, using `access` to authenticate requests."""
    login_pages = LoginPages(access, pages)

    def get(path: str, endpoint: Endpoint) -> Route:
        return Route(
            path, guarded(access, login_pages, endpoint, DATABASE_TIMEOUT_S), methods=["GET"]
        )

    def post(path: str, endpoint: Endpoint) -> Route:
        # Actions have no timeout: an interrupted action could not tell the user what it changed.
        return Route(path, guarded(access, login_pages, endpoint, None), methods=["POST"])

    seen = StorePages(store, pages, access)
    jobs = JobPages(store, pages, access)
    failures = FailurePages(store, pages, access)
    schedules = SchedulePages(store, pages, access)
    bulk = BulkPages(store, pages, access)
    consumers = ConsumerPages(store, pages, access)
    found = SearchPages(store, pages, bulk)

    async def opened() -> Store:
        return store

    routes = [
        get("/", seen.overview),
        get("/tasks", seen.tasks),
        get("/schedules", schedules.schedules),
        get("/workers", seen.workers),
        get("/retries", failures.retries),
        get("/errors", failures.errors),
        get("/jobs", found.jobs),
        get("/search", found.search),
        get("/stream", seen.stream),
        get("/consumer", consumers.consumer),
        get("/event", seen.event),
        get("/event-payload", seen.event_payload),
        get("/queue", jobs.queue),
        get("/job", jobs.job),
        get("/job-payload", jobs.payload),
        metrics_route(access, login_pages, {None: opened}),
        Route("/login", login_pages.login, methods=["POST"]),
        post("/logout", login_pages.logout),
        *(Route(f"/{name}", pages.asset) for name in ASSETS),
    ]
    if actions:
        doing = Actions(store, pages, access)
        controls = Controls(store, pages, access)
        conversations = Conversations(store, access, jobs)
        groups = GroupPages(store, pages, access)
        routes += [
            post("/redrive", doing.redrive),
            get("/redrive-group", partial(groups.confirm, "redrive", "redrive-group")),
            post("/redrive-group", groups.redrive),
            get("/delete-group", partial(groups.confirm, "delete_dead", "delete-group")),
            post("/delete-group", groups.delete),
            get("/selection", found.jobs),
            post("/act-on-selection", bulk.act),
            post("/act-on-jobs", bulk.act),
            get("/progress", partial(show_progress, store)),
            post("/rerun", bulk.rerun),
            post("/mark-succeeded", conversations.mark_succeeded),
            post("/signal", conversations.signal),
            post("/send-message", conversations.message),
            post("/discard-message", controls.discard_message),
            post("/confirm-delete", doing.confirm_delete),
            post("/purge", doing.purge),
            post("/pause", controls.pause),
            post("/resume", controls.resume),
            post("/cancel", controls.cancel),
            post("/run-now", controls.run_now),
            post("/run-periodic", controls.run_periodic),
            post("/run-schedule", schedules.run),
            post("/pause-schedule", schedules.pause),
            post("/resume-schedule", schedules.resume),
            post("/unschedule", schedules.delete),
            post("/pause-consumer", consumers.pause),
            post("/resume-consumer", consumers.resume),
            get("/skip-event", consumers.confirm_skip),
            post("/skip-event", consumers.skip),
            get("/move-consumer", consumers.confirm_move),
            post("/move-consumer", consumers.move),
            get("/remove-consumer", consumers.confirm_removal),
            post("/remove-consumer", consumers.remove),
            get("/trim", consumers.confirm_trim),
            post("/trim", consumers.trim),
        ]
    app = Starlette(routes=routes, exception_handlers=error_handlers(pages))
    # Answer a trailing slash with 404 instead of a redirect.
    app.router.redirect_slashes = False
    return app


def metrics_route(access: Access, login_pages: LoginPages, openers: Openers) -> Route:
    """Create the route that serves the metrics of these stores to Prometheus."""
    page = MetricsPage(openers)

    async def metrics(_: Request, __: Visit) -> Response:
        status, content_type, text = await page.answer()
        return Response(text, status, HEADERS, content_type)

    return Route("/metrics", guarded(access, login_pages, metrics, None), methods=["GET"])


def guarded(
    access: Access, login_pages: LoginPages, endpoint: Endpoint, timeout: float | None
) -> Callable[[Request], Awaitable[Response]]:
    """Wrap an endpoint with authentication and a timeout."""

    async def answer(request: Request) -> Response:
        async with asyncio.timeout(DATABASE_TIMEOUT_S):
            visit = await access.admit(request)
        if visit is None:
            return login_pages.ask(request)
        async with asyncio.timeout(timeout):
            response = await endpoint(request, visit)
        if visit.fresh:
            access.set_cookie(request, response, visit.session)
        return response

    return answer


def error_handlers(pages: Pages) -> dict[Any, Any]:
    """Return the handlers that turn exceptions into error pages."""

    async def refused(_: Request, error: HTTPException) -> Response:
        detail = error.detail
        if error.status_code == 404 and detail == "Not Found":  # noqa: PLR2004
            detail = "There is no such page."
        heading = _HEADINGS.get(error.status_code, "Request rejected")
        return pages.failure(error.status_code, heading, detail, dict(error.headers or {}))

    async def wrong(_: Request, error: AlkstoreError) -> Response:
        return pages.failure(400, _HEADINGS[400], str(error))

    async def down(_: Request, error: Exception) -> Response:
        return unavailable_page(pages, error)

    async def unsupported(_: Request, error: NotSupported) -> Response:
        return pages.failure(501, "Not supported by this store", str(error))

    async def partly(_: Request, error: PartlyDone) -> Response:
        return pages.failure(503, "Partly completed", str(error))

    async def repeated(_: Request, __: AlreadySent) -> Response:
        detail = "This form was already sent, and was not repeated. Check the jobs for its outcome."
        return pages.failure(409, "Already sent", detail)

    async def broken(_: Request, __: Exception) -> Response:
        # Starlette re-raises the error for the server's log. Do not show it to the client.
        detail = "The status page failed. See the server log for details."
        return pages.failure(500, "Internal error", detail)

    return {
        HTTPException: refused,
        PartlyDone: partly,
        AlreadySent: repeated,
        DatabaseError: down,
        InvalidArgument: wrong,
        Closed: down,
        NotSupported: unsupported,
        AlkstoreError: wrong,
        TimeoutError: down,
        Exception: broken,
    }


def unavailable_page(pages: Pages, error: Exception) -> Response:
    """Render the page for a database that failed or timed out."""
    if isinstance(error, TimeoutError):
        detail = f"The database has not answered within {DATABASE_TIMEOUT_S:.0f} seconds."
    else:
        _log.warning("the status page cannot reach the store: %s", error)
        detail = str(error)
    return pages.failure(503, "Database unavailable", detail, {"Retry-After": "5"})


_HEADINGS: Final = {
    400: "Bad request",
    403: "Forbidden",
    404: "Not found",
    409: "Not possible now",
}
