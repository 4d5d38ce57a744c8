"""The status page of an App with its shards.

Each store is opened on first use, and may run on another event loop than the server.
"""

from __future__ import annotations

import asyncio
import functools
from typing import TYPE_CHECKING
from urllib.parse import quote, urlencode

import attrs
from starlette.applications import Starlette
from starlette.responses import Response
from starlette.routing import Route

from alkstore_core._store.runtime.singleflight import SingleFlight
from alkstore_core._tasks.stores.stores import call
from alkstore_core.clock import SystemClock
from alkstore_core.errors import AlkstoreError
from alkstore_core.web import _routes
from alkstore_core.web._access import Access, read_shared_secret
from alkstore_core.web._embedded import EmbeddedPage, detour, unavailable
from alkstore_core.web._login import LoginPages, own_form
from alkstore_core.web._logouts import Logouts
from alkstore_core.web._places import Place, directory
from alkstore_core.web._rendering import ASSETS, Pages, see_other

if TYPE_CHECKING:
    from starlette.requests import Request

    from alkstore_core.web._access import Visit
    from alkstore_core.web._embedded import Answer
    from alkstore_core.web._logouts import Openers


def sharded_app(openers: Openers, token: str | None, title: str, *, actions: bool) -> Starlette:
    """Create the application. It checks access itself, before it opens any store."""
    # Concurrent requests share one attempt to open a shard. Otherwise attempts on a hung shard
    # would use up the threads that are needed to open the other shards.
    opening = SingleFlight()
    shared = {name: functools.partial(opening.run, name, each) for name, each in openers.items()}
    access = Access(token, SystemClock(), logouts=Logouts(shared))
    pages = Pages(access, title, actions=actions)
    login = LoginPages(access, pages, _routes.LOGIN_TARGETS)
    shards = _Shards(shared, access, pages, title, actions=actions)
    methods = ["GET", "POST"] if actions else ["GET"]
    app = Starlette(
        routes=[
            # A browser scopes the session cookie to the directory that set it. Log in and out at
            # the root, so that the cookie covers every shard.
            Route("/login", login.login, methods=["POST"]),
            Route("/logout", login.logout, methods=["POST"]),
            *(Route(f"/{name}", pages.asset) for name in ASSETS),
            _routes.metrics_route(access, login, shared),
            Route("/shards/{shard}", _add_slash),
            *(
                Route(path, shards.answer, methods=methods)
                for path in ("/", "/{page}", "/shards/{shard}/", "/shards/{shard}/{page}")
            ),
        ],
        exception_handlers=_routes.error_handlers(pages),
    )
    app.router.redirect_slashes = False
    return app


async def _add_slash(request: Request) -> Response:
    # Starlette's own redirect is absolute, which is wrong behind a proxy that changes the path.
    return see_other(f"./{quote(request.path_params['shard'], safe='')}/")


class _Shards:
    """Authenticates each request and passes it to the status page of the shard in its URL."""

    def __init__(
        self, openers: Openers, access: Access, pages: Pages, title: str, *, actions: bool
    ) -> None:
        self._openers = openers
        self._pages = pages
        self._title = title
        self._actions = actions
        self._page_of = functools.lru_cache(len(openers))(EmbeddedPage)
        self._access = access
        # Without an access token, the key that signs forms is stored in the database. Each shard
        # stores its own key, so that its forms still work while another shard is down.
        self._own_access = {
            shard: Access(None, SystemClock(), functools.partial(self._secret, shard))
            for shard in (openers if access.open_to_all and actions else ())
        }

    async def answer(self, request: Request) -> Response:
        shard, page = request.path_params.get("shard"), request.path_params.get("page", "")
        place = Place(shard, tuple(self._openers))
        access = self._own_access.get(shard, self._access)
        try:
            async with asyncio.timeout(_routes.DATABASE_TIMEOUT_S):
                visit = await access.admit(request, shard)
            if visit is None:
                # Do not reveal the other shards' names before the login.
                login = LoginPages(access, self._pages.at(Place(shard)), _routes.LOGIN_TARGETS)
                return login.ask(request, directory(shard))
            if shard is None and not page and None not in self._openers:
                return see_other(directory(place.shards[0]))
            answer = await self._answer(request, access, visit, place, page)
        except (AlkstoreError, TimeoutError) as error:
            answer, visit = unavailable(self._title, place, error), None
        response = Response(answer.body, answer.status, answer.headers)
        if visit is not None and visit.fresh:
            access.set_cookie(request, response, visit.session)
        return response

    async def _answer(
        self, request: Request, access: Access, visit: Visit, place: Place, page: str
    ) -> Answer:
        method, query = request.method, request.scope["query_string"].decode("latin-1")
        fields = await own_form(request, access, visit) if method == "POST" else {}
        if (other := detour(self._title, place, page, query)) is not None:
            return other
        async with asyncio.timeout(_routes.DATABASE_TIMEOUT_S):
            store = await self._openers[place.shard]()
        embedded = self._page_of(store, access.sign("outcomes"), place, self._title)
        # A non-empty session makes the page show a logout button. Hide it if there is no login.
        session = "" if access.open_to_all else visit.session
        visit = attrs.evolve(visit, session=session, may_act=self._actions)
        form = urlencode(fields, doseq=True)
        return await call(store, lambda _: embedded.answer(visit, method, page, query, form))

    async def _secret(self, shard: str | None) -> bytes:
        store = await self._openers[shard]()
        return await call(store, lambda _: read_shared_secret(store))
