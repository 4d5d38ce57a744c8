"""The kombu transport."""

from __future__ import annotations

import contextlib
import os
import re
import socket
import time
from importlib.metadata import version
from typing import TYPE_CHECKING, Any, Final

from kombu.transport import virtual

from alkstore_celery._bindings import Bindings
from alkstore_celery._channel import Channel
from alkstore_celery._database import SCHEME, Database, HasDatabase, UnavailableError
from alkstore_celery._options import Options
from alkstore_core import InvalidArgument
from alkstore_core.extensions import SecretUrl, shown_url

if TYPE_CHECKING:
    from alkstore_celery._broadcasts import Subscription

_USER_PASSWORD: Final = re.compile(r"([^/]*//[^:/?]*):([^/?]*)(?=@)")
_QUERY_SECRET: Final = re.compile(r"://.*[?&](?:\w*password|listen_url)=([^&]*)")


class Waker:
    """A socket that is readable while messages may be waiting."""

    def __init__(self) -> None:
        self.reader, self._writer = socket.socketpair()
        self._writer.setblocking(False)
        self._is_awake = False
        self.pid = os.getpid()

    def wake(self) -> None:
        """Make the socket readable, from any thread."""
        if not self._is_awake:
            self._is_awake = True
            with contextlib.suppress(OSError):
                self._writer.send(b".")

    def wait(self, seconds: float | None) -> None:
        """Wait for `wake` or a timeout, then clear the socket. Check for messages afterwards."""
        self.reader.settimeout(seconds)
        with contextlib.suppress(TimeoutError, BlockingIOError):
            self.reader.recv(4096)
        self._is_awake = False

    def close(self) -> None:
        """Close both ends."""
        self.reader.close()
        self._writer.close()


def _url_of(client: Any) -> str:
    """Return a kombu connection's URL, with the setting `broker_password` if it has no password."""
    url, password = client.hostname or "", client.password
    if isinstance(password, str) and _QUERY_SECRET.search(password):
        url = password if url == shown_url(password) else url
    elif password is not None:
        url = re.sub(r"^[^/]*//[^:/?]*(?=@[^@/?]*([/?]|$))", lambda m: f"{m[0]}:{password}", url)
    if (secret := _QUERY_SECRET.search(url)) and secret[1] == "***":
        raise InvalidArgument(
            "this copy of a connection has lost the secrets in its URL's parameters; to change "
            "the password, create a connection from the whole URL"
        )
    return SecretUrl(url)


class Transport(virtual.Transport, HasDatabase):
    """The kombu transport for `alkstore+...://` broker URLs."""

    Channel = Channel
    driver_type = driver_name = "alkstore"
    can_parse_url = True
    connection_errors = (*virtual.Transport.connection_errors, UnavailableError)
    implements = virtual.Transport.implements.extend(
        asynchronous=True, exchange_type=frozenset({"direct", "topic", "fanout"})
    )

    def __init__(self, client: Any, **kwargs: Any) -> None:
        super().__init__(client, **kwargs)
        url = _url_of(client)
        self.database = Database(url)
        # `celery inspect stats` prints `hostname`, which holds the whole URL. Move the secrets to
        # `password`, which is not printed but reaches the copies of the connection.
        if _QUERY_SECRET.search(url):
            client.hostname, client.password = shown_url(url), url
        elif found := _USER_PASSWORD.match(url):
            client.hostname, client.password = found[1] + url[found.end() :], found[2]
        self.options = Options.parse(client.transport_options)
        self.bindings = Bindings(self.database, self.options.global_keyprefix)
        self.subscriptions: dict[str, dict[str, Subscription]] = {}
        self.temporary_queues: set[str] = set()
        self._waker: Waker | None = None
        self._hub: Any = None
        self._next_channel = 0

    def establish_connection(self) -> Any:
        """Check that the database answers. All connections of a process share one store."""
        self.database.store()
        if self.database.transaction() is None:
            self.database.call(lambda store: store.now())
        return super().establish_connection()

    def close_connection(self, connection: Any) -> None:
        """Close the channels."""
        super().close_connection(connection)
        waker, self._waker = self._waker, None
        if waker is not None:
            # A forked child shares its parent's epoll set, and must not change it.
            if self._hub is not None and waker.pid == os.getpid():
                self._hub.remove(waker.reader)
            waker.close()
        self._hub = None

    def register_with_event_loop(self, connection: Any, loop: Any) -> None:
        """Deliver messages from the worker's event loop."""
        self._hub = loop
        loop.add_reader(self.waker().reader, self.on_readable, connection, loop)

    def on_readable(self, connection: Any, loop: Any) -> None:  # noqa: ARG002
        """Deliver one message per call, so that the loop handles acks and signals in between."""
        if not self._deliver_one():
            waker = self.waker()
            waker.wait(0)
            if self._deliver_one():
                waker.wake()

    def drain_events(self, connection: Any, timeout: float | None = None) -> None:  # noqa: ARG002
        """Deliver one message, or raise `TimeoutError` after `timeout` seconds."""
        deadline = None if timeout is None else time.monotonic() + timeout
        waker = self.waker()
        while not self._deliver_one():
            left = None if deadline is None else deadline - time.monotonic()
            if left is not None and left <= 0:
                raise TimeoutError
            waker.wait(left)
        if self._hub is not None:
            waker.wake()

    def waker(self) -> Waker:
        """Return the socket that background tasks use to announce messages."""
        if self._waker is None or self._waker.pid != os.getpid():
            self._waker = Waker()
        return self._waker

    def driver_version(self) -> str:
        """Return this package's version."""
        return version("alkstore-celery")

    def as_uri(self, uri: str, include_password: bool = False, mask: str = "**") -> str:  # noqa: ARG002
        """Return the broker's URL."""
        url = SCHEME + self.database.url
        return url if include_password else shown_url(url, mask)

    def _deliver_one(self) -> bool:
        channels = self.channels
        for _ in range(len(channels)):
            self._next_channel = (self._next_channel + 1) % len(channels)
            if channels[self._next_channel].deliver_one():
                return True
        return False
