"""The conformance suite's harness for Postgres. Requires the `contract` extra and a server.

Set `ALKSTORE_TEST_POSTGRES` to a URL whose role may create databases. Each test process uses its
own database, because notifications reach every schema of a database. The databases are named
`alkstore_contract_1` and so on, and are kept for the next run.
"""

from __future__ import annotations

import asyncio
import atexit
import contextlib
import inspect
import itertools
import os
import secrets
from typing import TYPE_CHECKING, Any, ClassVar, Final
from urllib.parse import urlsplit

import asyncpg
import psycopg
from psycopg import errors
from sqlalchemy import create_engine, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from alkstore_contract import BENCH_PAGE, BENCH_PAYLOAD, Caller, Facts, Harness
from alkstore_core import encode_payload
from alkstore_postgres._baseline import raw_run
from alkstore_postgres._connection.urls import dsn, for_asyncpg
from alkstore_postgres.opts import PostgresOpts
from alkstore_postgres.store import PostgresStore

if TYPE_CHECKING:
    from collections.abc import AsyncIterator
    from contextlib import AbstractAsyncContextManager

    from alkstore_contract import JoinKind, RawRun, RawWorkload
    from alkstore_core import Clock, Store

SERVER: Final = "ALKSTORE_TEST_POSTGRES"

_DATABASE: Final = "alkstore_contract_{}"

# A session lock reserves the database until the process exits, even if it crashes.
_CLAIM: Final = "SELECT pg_try_advisory_lock(hashtext('alkstore contract'))"
_IS_THERE: Final = "SELECT EXISTS (SELECT FROM pg_database WHERE datname = %s)"
_MAKE: Final = "CREATE DATABASE {} ENCODING 'UTF8' TEMPLATE template0"

_SNAPSHOT: Final = (text("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ"), text("SELECT 1"))

_SEVER: Final = (
    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
    "WHERE datname = current_database() AND application_name LIKE 'alkstore%' "
    "AND pid <> pg_backend_pid()"
)


