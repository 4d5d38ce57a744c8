"""The application: which address shows what, to whom, and what is said when it cannot."""

from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING, Any, Final

from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.routing import Route

from alkstore_core._runtime.singleflight import Flights
from alkstore_core.clock import SystemClock
from alkstore_core.errors import AlkstoreError, Closed, DatabaseError, InvalidArgument, NotSupported
from alkstore_core.web._access import Access
from alkstore_core.web._login import Entrance
from alkstore_core.web._rendering import Pages
from alkstore_core.web._views.actions import Actions, PartlyDone
from alkstore_core.web._views.control import Controls
from alkstore_core.web._views.failures import FailurePages
from alkstore_core.web._views.jobs import JobPages
from alkstore_core.web._views.store import StorePages

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core.store import Store
    from alkstore_core.web._access import Visit

    Endpoint = Callable[[Request, Visit], Awaitable[Response]]

ANSWER_S: Final = 20.0
"""So long a page waits for the database."""

_log = logging.getLogger(__name__)


def status_app(
    store: Store,
    *,
    token: str | None,
    actions: bool = False,
    insecure_without_token: bool = False,
    title: str = "alkstore",
) -> Starlette:
    """Create the status page as an ASGI application, to serve or to mount in your own.

    Args:
        store: The store to show. It must be open on the event loop that serves requests.
        token: At least 16 ASCII characters without spaces. Browsers enter it in a login form;
            scripts send `Authorization: Bearer TOKEN`.
        actions: Enable pause, resume, cancel, run now, redrive and delete.
        insecure_without_token: With `token=None`, disable authentication. Use it only if your
            application or proxy authenticates every request.
        title: The name shown on every page, including the login form.

    Raises:
        InvalidArgument: The token is invalid, or not exactly one of `token` and
            `insecure_without_token` is set.

    """
    if (token is None) != insecure_without_token:
        raise InvalidArgument(
            "the status page needs either a token, or token=None with insecure_without_token=True "
            "to disable authentication"
        )
    access = Access(token, SystemClock())
    pages = Pages(access, title, actions=actions)
    entrance = Entrance(access, pages)

    def get(path: str, endpoint: Endpoint) -> Route:
        return Route(path, _guarded(access, entrance, endpoint, ANSWER_S), methods=["GET"])

    def post(path: str, endpoint: Endpoint) -> Route:
        # It is never cut short: what it has begun to do it also reports.
        return Route(path, _guarded(access, entrance, endpoint, None), methods=["POST"])

    flights = Flights()
    seen = StorePages(store, pages, flights)
    jobs = JobPages(store, pages, flights)
    failures = FailurePages(store, pages, flights)
    routes = [
        get("/", seen.overview),
        get("/workers", seen.workers),
        get("/retries", failures.retries),
        get("/errors", failures.errors),
        get("/search", failures.search),
        get("/stream", seen.stream),
        get("/event", seen.event),
        get("/event-payload", seen.event_payload),
        get("/queue", jobs.queue),
        get("/job", jobs.job),
        get("/job-payload", jobs.payload),
        Route("/login", entrance.login, methods=["POST"]),
        post("/logout", entrance.logout),
        *(Route(f"/{name}", pages.asset) for name in ("style.css", "live.js", "icon.svg")),
    ]
    if actions:
        doing = Actions(store, access)
        controls = Controls(store, access)
        routes += [
            post("/redrive", doing.redrive),
            post("/redrive-group", doing.redrive_group),
            post("/purge", doing.purge),
            post("/pause", controls.pause),
            post("/resume", controls.resume),
            post("/cancel", controls.cancel),
            post("/run-now", controls.run_now),
            post("/run-periodic", controls.run_periodic),
        ]
    app = Starlette(routes=routes, exception_handlers=_handlers(pages))
    # Another spelling of a path is another path.
    app.router.redirect_slashes = False
    return app


def _guarded(
    access: Access, entrance: Entrance, endpoint: Endpoint, timeout: float | None
) -> Callable[[Request], Awaitable[Response]]:
    """An endpoint for those who are let in."""

    async def answer(request: Request) -> Response:
        visit = access.admit(request)
        if visit is None:
            return entrance.ask(request)
        async with asyncio.timeout(timeout):
            response = await endpoint(request, visit)
        if visit.fresh:
            access.set_cookie(request, response, visit.session)
        return response

    return answer


def _handlers(pages: Pages) -> dict[Any, Any]:
    again = {"Retry-After": "5"}

    async def refused(_: Request, error: HTTPException) -> Response:
        detail = error.detail
        if error.status_code == 404 and detail == "Not Found":  # noqa: PLR2004
            detail = "There is no such page."
        heading = _HEADINGS.get(error.status_code, "Request rejected")
        return pages.failure(error.status_code, heading, detail, dict(error.headers or {}))

    async def wrong(_: Request, error: AlkstoreError) -> Response:
        return pages.failure(400, _HEADINGS[400], str(error))

    async def down(_: Request, error: AlkstoreError) -> Response:
        _log.warning("the status page cannot reach the store: %s", error)
        return pages.failure(503, "Database unavailable", str(error), again)

    async def unsupported(_: Request, error: NotSupported) -> Response:
        return pages.failure(501, "Not supported by this store", str(error))

    async def late(_: Request, __: TimeoutError) -> Response:
        detail = f"The database has not answered within {ANSWER_S:.0f} seconds."
        return pages.failure(503, "Database unavailable", detail, again)

    async def partly(_: Request, error: PartlyDone) -> Response:
        return pages.failure(503, "Partly completed", str(error))

    async def broken(_: Request, __: Exception) -> Response:
        # Starlette raises it again for the server's log; its text is for nobody else.
        detail = "The status page failed. See the server log for details."
        return pages.failure(500, "Internal error", detail)

    return {
        HTTPException: refused,
        PartlyDone: partly,
        DatabaseError: down,
        Closed: down,
        NotSupported: unsupported,
        AlkstoreError: wrong,
        TimeoutError: late,
        Exception: broken,
    }


_HEADINGS: Final = {
    400: "Bad request",
    403: "Forbidden",
    404: "Not found",
    409: "Nothing was changed",
}
