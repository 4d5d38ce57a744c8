"""The conformance suite's harness for SQLite. Requires the `contract` extra."""

from __future__ import annotations

import contextlib
import inspect
import os
import sqlite3
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar

from sqlalchemy import URL, create_engine, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from alkstore_contract import BENCH_PAGE, BENCH_PAYLOAD, Caller, Facts, Harness
from alkstore_core.sql.sqlite_baseline import RawRows
from alkstore_sqlite._connections import connect
from alkstore_sqlite._prepare import prepare_engine
from alkstore_sqlite.opts import SqliteOpts
from alkstore_sqlite.store import SqliteStore

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from alkstore_contract import JoinKind, RawRun, RawWorkload
    from alkstore_core import Clock, Store

FILE = "store.db?mode=memory&cache=shared"
"""A file name that looks like a URI, so that the suite fails if the store treats it as one."""

_TABLE = "CREATE TABLE IF NOT EXISTS written (value TEXT NOT NULL)"
_INSERT = text("INSERT INTO written VALUES (:value)")


class SqliteHarness(Harness):
    """Tests the store on a file in a temporary directory."""

    distribution: ClassVar[str] = "alkstore-sqlite"
    facts: ClassVar[Facts] = Facts(
        notify_limit=None,
        durability="durable",
        reach="host",
        receiver_closes_on="loss",
        single_writer=True,
        sql_join="both",
    )

    @contextlib.asynccontextmanager
    async def home(self) -> AsyncIterator[str]:
        """Yield a database path in an empty directory."""
        with tempfile.TemporaryDirectory(prefix="alkstore-", ignore_cleanup_errors=True) as where:
            yield str(Path(where) / FILE)

    def store(self, address: str, clock: Clock | None) -> Store:
        """Return a store on the file."""
        return SqliteStore(address, clock=clock)

    async def sever(self, address: str) -> None:
        """Simulate the loss of the database by deleting its files."""
        for suffix in ("", "-wal", "-shm"):
            with contextlib.suppress(FileNotFoundError):
                os.unlink(address + suffix)  # noqa: PTH108 - no Path in a coroutine

    @contextlib.asynccontextmanager
    async def caller(self, address: str, kind: JoinKind) -> AsyncIterator[Caller]:
        """Yield an application transaction on a prepared engine."""
        with contextlib.closing(sqlite3.connect(address)) as plain:
            plain.execute(_TABLE)
        if kind.startswith("Async"):
            engine = create_async_engine(URL.create("sqlite+aiosqlite", database=address))
            prepare_engine(engine)
            try:
                connection: Any = (
                    AsyncSession(engine) if kind == "AsyncSession" else engine.connect()
                )
                async with connection as subject:
                    await subject.execute(text("SELECT 1"))
                    yield _Caller(subject)
            finally:
                await engine.dispose()
        else:
            sync_engine = create_engine(URL.create("sqlite", database=address))
            prepare_engine(sync_engine)
            try:
                sync: Any = Session(sync_engine) if kind == "Session" else sync_engine.connect()
                with sync as subject:
                    subject.execute(text("SELECT 1"))
                    yield _Caller(subject)
            finally:
                sync_engine.dispose()

    async def written(self, address: str) -> list[str]:
        """Return the values in the application's table."""
        with contextlib.closing(sqlite3.connect(address)) as plain:
            return [value for (value,) in plain.execute("SELECT value FROM written ORDER BY value")]

    @contextlib.asynccontextmanager
    async def raw(self, address: str, workload: RawWorkload) -> AsyncIterator[RawRun]:
        """Yield a runner for the benchmark baseline, which uses plain `sqlite3`.

        The connection has the same `synchronous` setting as the store.
        """
        opts = SqliteOpts()
        with contextlib.closing(
            connect(address, opts.synchronous, opts.busy_timeout)
        ) as connection:
            work = RawRows(connection, BENCH_PAYLOAD, BENCH_PAGE).runs()[workload]

            async def run(count: int) -> int:
                return work(count)

            yield run


class _Caller(Caller):
    def __init__(self, subject: Any) -> None:
        self.subject = subject

    async def write(self, value: str) -> None:
        await _finish(self.subject.execute(_INSERT, {"value": value}))

    async def commit(self) -> None:
        await _finish(self.subject.commit())

    async def rollback(self) -> None:
        await _finish(self.subject.rollback())


async def _finish(result: object) -> None:
    if inspect.isawaitable(result):
        await result
