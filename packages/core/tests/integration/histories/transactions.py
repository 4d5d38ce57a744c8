"""The ways in which an application begins a transaction that alkstore takes part in."""

import contextlib
import importlib
from collections.abc import Callable
from typing import Any, NamedTuple

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession

ISOLATION_LEVELS = ("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE")


def modes(is_postgres):
    """Return the kinds of transaction: the store's own, and those that it joins."""
    return ("own", "sqlalchemy", *(("asyncpg", "psycopg") if is_postgres else ("aiosqlite",)))


class RollbackError(Exception):
    """Raised in a transaction to roll it back. It does not leave the block."""


class Transaction(NamedTuple):
    """An open transaction."""

    store: Any
    """The object with alkstore's `_tx` methods."""
    execute: Callable
    """Runs the application's own SQL."""

    async def insert(self, table, ids):
        """Add rows to one of the application's tables."""
        rows = ", ".join(f"('{id_}')" for id_ in ids)
        await self.execute(f"INSERT INTO {table} VALUES {rows}")


class Transactions:
    """Begins the transactions of one process, and keeps its idle driver connections."""

    def __init__(self, url, store, engine):
        self._url, self._store, self._engine = url, store, engine
        self._is_postgres = url.startswith("postgres")
        self._idle = {mode: [] for mode in modes(self._is_postgres)}

    def begin(self, mode, level="READ COMMITTED"):
        """Return a context manager for a `Transaction`. Only joins on Postgres use `level`."""
        if mode == "own":
            return self._own()
        return self._session(level) if mode == "sqlalchemy" else self._on_driver(mode, level)

    @contextlib.asynccontextmanager
    async def _own(self):
        with contextlib.suppress(RollbackError):
            async with self._store.transaction() as tx:
                yield Transaction(tx, lambda sql: tx.connection.execute(text(sql)))

    @contextlib.asynccontextmanager
    async def _session(self, level):
        engine = self._engine
        if self._is_postgres:
            engine = engine.execution_options(isolation_level=level)
        with contextlib.suppress(RollbackError):
            async with AsyncSession(engine) as session, session.begin():
                yield Transaction(self._store.join(session), lambda sql: session.execute(text(sql)))

    @contextlib.asynccontextmanager
    async def _on_driver(self, driver, level):
        idle = self._idle[driver]
        connection = idle.pop() if idle else await self._connect(driver)
        begin = f"BEGIN ISOLATION LEVEL {level}" if self._is_postgres else "BEGIN IMMEDIATE"
        try:
            await connection.execute(begin)
            try:
                yield Transaction(self._store.join(connection), connection.execute)
            except RollbackError:
                await connection.execute("ROLLBACK")
            else:
                await connection.execute("COMMIT")
        except BaseException:
            await connection.close()  # It may be broken, or still in its transaction.
            raise
        idle.append(connection)

    async def _connect(self, driver):
        # A process imports only the drivers that it uses, which shortens each restart.
        module = importlib.import_module(driver)
        if driver == "psycopg":
            return await module.AsyncConnection.connect(self._url, autocommit=True)
        if driver == "asyncpg":
            return await module.connect(self._url)
        return await module.connect(self._url.removeprefix("sqlite:///"), isolation_level=None)
