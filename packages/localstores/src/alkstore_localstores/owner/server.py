"""Run the HTTP queue server. Requires the `http` extra."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import signal
import socket
from http import HTTPStatus
from typing import TYPE_CHECKING, Final

import uvicorn
from uvicorn.protocols.http.httptools_impl import HttpToolsProtocol, RequestResponseCycle

from alkstore_core.support.spawning import start_task
from alkstore_localstores.errors import INVALID_INPUT, LOCAL_FILESYSTEM_ERROR, LocalStoreError
from alkstore_localstores.owner._admin import AdminServer
from alkstore_localstores.owner._app import create_app, error_response
from alkstore_localstores.owner.owner import QueueOwner

if TYPE_CHECKING:
    import os
    from collections.abc import AsyncIterator, Callable, Iterator

    from alkstore_localstores._storage.drivers import DriverName

REQUEST_SECONDS: Final = 30.0
"""The seconds that a client gets to send a whole request, or to read more of a response."""

KEEP_ALIVE_SECONDS: Final = 60
"""Idle connections are closed after this many seconds.

`LocalHttpQueue` drops idle connections sooner, so it never sends a request on a connection that the
server is closing.
"""

HEAD_LIMIT: Final = 65_536
"""The size limit of the request line and headers, in bytes."""

_BACKLOG = 1024
_LATE = "the request did not arrive in time"

_log = logging.getLogger(__name__)


async def serve(
    state_dir: str | os.PathLike[str],
    *,
    host: str = "127.0.0.1",
    port: int = 0,
    url: str | None = None,
    driver: DriverName = "sqlite3",
    started: Callable[[str], None] | None = None,
) -> None:
    """Lock a state directory and serve its queues until SIGTERM or SIGINT.

    Running requests finish before this returns. `port=0` picks a free port. `url` is the address
    for clients if it differs from the listen address, as in a container. `started` is called with
    the address, as `http://host:port`, once the server is ready.

    Raises:
        LocalStoreError: `BINDING_SETUP_FAILED` if another process owns the directory;
            `LOCAL_FILESYSTEM_ERROR` if the directory or port cannot be used.

    """
    async with (
        QueueOwner(state_dir, driver=driver) as owner,
        serving(owner, host, port, url=url) as address,
    ):
        with _signals() as ended:
            if started is not None:
                started(address)
            await ended.wait()
            _log.info("stopping: waiting for running requests to finish")


@contextlib.asynccontextmanager
async def serving(
    owner: QueueOwner,
    host: str = "127.0.0.1",
    port: int = 0,
    *,
    url: str | None = None,
    request_seconds: float = REQUEST_SECONDS,
) -> AsyncIterator[str]:
    """Serve a started owner for the duration of the block, and yield its address.

    `url` overrides that address. A request that takes more than `request_seconds` to arrive gets a
    408 response. A client that reads nothing of its response for that long is disconnected.

    Raises:
        LocalStoreError: `LOCAL_FILESYSTEM_ERROR` if the port or the control socket cannot be used.

    """
    config = uvicorn.Config(
        create_app(owner),
        http=QueueProtocol,
        ws="none",
        lifespan="off",
        access_log=False,
        log_config=None,
        server_header=False,
        proxy_headers=False,
        timeout_keep_alive=KEEP_ALIVE_SECONDS,
        backlog=_BACKLOG,
    )
    with _listening(host, port) as listener:
        server = _Server(config)
        address = _address(listener) if url is None else url.rstrip("/")
        async with AdminServer(owner, address):
            ended = start_task(server.serve(sockets=[listener]))
            sweeping = start_task(_sweep(server, request_seconds))
            try:
                yield address
            finally:
                server.should_exit = True
                await ended
                sweeping.cancel()
                await asyncio.wait([sweeping])


class _Server(uvicorn.Server):
    """A uvicorn server that installs no signal handlers.

    uvicorn's own handlers would end the process before the queues are closed.
    """

    @contextlib.contextmanager
    def capture_signals(self) -> Iterator[None]:
        yield


class QueueProtocol(HttpToolsProtocol):
    """Adds timeouts for slow clients, and JSON error responses for malformed requests."""

    _since: float | None = None
    """When we began waiting for the current request, or `None` once it has fully arrived."""

    _begun = False
    """Whether any request has begun on this connection."""

    _unsent = 0
    _unsent_since = 0.0
    """When the client last read any of the response. `_unsent` counts the bytes left to send."""

    _bare = 0
    """Bytes received since the last body data, which are chunk headers and trailers."""

    _head: int | None = None
    """Bytes of the request line and headers received so far, or `None` outside the headers.

    The count is approximate, because each socket read is added in full, even if it includes the
    start of the body.
    """

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]
        """Start the timeout for the first request."""
        super().connection_made(transport)
        self._expect()

    def data_received(self, data: bytes | memoryview) -> None:
        """Start the request timeout if needed, and enforce the limits on header sizes."""
        self._expect()
        if self._head is not None:
            self._head += len(data)
            if self._head > HEAD_LIMIT:
                self._refuse(431, f"the request line and headers exceed {HEAD_LIMIT} bytes")
                return
        if self._bare > HEAD_LIMIT:
            self._refuse(431, f"the request's chunk headers or trailers exceed {HEAD_LIMIT} bytes")
            return
        self._bare += len(data)
        super().data_received(data)

    def on_message_begin(self) -> None:
        """Start the timeout and the header byte counts of a new request.

        `data_received` does not start the timeout of a request that arrives in the same socket read
        as the end of the previous request.
        """
        self._expect()
        self._begun = True
        self._head = self._bare = 0
        super().on_message_begin()

    def on_header(self, name: bytes, value: bytes) -> None:
        """Accept a header. Ignore an HTTP trailer, so that a trailer cannot supply the token."""
        if self._head is not None:
            super().on_header(name, value)

    def on_headers_complete(self) -> None:
        """Stop counting header bytes. The application limits the body."""
        self._head = None
        super().on_headers_complete()

    def on_body(self, body: bytes) -> None:
        """Reset the count of non-body bytes."""
        self._bare = 0
        super().on_body(body)

    def on_message_complete(self) -> None:
        """Stop the request timeout."""
        self._since = None
        super().on_message_complete()

    def send_400_response(self, msg: str) -> None:
        """Respond to malformed HTTP with the usual JSON error."""
        self._refuse(400, msg)

    def _unsupported_upgrade_warning(self) -> None:
        # uvicorn calls this for a request with an Upgrade header. Its parser has already skipped
        # the request's body, taking it for data of the new protocol, so the request must be
        # rejected.
        cycle = self._current()
        if cycle is not None and not cycle.response_started and not self.pipeline:
            cycle.more_body = True
        self._refuse(400, "protocol upgrades are not supported; send the request without Upgrade")

    def cut_off(self, since: float) -> None:
        """Time out the request that is still arriving, if it began before the loop time `since`."""
        if self._since is None or self._since > since or self.transport.is_closing():
            return
        cycle = self._current()
        if not self._begun:
            # The client has sent nothing, so close the connection without a response.
            self.transport.close()
        elif cycle is None or cycle.response_complete:
            self._refuse(408, _LATE)
        elif cycle.response_started:
            self.transport.close()
        elif cycle.more_body:
            self._refuse(408, _LATE)
        # Otherwise the late request is pipelined behind one that is still being handled. Do nothing
        # yet, because the earlier request's response must be sent first.

    def drop_unread(self, seconds: float) -> None:
        """Disconnect a client that has read none of its response for `seconds`.

        It would otherwise keep its connection open and block the server's shutdown forever.
        """
        now, unsent = self.loop.time(), self.transport.get_write_buffer_size()
        if not unsent or unsent < self._unsent or not self._unsent:
            self._unsent, self._unsent_since = unsent, now
        elif now - self._unsent_since > seconds:
            self.transport.abort()
        else:
            self._unsent = unsent

    def _current(self) -> RequestResponseCycle | None:
        return self.cycle

    def _expect(self) -> None:
        if self._since is None:
            self._since = self.loop.time()

    def _refuse(self, status: int, message: str) -> None:
        if self.transport.is_closing():
            return
        cycle = self._current()
        if cycle is not None and not cycle.response_complete and not cycle.more_body:
            # The invalid request is pipelined behind a request that is still being handled. If we
            # sent the error now, the client would mistake it for the response to that earlier
            # request. Instead, close the connection after the earlier response.
            cycle.keep_alive = False
            self.flow.pause_reading()
            return
        response = error_response(LocalStoreError(INVALID_INPUT, message), status)
        lines = [f"HTTP/1.1 {status} {HTTPStatus(status).phrase}".encode(), b"connection: close"]
        lines += (name + b": " + value for name, value in response.raw_headers)
        self.transport.write(b"\r\n".join([*lines, b"", bytes(response.body)]))
        self.transport.close()


async def _sweep(server: uvicorn.Server, seconds: float) -> None:
    """Enforce the timeouts of all connections, with one timer instead of one per request."""
    loop = asyncio.get_running_loop()
    while True:
        await asyncio.sleep(seconds / 10)
        for connection in list(server.server_state.connections):
            if isinstance(connection, QueueProtocol):
                connection.cut_off(loop.time() - seconds)
                connection.drop_unread(seconds)


@contextlib.contextmanager
def _listening(host: str, port: int) -> Iterator[socket.socket]:
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    # asyncio sets TCP_NODELAY only on sockets created with IPPROTO_TCP.
    with socket.socket(family, socket.SOCK_STREAM, socket.IPPROTO_TCP) as listener:
        try:
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            listener.bind((host, port))
            listener.listen(_BACKLOG)
        except (OSError, OverflowError) as error:
            raise LocalStoreError(
                LOCAL_FILESYSTEM_ERROR, f"cannot listen on {host}:{port}: {error}"
            ) from error
        yield listener


def _address(listener: socket.socket) -> str:
    host, port, *_ = listener.getsockname()
    return f"http://[{host}]:{port}" if ":" in host else f"http://{host}:{port}"


@contextlib.contextmanager
def _signals() -> Iterator[asyncio.Event]:
    """Yield an event that is set when the process receives SIGTERM or SIGINT."""
    loop = asyncio.get_running_loop()
    ended = asyncio.Event()
    signals = (signal.SIGTERM, signal.SIGINT)
    for number in signals:
        loop.add_signal_handler(number, ended.set)
    try:
        yield ended
    finally:
        for number in signals:
            loop.remove_signal_handler(number)
