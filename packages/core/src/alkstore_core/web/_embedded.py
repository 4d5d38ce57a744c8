"""Serve the status page inside a caller, such as Django, that handles login and CSRF itself."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from attrs import Factory, define

from alkstore_core.clock import SystemClock
from alkstore_core.support.shards import MAIN
from alkstore_core.web._access import Access, Visit
from alkstore_core.web._rendering import Pages, see_other
from alkstore_core.web._routes import build_app, unavailable_page

if TYPE_CHECKING:
    from starlette.requests import Request
    from starlette.responses import Response
    from starlette.types import Message

    from alkstore_core._store.store import Store
    from alkstore_core.web._places import Place

_VISIT: Final = "alkstore.visit"


@define
class Answer:
    """A complete response."""

    status: int = 500
    headers: dict[str, str] = Factory(dict)
    body: bytes = b""


class _Delegated(Access):
    """Skips authentication, and uses the `Visit` that `EmbeddedPage.answer` was given."""

    async def admit(self, request: Request, shard: str | None = None) -> Visit:  # noqa: ARG002
        visit: Visit = request.scope[_VISIT]
        return visit


class EmbeddedPage:
    """The status page without its own access checks.

    `secret` signs the result message that an action puts in its redirect URL.
    """

    def __init__(self, store: Store, secret: str, place: Place, title: str) -> None:
        access = _Delegated(secret, SystemClock())
        pages = Pages(access, title, actions=True).at(place)
        self._app = build_app(store, access, pages, actions=True)

    async def answer(self, visit: Visit, method: str, page: str, query: str, form: str) -> Answer:
        """Answer a request that the caller has authorized. Run it on the store's event loop.

        Args:
            visit: What to show to this user.
            method: The HTTP method. `POST` performs an action without any further check.
            page: The last segment of the URL's path.
            query: The URL-encoded query string.
            form: The URL-encoded fields of the form.

        """
        answer = Answer()
        messages: asyncio.Queue[Message] = asyncio.Queue()
        messages.put_nowait({"type": "http.request", "body": form.encode()})

        async def send(message: Message) -> None:
            if message["type"] == "http.response.start":
                answer.status = message["status"]
                answer.headers = {k.decode(): v.decode("latin-1") for k, v in message["headers"]}
            else:
                answer.body += message.get("body", b"")

        scope = {
            "type": "http",
            "method": method,
            "path": f"/{page}",
            "query_string": query.encode(),
            "headers": [(b"content-type", b"application/x-www-form-urlencoded")],
            _VISIT: visit,
        }
        await self._app(scope, messages.get, send)
        return answer


def detour(title: str, place: Place, page: str, query: str) -> Answer | None:
    """Return a 404 or a redirect if the request is not for this shard, or `None` if it is.

    An unknown shard name gets the 404. A request for a job id of another shard is redirected there.
    No store is opened.
    """
    if place.shard not in place.shards:
        detail = f"This status page has no shard {place.shard or MAIN!r}."
        return _answer(_error_pages(title, place).failure(404, "Not found", detail))
    location = place.elsewhere(page, query)
    return None if location is None else _answer(see_other(location))


def unavailable(title: str, place: Place, error: Exception) -> Answer:
    """Return the error page for a shard that cannot be opened, with links to the other shards."""
    return _answer(unavailable_page(_error_pages(title, place), error))


def _error_pages(title: str, place: Place) -> Pages:
    return Pages(Access(None, SystemClock()), title, actions=False).at(place)


def _answer(response: Response) -> Answer:
    return Answer(response.status_code, dict(response.headers), bytes(response.body))
