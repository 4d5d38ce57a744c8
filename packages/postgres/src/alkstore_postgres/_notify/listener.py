"""Maintain the LISTEN connection and reconnect after an outage."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import random
from typing import TYPE_CHECKING, Any, Final

from alkstore_core import Closed, DatabaseError
from alkstore_core.sql.drivers.faults import reason
from alkstore_postgres._connection.dedicated import configure_long_lived
from alkstore_postgres._connection.poolers import PoolerError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

    import asyncpg

_log = logging.getLogger(__name__)

LIVENESS: Final = 20.0
"""Seconds of silence from the server before a liveness check."""

POLL_INTERVAL: Final = 0.75
"""Seconds between polls for work whose notification was lost."""

REPLY_TIMEOUT: Final = 10.0
"""Seconds to wait for a reply. With `LIVENESS`, this detects a dead server within a minute."""

MIN_DELAY: Final = 0.1
MAX_DELAY: Final = 30.0
"""Bounds in seconds on the reconnection delay, which doubles after each failure."""

CLOSE_TIMEOUT: Final = 1.0
"""Seconds to wait for a graceful close."""

_CLOSED: Final = "the store was closed"

# The liveness query. It also detects a server that has become a standby, which never delivers
# notifications.
ALIVE: Final = "SELECT NOT pg_is_in_recovery()"


class LostError(Exception):
    """The listening connection is no longer usable."""


class Listener:
    """Runs LISTEN on a dedicated connection, from a background task.

    The connection and the task exist only while there are subscribers, and the task reconnects
    after any failure. The connection runs only LISTEN, UNLISTEN, a liveness check and the catch-up
    poll, each statement in its own transaction.
    """

    def __init__(
        self,
        connect: Callable[[], Awaitable[asyncpg.Connection]],
        wanted: Callable[[], Iterable[str]],
        heard: Callable[[str, str], None],
        back: Callable[[], None],
        poll: Callable[[asyncpg.Connection], Awaitable[None]],
        *,
        describe: str,
        connect_timeout: float = REPLY_TIMEOUT,
        name: str = "alkstore listener",
        liveness: float = LIVENESS,
        reply_timeout: float = REPLY_TIMEOUT,
    ) -> None:
        """Configure the listener, which connects on the first `listen`.

        `wanted` returns the channels to listen on, and `heard` is called with each notified
        channel and its payload. `back` is called once listening has resumed after an outage. `poll`
        runs at intervals, and before each `listen` returns. `name` is the session's
        `application_name`.
        """
        self._connect = connect
        self._wanted = wanted
        self._heard = heard
        self._back = back
        self._poll = poll
        self._describe = describe
        self._connect_timeout = connect_timeout
        self._name = name
        self._liveness = liveness
        self._reply_timeout = reply_timeout
        self._bell = asyncio.Event()
        self._requests: list[asyncio.Future[None]] = []
        self._task: asyncio.Task[None] | None = None
        self._closed = False
        self._up = False
        self._missed = False
        self._failures = 0
        self._last_word = 0.0

    async def listen(self) -> None:
        """Wait until all wanted channels are active and earlier notifications have arrived.

        Raises:
            DatabaseError: the server does not let us, or cannot be reached.
            Closed: the store was closed.

        """
        if self._closed:
            raise Closed(_CLOSED)
        loop = asyncio.get_running_loop()
        request: asyncio.Future[None] = loop.create_future()
        self._requests.append(request)
        self._bell.set()
        if self._task is None:
            self._task = loop.create_task(self._run())
            self._task.add_done_callback(self._on_task_done)
        await request

    def look(self) -> None:
        """Ask the task to update its channels, without waiting for it."""
        self._bell.set()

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
            while not self._closed and (self._requests or any(self._wanted())):
                try:
                    await self._session()
                except PoolerError:
                    # `connect` has switched the subscribers to polling.
                    self._settle(len(self._requests), None)
                except Exception as error:  # noqa: BLE001 - reconnect after any failure
                    self._up, lost = False, self._up
                    await self._pause(error, lost=lost)
        finally:
            self._end()

    def _end(self) -> None:
        self._task = None
        self._missed = False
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
            await self._ask(configure_long_lived(connection, self._name))
            connection.add_termination_listener(self._on_end)
            await self._serve(connection)
        except BaseException:
            # Abort, because a graceful close would hang on an unresponsive server.
            connection.terminate()
            raise
        # This is a normal shutdown, so close gracefully. An error here no longer matters.
        with contextlib.suppress(Exception):
            await connection.close(timeout=CLOSE_TIMEOUT)

    async def _serve(self, connection: asyncpg.Connection) -> None:
        listening: set[str] = set()
        now = asyncio.get_running_loop().time
        next_poll = now()
        while not self._closed:
            self._bell.clear()
            waiting = len(self._requests)
            await self._update_channels(connection, listening)
            # Also poll before a new subscription starts. Otherwise the next poll would wake the new
            # subscriber for commits made before it subscribed.
            if waiting or now() >= next_poll:
                async with asyncio.timeout(self._reply_timeout):
                    await self._poll(connection)
                next_poll = now() + POLL_INTERVAL
            self._up = True
            if self._failures:
                _log.info("listening to the %s again", self._describe)
                self._failures = 0
            if self._missed:
                self._missed = False
                self._back()
            self._settle(waiting, None)
            next_check = self._last_word + self._liveness
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout_at(min(next_poll, next_check)):
                    await self._bell.wait()
            if now() >= next_check and not self._bell.is_set():
                if not self._requests and not any(self._wanted()):
                    return
                if not await self._ask(connection.fetchval(ALIVE)):
                    raise LostError("the server is a standby now")
            if connection.is_closed():
                raise LostError("the server closed the connection")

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
            await self._ask(connection.fetchval("SELECT 1"))

    async def _ask(self, answer: Awaitable[Any]) -> Any:
        async with asyncio.timeout(self._reply_timeout):
            value = await answer
        self._last_word = asyncio.get_running_loop().time()
        return value

    async def _pause(self, error: Exception, *, lost: bool) -> None:
        """Log a connection failure and wait before reconnecting."""
        detail = reason(error) or type(error).__name__
        longest = min(MIN_DELAY * 2 ** min(self._failures, 16), MAX_DELAY)
        # Add jitter, so that clients do not all reconnect at the same moment.
        pause = random.uniform(longest / 2, longest)  # noqa: S311 - not for security
        self._failures += 1
        if lost:
            self._missed = True
            _log.warning("no longer listening to the %s: %s", self._describe, detail)
        else:
            text = f"cannot listen to the {self._describe}: {detail}"
            _log.warning("%s; trying again in %.1f s", text, pause)
            self._settle(len(self._requests), lambda: _refused(text, error))
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(pause):
                while not self._closed and not self._requests and any(self._wanted()):
                    self._bell.clear()
                    await self._bell.wait()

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

    def _on_notification(
        self,
        connection: object,  # noqa: ARG002 - asyncpg's callback signature
        pid: int,  # noqa: ARG002
        channel: str,
        payload: object,
    ) -> None:
        self._last_word = asyncio.get_running_loop().time()
        self._heard(channel, str(payload))

    def _on_end(self, connection: object) -> None:  # noqa: ARG002
        self._bell.set()


def _refused(text: str, cause: Exception) -> DatabaseError:
    error = DatabaseError(text)
    error.__cause__ = cause
    return error
