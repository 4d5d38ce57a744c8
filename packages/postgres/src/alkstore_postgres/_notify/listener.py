"""Maintain the LISTEN connection, and trust it only while test notifications reach it."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import random
from typing import TYPE_CHECKING, Any, Final

import asyncpg

from alkstore_core import Closed, DatabaseError, NotSupported
from alkstore_core.sql.drivers.faults import reason, with_cause
from alkstore_core.support.availability import unavailability
from alkstore_core.support.logs import event
from alkstore_core.support.outages import OutageLog, Outages
from alkstore_core.support.spawning import start_task
from alkstore_core.support.untraced import untraced_context
from alkstore_postgres._connection.dedicated import configure_long_lived
from alkstore_postgres._connection.poolers import holds
from alkstore_postgres._notify.probe import NotificationMissedError, Probe, UnsentError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

    from alkstore_postgres._notify.probe import Borrow

_log = logging.getLogger("alkstore_postgres")

LIVENESS: Final = 10.0
"""Seconds between test notifications."""

POLL_INTERVAL: Final = 0.75
"""Seconds between polls for work whose notification was lost."""

REPLY_TIMEOUT: Final = 10.0
"""Seconds to wait for a reply. With `LIVENESS`, this detects a dead server within a minute."""

MIN_DELAY: Final = 0.1
MAX_DELAY: Final = 30.0
"""Bounds in seconds on the reconnection delay, which doubles after each failure."""

POOLER_DELAY: Final = 300.0
"""The reconnection delay in seconds behind a pooler that has never delivered a notification."""

RECONNECT_S: Final = 5.0
"""Seconds to try reconnecting before a warning. During an outage, other loops warn sooner."""

CLOSE_TIMEOUT: Final = 1.0
"""Seconds to wait for a graceful close."""

_CLOSED: Final = "the store was closed"
_IDLES_OUT: Final = "current_setting('idle_session_timeout') <> '0'"

NO_CHANNELS: Final = (
    "listen() is unavailable with poll_interval or through a pooler in transaction mode, because "
    "polling cannot detect notifications; give listen_url, set to an address that supports "
    "LISTEN, and no poll_interval"
)


class StarvedError(Exception):
    """Raised by a poll to disconnect the listener, so that the pool can get into a full server."""


class Listener:
    """Runs LISTEN on a dedicated connection, from a background task.

    The connection and the task exist only while there are subscribers, and the task reconnects
    after any failure. The connection runs only LISTEN, UNLISTEN and the catch-up poll.
    """

    def __init__(
        self,
        connect: Callable[[], Awaitable[asyncpg.Connection]],
        borrow: Borrow,
        wanted: Callable[[], Iterable[str]],
        heard: Callable[[str, str], None],
        changed: Callable[[], None],
        poll: Callable[[asyncpg.Connection], Awaitable[None]],
        *,
        describe: str,
        outages: Outages,
        connect_timeout: float = REPLY_TIMEOUT,
        name: str = "alkstore listener",
        expects_pooler: bool = False,
        liveness: float = LIVENESS,
        reply_timeout: float = REPLY_TIMEOUT,
    ) -> None:
        """Configure the listener, which connects on the first `listen`.

        `borrow` lends a connection to send test notifications. `wanted` returns the channels to
        listen on, and `heard` is called with each notified channel and its payload. `changed` is
        called when `is_failing` changes. `poll` runs at intervals, and before each `listen`
        returns. `name` is the session's `application_name`. With `expects_pooler`, a pooler that
        does not support LISTEN is logged at level INFO instead of WARNING.
        """
        self._connect = connect
        self._borrow = borrow
        self._wanted = wanted
        self._heard = heard
        self._changed = changed
        self._poll = poll
        self._describe = describe
        text = "%s; polling instead"
        self._outage = OutageLog(outages, _log, event("wakes.refused"), text, optional=True)
        self._connect_timeout = connect_timeout
        self._name = name
        self._expects_pooler = expects_pooler
        self._liveness = liveness
        self._reply_timeout = reply_timeout
        self._bell = asyncio.Event()
        self._requests: list[asyncio.Future[None]] = []
        self._task: asyncio.Task[None] | None = None
        self._closed = False
        self._up = self._has_worked = False
        self._failures = 0
        self._retry_at = 0.0

    @property
    def is_failing(self) -> bool:
        """Whether the last attempt to listen, or the last test notification, has failed."""
        return self._failures > 0

    async def listen(self) -> None:
        """Wait until all wanted channels are active and earlier notifications have arrived.

        Raises:
            DatabaseError: the server refuses the connection or LISTEN, or cannot be reached.
            Closed: the store was closed.
        """
        if self._closed:
            raise Closed(_CLOSED)
        request: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._requests.append(request)
        self.look()
        await request

    def look(self) -> None:
        """Ask the task to update its channels, without waiting for it."""
        self._bell.set()
        if self._task is None and (self._requests or any(self._wanted())):
            # The task must not inherit the first subscriber's trace or connection pool.
            self._task = start_task(self._run(), context=untraced_context())
            self._task.add_done_callback(self._on_task_done)

    async def close(self) -> None:
        """Stop the background task and close the connection. Idempotent."""
        self._closed = True
        self._bell.set()
        while (task := self._task) is not None:
            _, late = await asyncio.wait((task,), timeout=CLOSE_TIMEOUT)
            if late:
                task.cancel()

    async def _run(self) -> None:
        try:
            # Nothing is awaited between this check and `_end`, so no new request can be missed.
            while await self._pause():
                try:
                    await self._session()
                except Exception as error:  # noqa: BLE001 - reconnect after any failure
                    self._fail(error)
        finally:
            self._end()

    def _end(self) -> None:
        self._task, self._up = None, False
        self._outage.stopped()
        self._settle(len(self._requests), self._over)

    def _over(self) -> Exception:
        if self._closed:
            return Closed(_CLOSED)
        return DatabaseError(f"the task that listens to the {self._describe} was cancelled")

    def _on_task_done(self, task: asyncio.Task[None]) -> None:
        # A task cancelled before it started never runs its `finally` block.
        if self._task is task:
            self._end()

    async def _session(self) -> None:
        """Connect and listen until no subscribers remain. Raise if the connection fails."""
        async with asyncio.timeout(self._connect_timeout):
            connection = await self._connect()
        try:
            is_direct = await self._ask(configure_long_lived(connection, self._name))
            connection.add_termination_listener(lambda _: self._bell.set())
            probe = Probe(connection, self._borrow, self._reply_timeout)
            await probe.start(is_direct=is_direct, is_new=not self._has_worked)
            self._has_worked = True
            # `idle_session_timeout` must not be turned off on a session that a pooler may share. If
            # it is set, `_serve` keeps the session active instead.
            idles_out = not is_direct and await self._ask(holds(connection, _IDLES_OUT))
            await self._serve(connection, probe, idles_out=idles_out)
        except BaseException:
            # Abort, because a graceful close would hang on an unresponsive server.
            connection.terminate()
            raise
        # This is a normal shutdown, so close gracefully. An error here no longer matters.
        with contextlib.suppress(Exception):
            await connection.close(timeout=CLOSE_TIMEOUT)

    async def _serve(
        self, connection: asyncpg.Connection, probe: Probe, *, idles_out: bool
    ) -> None:
        listening: set[str] = set()
        now = asyncio.get_running_loop().time
        next_poll, next_check = now(), now() + self._liveness
        while not self._closed:
            self._bell.clear()
            waiting = len(self._requests)
            await self._update_channels(connection, listening)
            # Also poll before a new subscription starts. Otherwise the next poll would wake the new
            # subscriber for commits made before it subscribed.
            if waiting or now() >= next_poll:
                async with asyncio.timeout(self._reply_timeout):
                    await self._poll(connection)
                    if idles_out:
                        await connection.execute("SELECT 1")
                next_poll = now() + POLL_INTERVAL
            self._up = True
            # Polling must go on until the channels of all subscribers are active.
            if self._failures and listening.issuperset(self._wanted()):
                _log.debug("listening to the %s again", self._describe)
                self._failures = 0
                self._changed()
            if not self._failures:
                self._outage.recovered()
            self._settle(waiting, None)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout_at(min(next_poll, next_check)):
                    await self._bell.wait()
            if connection.is_closed():
                raise ConnectionError("the server closed the connection")
            if now() >= next_check and not self._closed:
                if not self._requests and not any(self._wanted()):
                    return
                # Keep listening if the pool could not send the test. Polling would need the pool
                # too, and closing this connection would lose notifications.
                with contextlib.suppress(UnsentError):
                    await probe.check()
                # To a pooler, a client that only receives notifications may count as idle.
                await self._ask(connection.execute("SELECT 1"))
                next_check = now() + self._liveness

    async def _update_channels(self, connection: asyncpg.Connection, listening: set[str]) -> None:
        """LISTEN on exactly the wanted channels, and receive notifications already sent."""
        asked = bool(self._requests)
        wanted = set(self._wanted())
        for channel in listening - wanted:
            await self._ask(connection.remove_listener(channel, self._on_notification))
            listening.discard(channel)
        for channel in wanted - listening:
            await self._ask(connection.add_listener(channel, self._on_notification))
            listening.add(channel)
            asked = False
        if asked:
            # The server delivers the notifications of earlier commits before this query's reply.
            await self._ask(connection.execute("SELECT 1"))

    async def _ask(self, answer: Awaitable[Any]) -> Any:
        async with asyncio.timeout(self._reply_timeout):
            return await answer

    def _fail(self, error: Exception) -> None:
        """Start polling if this is the first failure, and set the time of the next attempt."""
        text = f"cannot listen to the {self._describe}: {reason(error) or type(error).__name__}"
        pooled = isinstance(error, NotificationMissedError) and error.is_pooler
        if pooled:  # This is permanent, so do not log it as an outage that will end.
            level = logging.INFO if self._expects_pooler else logging.WARNING
            _log.log(logging.DEBUG if self._failures else level, "%s; polling instead", text)
        else:
            # asyncpg can raise `InternalClientError` for a call that is made while it handles the
            # last message of a server that is closing the connection.
            is_lost = unavailability(error) or isinstance(error, asyncpg.InternalClientError)
            grace = RECONNECT_S if is_lost and self._has_worked else 0
            self._outage(with_cause(DatabaseError(text), error), grace=grace)
        longest = min(MIN_DELAY * 2 ** min(self._failures, 16), MAX_DELAY)
        longest = MAX_DELAY if isinstance(error, StarvedError) else longest
        # Add jitter, so that clients do not all reconnect at the same moment.
        pause = (POOLER_DELAY if pooled else longest) * random.uniform(0.5, 1)  # noqa: S311
        self._retry_at = asyncio.get_running_loop().time() + pause
        self._failures += 1
        self._changed()
        # If the connection has worked until now, waiting subscribers get another attempt.
        if not self._up:
            kind, message = (NotSupported, NO_CHANNELS) if pooled else (DatabaseError, text)
            self._settle(len(self._requests), lambda: with_cause(kind(message), error))
        self._up = False

    async def _pause(self) -> bool:
        """Wait until the next attempt is due or requested. Return whether one is still needed."""
        now = asyncio.get_running_loop().time
        while not self._closed and (self._requests or any(self._wanted())):
            if self._requests or now() >= self._retry_at:
                return True
            self._bell.clear()
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout_at(self._retry_at):
                    await self._bell.wait()
        return False

    def _settle(self, number: int, error: Callable[[], Exception] | None) -> None:
        """Complete the oldest `number` pending `listen` calls, with an error if one is given."""
        answered, self._requests = self._requests[:number], self._requests[number:]
        for request in answered:
            if request.done():
                continue
            if error is None:
                request.set_result(None)
            else:
                request.set_exception(error())

    def _on_notification(self, _connection: object, _pid: int, channel: str, text: object) -> None:
        self._heard(channel, str(text))
