"""Structural types for the argument of `join`, so that type checking needs no driver installed."""

from __future__ import annotations

from typing import Any, Protocol


class AsyncpgConnection(Protocol):
    """An asyncpg connection, pooled or not."""

    def is_in_transaction(self) -> bool: ...


class AsyncDriverConnection(Protocol):
    """An aiosqlite connection or psycopg's `AsyncConnection`."""

    def cursor(self) -> Any: ...

    async def commit(self) -> None: ...


class DriverConnection(Protocol):
    """A sqlite3, psycopg, psycopg2 or Django connection."""

    def cursor(self) -> Any: ...

    def commit(self) -> None: ...
