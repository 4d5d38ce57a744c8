"""Serve the status page with its own uvicorn server."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import ipaddress
import socket
from typing import TYPE_CHECKING, Final

import uvicorn
from starlette.responses import PlainTextResponse

from alkstore_core.clock import SystemClock
from alkstore_core.completion import to_the_end
from alkstore_core.errors import InvalidArgument
from alkstore_core.support.spawning import as_future, start_task
from alkstore_core.web._access import Access
from alkstore_core.web._app import status_app
from alkstore_core.web._rendering import HEADERS

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from starlette.types import ASGIApp, Message, Receive, Scope, Send

    from alkstore_core.store import Store
    from alkstore_core.worker import App

_LOOPBACK: Final = frozenset({b"localhost", b"127.0.0.1", b"[::1]"})

_MAX_PORT: Final = 65_535

GRACE_S: Final = 10
"""The seconds that open requests get to finish during shutdown."""

UNSENT_S: Final = 1
"""The seconds to wait for the rest of a request body during shutdown."""


def check_access(
    host: str, token: str | None, *, actions: bool, insecure_without_token: bool
) -> None:
    """Reject combinations of host, token and actions that would expose the store.

    Raises:
        InvalidArgument: see `serve`.

    """
    if token is not None:
        if insecure_without_token:
            raise InvalidArgument("token and insecure_without_token are mutually exclusive")
        Access(token, SystemClock())
    elif not insecure_without_token:
        if not _is_loopback(host):
            raise InvalidArgument(
                f"a token is required to listen on {host!r}, which other hosts can reach; "
                "set a token or listen on 127.0.0.1"
            )
        if actions:
            raise InvalidArgument("a token is required when actions are enabled")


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
        token: The access token. With `None`, the page is read-only and limited to localhost.
        actions: Enable the forms that change the store, as in `status_app`.
        insecure_without_token: Lift the limits of `token=None`. Use it only behind an
            authenticating proxy.
        title: The name shown on every page.
        started: Called with the page's URL once the port is open.

    Raises:
        InvalidArgument: A required token is missing, or the token is invalid.
        OSError: The address cannot be bound.

    """
    check_access(host, token, actions=actions, insecure_without_token=insecure_without_token)
    app = status_app(
        store, token=token, actions=actions, insecure_without_token=token is None, title=title
    )
    await serve_app(app, host, port, started, local=token is None and not insecure_without_token)


async def serve_app(
    app: ASGIApp, host: str, port: int, started: Callable[[str], object], *, local: bool
) -> None:
    """Serve an application as `serve` does. With `local`, accept only loopback host names."""
    if local:
        app = _OwnHost(app)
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


class _OwnHost:
    """Middleware that accepts only loopback names in the `Host` header.

    This prevents DNS rebinding, where another site points its own name at 127.0.0.1.
    """

    def __init__(self, app: ASGIApp) -> None:
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        hosts = [value for name, value in scope["headers"] if name == b"host"]
        if len(hosts) == 1 and _without_port(hosts[0]).lower() in _LOOPBACK:
            await self._app(scope, receive, send)
            return
        text = "Without a token, the host name must be localhost, 127.0.0.1 or [::1].\n"
        await PlainTextResponse(text, 403, HEADERS)(scope, receive, send)


def _without_port(host: bytes) -> bytes:
    name, separator, port = host.rpartition(b":")
    return name if separator and port.isdigit() else host


def _is_loopback(host: str) -> bool:
    try:
        return host == "localhost" or ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False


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
