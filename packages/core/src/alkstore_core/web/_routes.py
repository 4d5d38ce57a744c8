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
    from collections.abc import Awaitable, Callable, Mapping

    from starlette.requests import Request

    from alkstore_core._store.store import Store
    from alkstore_core.web._access import Access, Visit
    from alkstore_core.web._logouts import Openers

    Endpoint = Callable[[Request, Visit], Awaitable[Response]]
    _Table = Mapping[str, Callable[["_Views"], Endpoint]]

DATABASE_TIMEOUT_S: Final = 20.0
"""How long a page waits for the database, in seconds."""

_log = logging.getLogger("alkstore_core.web")


class _Views:
    """The objects whose methods answer the requests for one store."""

    def __init__(self, store: Store, pages: Pages, access: Access) -> None:
        self.store = store
        self.seen = StorePages(store, pages, access)
        self.jobs = JobPages(store, pages, access)
        self.failures = FailurePages(store, pages, access)
        self.schedules = SchedulePages(store, pages, access)
        self.bulk = BulkPages(store, pages, access)
        self.consumers = ConsumerPages(store, pages, access)
        self.found = SearchPages(store, pages, self.bulk)
        self.doing = Actions(store, pages, access)
        self.controls = Controls(store, pages, access)
        self.conversations = Conversations(store, access, self.jobs)
        self.groups = GroupPages(store, pages, access)


_PAGES: Final[_Table] = {
    "": lambda views: views.seen.overview,
    "tasks": lambda views: views.seen.tasks,
    "schedules": lambda views: views.schedules.schedules,
    "workers": lambda views: views.seen.workers,
    "retries": lambda views: views.failures.retries,
    "errors": lambda views: views.failures.errors,
    "jobs": lambda views: views.found.jobs,
    "search": lambda views: views.found.search,
    "stream": lambda views: views.seen.stream,
    "consumer": lambda views: views.consumers.consumer,
    "event": lambda views: views.seen.event,
    "event-payload": lambda views: views.seen.event_payload,
    "queue": lambda views: views.jobs.queue,
    "job": lambda views: views.jobs.job,
    "job-payload": lambda views: views.jobs.payload,
}
_ACTION_PAGES: Final[_Table] = {
    "redrive-group": lambda views: partial(views.groups.confirm, "redrive", "redrive-group"),
    "delete-group": lambda views: partial(views.groups.confirm, "delete_dead", "delete-group"),
    "selection": lambda views: views.found.jobs,
    "progress": lambda views: partial(show_progress, views.store),
    "skip-event": lambda views: views.consumers.confirm_skip,
    "move-consumer": lambda views: views.consumers.confirm_move,
    "remove-consumer": lambda views: views.consumers.confirm_removal,
    "trim": lambda views: views.consumers.confirm_trim,
}
_ACTIONS: Final[_Table] = {
    "redrive": lambda views: views.doing.redrive,
    "redrive-group": lambda views: views.groups.redrive,
    "delete-group": lambda views: views.groups.delete,
    "act-on-selection": lambda views: views.bulk.act,
    "act-on-jobs": lambda views: views.bulk.act,
    "rerun": lambda views: views.bulk.rerun,
    "mark-succeeded": lambda views: views.conversations.mark_succeeded,
    "signal": lambda views: views.conversations.signal,
    "send-message": lambda views: views.conversations.message,
    "discard-message": lambda views: views.controls.discard_message,
    "confirm-delete": lambda views: views.doing.confirm_delete,
    "purge": lambda views: views.doing.purge,
    "pause": lambda views: views.controls.pause,
    "resume": lambda views: views.controls.resume,
    "cancel": lambda views: views.controls.cancel,
    "run-now": lambda views: views.controls.run_now,
    "run-periodic": lambda views: views.controls.run_periodic,
    "run-schedule": lambda views: views.schedules.run,
    "pause-schedule": lambda views: views.schedules.pause,
    "resume-schedule": lambda views: views.schedules.resume,
    "unschedule": lambda views: views.schedules.delete,
    "pause-consumer": lambda views: views.consumers.pause,
    "resume-consumer": lambda views: views.consumers.resume,
    "skip-event": lambda views: views.consumers.skip,
    "move-consumer": lambda views: views.consumers.move,
    "remove-consumer": lambda views: views.consumers.remove,
    "trim": lambda views: views.consumers.trim,
}

LOGIN_TARGETS: Final = frozenset((*_PAGES, *_ACTION_PAGES, "metrics"))
"""The names of all pages that need a login and answer a GET."""


def build_app(store: Store, access: Access, pages: Pages, *, actions: bool) -> Starlette:
    """Create the ASGI application for one store, using `access` to authenticate requests."""
    login_pages = LoginPages(access, pages, LOGIN_TARGETS)
    views = _Views(store, pages, access)

    def routes_of(table: _Table, method: str, timeout: float | None) -> list[Route]:
        return [
            Route(f"/{name}", guarded(access, login_pages, find(views), timeout), methods=[method])
            for name, find in table.items()
        ]

    routes = [
        *routes_of(_PAGES, "GET", DATABASE_TIMEOUT_S),
        metrics_route(access, login_pages, single_opener(store)),
        Route("/login", login_pages.login, methods=["POST"]),
        Route("/logout", login_pages.logout, methods=["POST"]),
        *(Route(f"/{name}", pages.asset) for name in ASSETS),
    ]
    if actions:
        routes += routes_of(_ACTION_PAGES, "GET", DATABASE_TIMEOUT_S)
        # Actions have no timeout: an interrupted action could not tell the user what it changed.
        routes += routes_of(_ACTIONS, "POST", None)
    app = Starlette(routes=routes, exception_handlers=error_handlers(pages))
    # Answer a trailing slash with 404 instead of a redirect.
    app.router.redirect_slashes = False
    return app


def single_opener(store: Store) -> Openers:
    """Return the `Openers` for one open store."""

    async def opened() -> Store:
        return store

    return {None: opened}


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
