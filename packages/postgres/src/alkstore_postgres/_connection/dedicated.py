"""Dedicated connections for work that must continue when the pool is exhausted."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from sqlalchemy.util import greenlet_spawn

if TYPE_CHECKING:
    import asyncpg
    from sqlalchemy.ext.asyncio import AsyncEngine

DEAD_CLIENT_SETTINGS: Final = {
    "tcp_keepalives_idle": "15",
    "tcp_keepalives_interval": "5",
    "tcp_keepalives_count": "3",
    "tcp_user_timeout": "30000",
}
"""Make the server drop a client that has vanished, or has stopped reading a result, within 30 s.

Such a session would keep its locks, or hold up the cluster's queue of notifications."""

_SET: Final = "SELECT set_config(n, v, false) FROM unnest($1::text[], $2::text[]) AS given(n, v)"


async def connect_like(engine: AsyncEngine) -> asyncpg.Connection:
    """Connect as the engine does, with all that its owner has told it, but not out of its pool.

    Raises:
        Exception: whatever SQLAlchemy or asyncpg raise when the server cannot be reached.

    """
    # A pool of the same making has the engine's arguments, events and tokens, and a free place.
    pool = engine.sync_engine.pool.recreate()
    fairy = await greenlet_spawn(pool.connect)
    connection: asyncpg.Connection = fairy.driver_connection
    fairy.detach()
    return connection


async def make_lasting(connection: asyncpg.Connection, name: str) -> None:
    """Prepare a connection for a long life in which mostly nothing is said."""
    # What the application does on "connect" may have begun a transaction: nothing we do next
    # would be committed then, and an idle one stops every NOTIFY in the end.
    if connection.is_in_transaction():
        await connection.execute("COMMIT")
    # No client-side keepalive is needed: the listener checks an idle connection with a query.
    settings = {**DEAD_CLIENT_SETTINGS, "application_name": name, "idle_session_timeout": "0"}
    await connection.execute(_SET, list(settings), list(settings.values()))
