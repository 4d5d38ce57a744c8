"""The SQLAlchemy connection of a store's own transaction."""

from __future__ import annotations

import asyncio
import time
from typing import TYPE_CHECKING, Any, Final

from greenlet import getcurrent
from sqlalchemy import event
from sqlalchemy.ext.asyncio import AsyncConnection

from alkstore_core import DatabaseError
from alkstore_postgres._connection.lease import GRACE
from alkstore_postgres._connection.poolers import is_direct
from alkstore_postgres._connection.statement_cache import prepare_batch_again, restrict_cache

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    import asyncpg
    from sqlalchemy import Connection
    from sqlalchemy.ext.asyncio import AsyncTransaction
    from sqlalchemy.pool import ConnectionPoolEntry

_DIRECT: Final = "alkstore_postgres_direct"

INVALIDATION_S: Final = 3.0
"""The longest wait for SQLAlchemy to close a connection, which asyncpg 0.30 does not limit."""

ROLLED_BACK: Final = (
    "nothing was committed: this transaction was rolled back on tx.connection, for example by an "
    "ORM session's rollback() or a failed flush; begin another one, or use a savepoint "
    "(begin_nested) to undo only a part"
)


class RollbackWatch:
    """Carries out a rollback that the application requests through SQLAlchemy, and remembers it.

    SQLAlchemy itself would ignore the request: it runs in autocommit mode, because the store sends
    BEGIN and COMMIT directly.
    """

    def __init__(self, raw: asyncpg.Connection) -> None:
        self.raw: asyncpg.Connection | None = raw
        """The driver's connection, or `None` once the store has begun to end the transaction."""
        self._reason: str | None = None

    def check(self) -> None:
        """Raise `DatabaseError` if the application has rolled back."""
        if self._reason is not None:
            raise DatabaseError(self._reason)

    def note_close(self) -> None:
        """Record that the application has closed the connection, which rolls back."""
        self._reason = self._reason or "nothing was committed: tx.connection was closed"

    def __call__(self, connection: Connection) -> None:
        """Handle SQLAlchemy's `rollback` event."""
        raw = self.raw
        if raw is None:
            return
        self._reason = self._reason or ROLLED_BACK
        if connection.invalidated or raw.is_closed() or not raw.is_in_transaction():
            return
        adapter: Any = connection.connection.dbapi_connection
        try:
            # AND CHAIN begins a new transaction. Without it, each later statement in the
            # application's `with` block would commit by itself.
            adapter.run_async(lambda _: raw.execute("ROLLBACK AND CHAIN", timeout=GRACE))
        except Exception:  # noqa: BLE001 - closing the connection rolls back as well
            raw.terminate()


class TxConnection(AsyncConnection):
    """A connection on which the application can roll back, but only the store can commit."""

    watch: RollbackWatch | None = None
    on_return: Callable[[], Awaitable[None]] | None = None
    """Called right after `close` has returned the connection to SQLAlchemy's pool."""
    _invalidation: tuple[ConnectionPoolEntry, object, Any] | None = None
    _restore_cache: Callable[[], None] | None = None

    def note_invalidation(self, entry: ConnectionPoolEntry) -> None:
        """Record that SQLAlchemy has begun to invalidate this connection, in this greenlet."""
        self._invalidation = entry, entry.dbapi_connection, getcurrent()
        # After a rollback SQLAlchemy would reconnect, and run the application's next statements in
        # a transaction that nothing ends. No public setting prevents that.
        connection: Any = self.sync_connection
        del connection._Connection__can_reconnect  # noqa: SLF001 - raises if it was renamed
        connection._Connection__can_reconnect = False  # noqa: SLF001

    async def wait_for_invalidation(self) -> bool:
        """Wait while another task is invalidating this connection. Return false on a timeout.

        The connection must not be closed meanwhile, because that would return its pool entry early.
        The invalidation would then clear the entry under its next user, whose connection could
        never be closed and would keep its locks.
        """
        if self._invalidation is None:
            return True
        entry, dbapi_connection, invalidator = self._invalidation
        deadline = time.monotonic() + INVALIDATION_S
        # Older SQLAlchemy does not clear the entry if the invalidation is itself cancelled.
        while entry.dbapi_connection is dbapi_connection and not invalidator.dead:
            if time.monotonic() >= deadline:
                return False
            await asyncio.sleep(0.01)
        return True

    async def restrict_application_cache(self, seconds: float) -> None:
        """Restrict the statement cache of an application's engine, until `disown`.

        The store's own engine does this once, when it connects.
        """
        pooled = await self.get_raw_connection()
        if _DIRECT not in pooled.info:
            pooled.info[_DIRECT] = await is_direct(pooled.driver_connection, timeout=seconds)
        self._restore_cache = restrict_cache(
            pooled.dbapi_connection, is_direct=pooled.info[_DIRECT]
        )

    async def adopt(self, raw: asyncpg.Connection, watch: RollbackWatch) -> None:
        """Tell SQLAlchemy and asyncpg about the transaction that the store has begun."""
        # An ORM session that finds no transaction begins its own, and rolls it back on close.
        await super().begin()
        self.watch = watch
        event.listen(self.sync_connection, "rollback", watch)
        event.listen(self.sync_connection, "before_cursor_execute", prepare_batch_again)
        # Make asyncpg believe that it began the transaction. Otherwise it refuses to create
        # savepoints, and before 0.32 also cursors. Really beginning through asyncpg would take one
        # more round trip.
        raw._top_xact = raw.transaction()  # noqa: SLF001

    def disown(self) -> None:
        """Undo `adopt`, because the store is ending the transaction."""
        if self.watch is not None and self.watch.raw is not None:
            self.watch.raw._top_xact = None  # noqa: SLF001
            self.watch.raw = None
        if self._restore_cache is not None:
            self._restore_cache()
            self._restore_cache = None

    def begin(self) -> AsyncTransaction:
        """Begin a savepoint, because the transaction itself has already begun."""
        return self.begin_nested()

    async def close(self) -> None:
        """Close the connection, and keep it out of the pool if its transaction is still open."""
        if self.watch is not None and self.watch.raw is not None:
            if self.closed:
                self.watch.raw.terminate()  # The application closed `sync_connection` itself.
            else:
                await self.rollback()
                await self.invalidate()
        on_return, self.on_return = self.on_return, None
        was_pooled = self.closed or self.invalidated
        await super().close()
        if on_return is not None and not was_pooled:
            await on_return()
