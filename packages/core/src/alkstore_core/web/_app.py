"""Create the status page for a store or an App."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING

from alkstore_core.clock import SystemClock
from alkstore_core.errors import InvalidArgument
from alkstore_core.web._access import Access, check_token, read_shared_secret
from alkstore_core.web._logouts import Logouts
from alkstore_core.web._rendering import Pages
from alkstore_core.web._routes import build_app, single_opener
from alkstore_core.web._sharded import sharded_app
from alkstore_core.worker import App

if TYPE_CHECKING:
    from starlette.applications import Starlette

    from alkstore_core._store.store import Store
    from alkstore_core._tasks.stores.stores import StoreSource


def status_app(
    store: Store | App,
    *,
    token: str | None,
    actions: bool = False,
    insecure_without_token: bool = False,
    title: str = "alkstore",
) -> Starlette:
    """Create the status page as an ASGI application, to serve or to mount in your own.

    Args:
        store: The store to show. It must be open on the event loop that serves requests. With an
            App, its main store and its shards are shown, and each is opened on first use.
        token: At least 16 ASCII characters without spaces. Browsers enter it in a login form;
            scripts send `Authorization: Bearer TOKEN` or `Alkstore-Token: TOKEN`.
        actions: Enable pause, resume, cancel, run now, redrive and delete.
        insecure_without_token: With `token=None`, disable authentication. Use it only if your
            application or proxy authenticates every request.
        title: The name shown on every page, including the login form.

    Raises:
        InvalidArgument: The token is invalid, or not exactly one of `token` and
            `insecure_without_token` is set.

    """
    check_access(token, insecure_without_token=insecure_without_token)
    if isinstance(store, App):
        main = store._source  # noqa: SLF001 - internal to core.
        openers = {each.name: functools.partial(_open, main, each.name) for each in main.all()}
        return sharded_app(openers, token, title, actions=actions)
    # Without an access token, server processes need a shared key to verify each other's CSRF
    # tokens. A read-only page has no forms to protect, so it stores no key in the database.
    shared = functools.partial(read_shared_secret, store) if token is None and actions else None
    access = Access(token, SystemClock(), shared, Logouts(single_opener(store)))
    return build_app(store, access, Pages(access, title, actions=actions), actions=actions)


def check_access(token: str | None, *, insecure_without_token: bool) -> None:
    """Raise `InvalidArgument` unless there is a valid token, or else the choice to have none."""
    if token is None and not insecure_without_token:
        raise InvalidArgument(
            "the status page needs a token, such as secrets.token_urlsafe(), or token=None with "
            "insecure_without_token=True to disable authentication"
        )
    if token is not None:
        if insecure_without_token:
            raise InvalidArgument("token and insecure_without_token are mutually exclusive")
        check_token(token)


async def _open(main: StoreSource, shard: str | None) -> Store:
    return await main.named(shard).open()
