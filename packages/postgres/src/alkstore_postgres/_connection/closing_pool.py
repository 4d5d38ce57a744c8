"""Close a connection whose setup by SQLAlchemy fails or is cancelled.

Older releases of SQLAlchemy 2.0 leave it open until the garbage collector finds it.
"""

from __future__ import annotations

from contextvars import ContextVar
from typing import TYPE_CHECKING, Final

from sqlalchemy import AsyncAdaptedQueuePool

if TYPE_CHECKING:
    import asyncpg
    from sqlalchemy.pool import PoolProxiedConnection

    from alkstore_postgres._connection.poolers import Connect

_OPENED: Final[ContextVar[list[asyncpg.Connection]]] = ContextVar("alkstore_postgres_opened")


async def open_for_pool(connect: Connect) -> asyncpg.Connection:
    """Open a connection for a `ClosingPool`."""
    connection = await connect()
    _OPENED.get([]).append(connection)
    return connection


class ClosingPool(AsyncAdaptedQueuePool):
    """Closes the connections that a failed checkout has opened."""

    # SQLAlchemy names a pool's logger after the class's module. Keep SQLAlchemy's module name,
    # because its loggers are quiet by default.
    __module__ = AsyncAdaptedQueuePool.__module__

    def connect(self) -> PoolProxiedConnection:
        opened: list[asyncpg.Connection] = []
        token = _OPENED.set(opened)
        try:
            return super().connect()
        except BaseException:
            for connection in opened:
                connection.terminate()
            raise
        finally:
            _OPENED.reset(token)
