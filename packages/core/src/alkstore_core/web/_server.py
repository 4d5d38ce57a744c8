"""Serve the status page with its own uvicorn server."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import socket
from typing import TYPE_CHECKING, Final

import uvicorn

from alkstore_core.completion import to_the_end
from alkstore_core.support.spawning import as_future, start_task
from alkstore_core.web._app import status_app

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from starlette.types import ASGIApp, Message, Receive, Scope, Send

    from alkstore_core._store.store import Store
    from alkstore_core.worker import App

_MAX_PORT: Final = 65_535

GRACE_S: Final = 10
"""The seconds that open requests get to finish during shutdown."""

UNSENT_S: Final = 1
"""The seconds to wait for the rest of a request body during shutdown."""


async def serve(
    store: Store | App,
    host: str,
    port: int,
    *,
    token: str | None,
    actions: bool = False,
    insecure_without_token: bool = False,
    title: str = "alkstore",
    started: Callable[[str], object] = print,
) -> None:
    """Serve the status page until cancelled, then give open requests 10 seconds to finish.

    Args:
        store: An open store, or an App to show with its shards.
        host: The address to listen on.
        port: The port, or 0 for any free one.
        token: The access token, as in `status_app`.
        actions: Enable the forms that change the store, as in `status_app`.
        insecure_without_token: With `token=None`, disable authentication. Use it only behind an
            authenticating proxy.
        title: The name shown on every page.
        started: Called with the page's URL once the port is open.

    Raises:
        InvalidArgument: The token is invalid, or not exactly one of `token` and
            `insecure_without_token` is set.
        OSError: The address cannot be bound.

    """
    app = status_app(
        store,
        token=token,
        actions=actions,
        insecure_without_token=insecure_without_token,
        title=title,
    )
    await serve_app(app, host, port, started)


async def serve_app(app: ASGIApp, host: str, port: int, started: Callable[[str], object]) -> None:
    """Serve an application as `serve` does."""
    ending = asyncio.Event()
    config = uvicorn.Config(
        _DropStalledRequests(app, ending),
        ws="none",
        lifespan="off",
        access_log=False,
        log_config=None,
        server_header=False,
        timeout_graceful_shutdown=GRACE_S,
    )
    server = _Server(config)
    with _listening(host, port) as listener:
        started(_address(listener))
        serving = start_task(server.serve(sockets=[listener]))
        try:
            await asyncio.shield(serving)
        except asyncio.CancelledError:
            server.should_exit = True
            ending.set()
            await to_the_end(serving)
            raise


class _Server(uvicorn.Server):
    """A uvicorn server that leaves signals to its caller, which must close the store on exit.

    `capture_signals` and `should_exit` are undocumented, so the `web` extra caps uvicorn's version.
    """

    @contextlib.contextmanager
    def capture_signals(self) -> Iterator[None]:
        yield


class _DropStalledRequests:
    """Middleware that keeps slow clients from delaying shutdown.

    During shutdown, a client that stops sending its request body is treated as disconnected.
    """

    def __init__(self, app: ASGIApp, ending: asyncio.Event) -> None:
        self._app = app
        self._ending = ending

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        await self._app(scope, functools.partial(self._received, receive), send)

    async def _received(self, receive: Receive) -> Message:
        receiving = as_future(receive())
        ended = as_future(self._ending.wait())
        try:
            await asyncio.wait((receiving, ended), return_when=asyncio.FIRST_COMPLETED)
            await asyncio.wait((receiving,), timeout=UNSENT_S)
            return receiving.result() if receiving.done() else {"type": "http.disconnect"}
        finally:
            receiving.cancel()
            ended.cancel()


def _listening(host: str, port: int) -> socket.socket:
    where = f"cannot listen on {host!r}, port {port}"
    if not 0 <= port <= _MAX_PORT:
        raise OSError(f"{where}: the port must be from 0 to {_MAX_PORT}")
    try:
        family, _, _, _, address = socket.getaddrinfo(
            host, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE
        )[0]
        return socket.create_server(address, family=family)
    except (OSError, UnicodeError) as error:
        raise OSError(f"{where}: {error}") from error


def _address(listener: socket.socket) -> str:
    host, port = listener.getsockname()[:2]
    return f"http://[{host}]:{port}/" if ":" in host else f"http://{host}:{port}/"
