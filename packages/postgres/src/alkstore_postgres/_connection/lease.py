"""A checked-out connection, which is later returned or discarded."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Any, Final

from sqlalchemy.util import greenlet_spawn

if TYPE_CHECKING:
    from collections.abc import Callable

    import asyncpg
    from sqlalchemy.pool import PoolProxiedConnection

    from alkstore_postgres._connection.overflow import OverflowGuard

_log = logging.getLogger("alkstore_postgres")

GRACE: Final = 5.0
"""Seconds to wait beyond the server's own timeout before abandoning a silent connection."""


class Lease:
    """A connection checked out for one operation."""

    __slots__ = ("_fairy", "_guard", "_put", "bare", "raw")

    def __init__(
        self,
        fairy: PoolProxiedConnection,
        *,
        put: Callable[[Lease], None] | None = None,
        guard: OverflowGuard | None = None,
    ) -> None:
        """Wrap a pooled connection. `put` is `OwnPool.put` if the pool is the store's own."""
        self._fairy = fairy
        self._put = put
        self._guard = guard
        if guard is not None:
            guard.taken(self)
        self.raw: asyncpg.Connection = fairy.driver_connection
        self.bare: bool = False
        """Whether statements need no BEGIN: the session is unshared and uses READ COMMITTED."""

    @property
    def info(self) -> dict[str, Any]:
        """A dictionary that lives as long as the physical connection."""
        info: dict[str, Any] = self._fairy.info
        return info

    async def commit_listener_transaction(self) -> None:
        """Commit a transaction that the application's "connect" listener left open.

        Otherwise our statement would run inside it, and report success without being committed.
        """
        if self.raw.is_in_transaction():
            await greenlet_spawn(self._fairy.commit)
        if self.raw.is_in_transaction():
            # The transaction is still open, so the connection's previous user began it directly on
            # the driver, bypassing SQLAlchemy.
            await self.raw.execute("ROLLBACK", timeout=GRACE)

    async def give_back(self) -> None:
        """Return the connection to the pool, or discard it if it is closed or in a transaction.

        Errors from the application's pool listeners are only logged, since the work has committed.
        """
        if self.raw.is_closed() or self.raw.is_in_transaction():
            await self.discard()
            return
        if self._put is not None:
            self._put(self)
            return
        try:
            await greenlet_spawn(self._fairy.close)
        except Exception:  # noqa: BLE001 - raised by the application's listeners
            _log.exception("cannot return a connection to the pool")
            self.raw.terminate()
        finally:
            self._returned()

    def _returned(self) -> None:
        if self._guard is not None:
            self._guard.returned(self)

    def put_back(self) -> None:
        """Return a connection of the store's own pool to SQLAlchemy, which sends no statement."""
        self._fairy.close()

    def drop(self) -> None:
        """Close a connection of the store's own pool, without awaiting."""
        self.raw.terminate()
        self._fairy.invalidate()

    async def discard(self) -> None:
        """Close the connection, which rolls back any open transaction.

        Errors from the application's pool listeners are logged, so they cannot hide a call's
        result.
        """
        # Abort, because a graceful close would hang on an unresponsive server. Await nothing first:
        # after a timeout, asyncpg would then cancel a commit that is waiting for its standby.
        self.raw.terminate()
        self._returned()
        # If a pool listener makes `invalidate` fail, `detach` keeps the closed connection out of
        # the pool. After a successful `invalidate`, `detach` does nothing.
        for step in (self._fairy.invalidate, self._fairy.detach, self._fairy.close):
            try:
                await greenlet_spawn(step)
            except Exception:  # noqa: BLE001 - raised by the application's listeners
                _log.exception("cannot remove a connection from the pool")