class PostgresHarness(Harness):
    """Tests the store in a new schema of a database that this process has reserved."""

    distribution: ClassVar[str] = "alkstore-postgres"
    facts: ClassVar[Facts] = Facts(
        notify_limit=7999,
        durability="durable",
        reach="cluster",
        receiver_closes_on="close",
        single_writer=False,
        sql_join="both",
    )

    def __init__(self) -> None:
        self.url = os.environ.get(SERVER, "")
        if not self.url:
            message = (
                f"{SERVER} is not set: set it to the URL of a test server, with a role that can "
                "create databases"
            )
            raise LookupError(message)
        self._database = ""

    @contextlib.asynccontextmanager
    async def home(self) -> AsyncIterator[str]:
        """Yield a new store address, `database/schema`, and drop the schema afterwards.

        A second schema, with the suffix `_caller`, holds the test application's own tables.
        """
        await asyncio.to_thread(self._claim_database)
        schema = f"alkstore_{secrets.token_hex(6)}"
        address = f"{self._database}/{schema}"
        await self._execute(address, f'CREATE SCHEMA "{schema}_caller"')
        try:
            yield address
        finally:
            await self._execute(
                address,
                f'DROP SCHEMA IF EXISTS "{schema}" CASCADE',
                f'DROP SCHEMA "{schema}_caller" CASCADE',
            )

    def store(self, address: str, clock: Clock | None) -> Store:
        """Return a store in the schema."""
        url, schema = self._at(address)
        # Tables that a test creates through `tx.connection` go into the application's schema.
        settings = f"{'&' if '?' in url else '?'}search_path={schema}_caller"
        opts = PostgresOpts(schema=schema, pool_size=5)
        return PostgresStore(url + settings, opts=opts, clock=clock)

    async def sever(self, address: str) -> None:
        """Terminate all store connections to the database, which only the current test uses."""
        await self._execute(address, _SEVER)

    @contextlib.asynccontextmanager
    async def caller(self, address: str, kind: JoinKind) -> AsyncIterator[Caller]:
        """Yield an application transaction, on a separate engine with its own table."""
        where, schema = self._at(address)
        await self._execute(
            address, f'CREATE TABLE IF NOT EXISTS "{schema}_caller".written (value text NOT NULL)'
        )
        insert = text(f'INSERT INTO "{schema}_caller".written VALUES (:value)')  # noqa: S608
        if kind.startswith("Async"):
            engine = create_async_engine(
                "postgresql+asyncpg://", async_creator=lambda: _connect(where)
            )
            try:
                connection: Any = (
                    AsyncSession(engine) if kind == "AsyncSession" else engine.connect()
                )
                async with connection as subject:
                    await subject.execute(text("SELECT 1"))
                    yield _Caller(subject, insert)
            finally:
                await engine.dispose()
        else:
            sync_engine = create_engine(
                "postgresql+psycopg://", creator=lambda: psycopg.connect(where)
            )
            try:
                sync: Any = Session(sync_engine) if kind == "Session" else sync_engine.connect()
                with sync as subject:
                    subject.execute(text("SELECT 1"))
                    yield _Caller(subject, insert)
            finally:
                sync_engine.dispose()

    async def written(self, address: str) -> list[str]:
        """Return the values in the application's table."""
        url, schema = self._at(address)
        connection = await _connect(url)
        try:
            rows = await connection.fetch(
                f'SELECT value FROM "{schema}_caller".written ORDER BY value'  # noqa: S608
            )
        finally:
            await connection.close()
        return [value for (value,) in rows]

    def raw(
        self, address: str, workload: RawWorkload
    ) -> AbstractAsyncContextManager[RawRun] | None:
        """Return a runner for the benchmark baseline, which uses plain asyncpg on the tables."""
        url, schema = self._at(address)
        return raw_run(workload, url, schema, encode_payload(BENCH_PAYLOAD), BENCH_PAGE)

    def _claim_database(self) -> None:
        """Reserve the first database that no other process is using, creating it if needed."""
        numbers = itertools.count(1)
        while not self._database:
            name = _DATABASE.format(next(numbers))
            self._make_database(name)
            claiming = psycopg.connect(self._at(name)[0], autocommit=True)
            if claiming.execute(_CLAIM).fetchone() == (True,):
                atexit.register(claiming.close)
                self._database = name
            else:
                claiming.close()

    def _make_database(self, name: str) -> None:
        with contextlib.closing(psycopg.connect(dsn(self.url), autocommit=True)) as connection:
            if connection.execute(_IS_THERE, (name,)).fetchone() == (False,):
                # Another process may be creating it at the same time.
                with contextlib.suppress(errors.DuplicateDatabase, errors.UniqueViolation):
                    connection.execute(_MAKE.format(name).encode())

    def _at(self, address: str) -> tuple[str, str]:
        """Split an address into its database URL and its schema."""
        database, _, schema = address.partition("/")
        parts = urlsplit(dsn(self.url))
        # libpq prefers `dbname` to the path, and would connect to the application's database.
        query = "&".join(each for each in parts.query.split("&") if not each.startswith("dbname="))
        return f"postgresql://{parts.netloc}/{database}?{query}".removesuffix("?"), schema

    async def _execute(self, address: str, *statements: str) -> None:
        connection = await _connect(self._at(address)[0])
        try:
            for statement in statements:
                await connection.execute(statement)
        finally:
            await connection.close()


async def _connect(url: str) -> asyncpg.Connection:
    """Connect with asyncpg, which rejects some of libpq's parameters unless they are translated."""
    translated, parameters = for_asyncpg(url)
    return await asyncpg.connect(translated, **parameters.arguments)


class _Caller(Caller):
    def __init__(self, subject: Any, insert: Any) -> None:
        self.subject = subject
        self._insert = insert

    async def write(self, value: str) -> None:
        await _finish(self.subject.execute(self._insert, {"value": value}))

    async def commit(self) -> None:
        await _finish(self.subject.commit())

    async def rollback(self) -> None:
        await _finish(self.subject.rollback())

    async def use_snapshot(self) -> bool:
        for statement in _SNAPSHOT:
            await _finish(self.subject.execute(statement))
        return True


async def _finish(result: object) -> None:
    if inspect.isawaitable(result):
        await result
