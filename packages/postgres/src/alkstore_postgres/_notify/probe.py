"""Test a listening connection with a notification that is sent through the store's pool.

This one test fails for a dead connection, a pooler in transaction mode, another database, and a
server that is no longer the primary.
"""

from __future__ import annotations

import asyncio
import contextlib
import secrets
from typing import TYPE_CHECKING, Final

import asyncpg

from alkstore_core import DatabaseError
from alkstore_core.sql.drivers.dbapi import Fault
from alkstore_core.support.names import RESERVED_PREFIX
from alkstore_postgres._connection.pool import classify
from alkstore_postgres._connection.poolers import holds

if TYPE_CHECKING:
    from collections.abc import Callable

    Borrow = Callable[[], contextlib.AbstractAsyncContextManager[asyncpg.Connection]]

ARRIVAL_TIMEOUT: Final = 3.0
"""Seconds to wait for a test notification after it has been sent."""

ROUNDS: Final = 5
"""How many times `_is_visibly_shared` compares backend process ids."""

UNLISTEN_TRIES: Final = 100
"""How many times to send UNLISTEN through a pooler, to reach the session that ran LISTEN."""


class NotificationMissedError(Exception):
    """A test notification did not reach the listening connection, or could not have reached it.

    `is_pooler` means that the cause is probably a pooler in transaction mode, which is permanent.
    """

    def __init__(self, *, is_pooler: bool) -> None:
        super().__init__(
            "the address leads to a pooler in transaction mode"
            if is_pooler
            else "a test notification did not reach the connection, which may be lost or lead to "
            "another server or database"
        )
        self.is_pooler = is_pooler


class UnsentError(ConnectionError):
    """The pool could not send the test notification. The listening connection may still work."""


class Probe:
    """Tests one connection, on a channel of its own.

    The connection must be idle during a test. A pooler in transaction mode then gives it no
    session, so the notification cannot arrive by chance.
    """

    def __init__(self, connection: asyncpg.Connection, borrow: Borrow, timeout: float) -> None:
        self._connection = connection
        self._borrow = borrow
        self._timeout = timeout
        self._channel = f"{RESERVED_PREFIX}test_{secrets.token_hex(16)}"
        self._arrived = asyncio.Event()

    async def start(self, *, is_direct: bool, is_new: bool) -> None:
        """Run the first test. `is_new` means that no connection has passed one yet."""
        is_pooler = is_new and not is_direct
        async with asyncio.timeout(self._timeout):
            if is_pooler and await self._is_visibly_shared():
                raise NotificationMissedError(is_pooler=True)
            await self._connection.add_listener(self._channel, lambda *_: self._arrived.set())
        try:
            await self.check(is_pooler=is_pooler)
        except BaseException:
            if not is_direct:
                with contextlib.suppress(Exception):
                    await self._unlisten()
            raise

    async def check(self, *, is_pooler: bool = False) -> None:
        """Send a notification, and raise unless it arrives."""
        self._arrived.clear()
        # A read-only server still delivers notifications, so check for one explicitly. Raising
        # inside `borrow` closes the pooled connection, so that the pool also moves to the new
        # primary.
        send = (
            "CASE WHEN current_setting('transaction_read_only') = 'off' "
            f"THEN pg_notify('{self._channel}', '') IS NOT NULL END"
        )
        sender = None
        try:
            async with asyncio.timeout(self._timeout), self._borrow() as sender:
                if sender.is_in_transaction():  # Begun by the application's "connect" listener.
                    await sender.execute("COMMIT")
                if not await holds(sender, send):
                    raise ConnectionError("the server is read-only")
        except (TimeoutError, DatabaseError) as error:
            # If no connection could be borrowed, the server may be full. Fail the test, so that the
            # listener closes its connection and the pool can open one.
            if sender is None and isinstance(error, TimeoutError):
                raise
            raise UnsentError(str(error) or "timed out") from error
        except (
            asyncpg.PostgresError,
            asyncpg.InterfaceError,
            asyncpg.InternalClientError,
        ) as error:
            # The sender's session may have just ended, for example by `idle_session_timeout`.
            if classify(error) is not Fault.CONNECTION:
                raise
            raise UnsentError(str(error)) from error
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(min(ARRIVAL_TIMEOUT, self._timeout)):
                await self._arrived.wait()
        if not self._arrived.is_set():
            raise NotificationMissedError(is_pooler=is_pooler)

    async def _is_visibly_shared(self) -> bool:
        """Detect a session that a pooler shares, without running LISTEN on it.

        It is shared if the listener's backend changes, or also serves a pooled connection.
        """
        async with self._connection.transaction():
            statement = await self._connection.prepare("SELECT pg_backend_pid()", name="")
            same = f"pg_backend_pid() = {int(await statement.fetchval())}"
        async with self._borrow() as other:
            for _ in range(ROUNDS):
                if await holds(other, same) or not await holds(self._connection, same):
                    return True
        return False

    async def _unlisten(self) -> None:
        """Try to UNLISTEN on the pooler's session. If that fails, the channel just stays unused."""
        # UNLISTEN takes effect at the commit, so the query still finds the channel if the pooler
        # has chosen the session that ran LISTEN.
        sql = (
            f"UNLISTEN {self._channel}; "
            f"SELECT FROM pg_listening_channels() AS name WHERE name = '{self._channel}'"
        )
        async with asyncio.timeout(ARRIVAL_TIMEOUT):
            for _ in range(UNLISTEN_TRIES):
                if await self._connection.execute(sql) == "SELECT 1":
                    return
