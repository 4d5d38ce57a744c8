"""Identifies a store's database, so that the store never writes to another."""

from __future__ import annotations

import asyncio
import contextlib
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import asyncpg
from sqlalchemy import exc
from sqlalchemy.util import await_only

from alkstore_core import DatabaseError, InvalidArgument
from alkstore_core.sql.drivers.compile import Request
from alkstore_core.sql.drivers.faults import refused
from alkstore_core.sql.joining.adapters import Adapter, SqlAlchemyAdapter
from alkstore_core.sql.tables import jobs
from alkstore_core.support.coroutines import run_blocking

if TYPE_CHECKING:
    from concurrent.futures import Future

    from sqlalchemy import Connection

    from alkstore_postgres._connection.pool import Connections

# The schema name is in hexadecimal, which needs no quoting in any driver's parameter style.
_IDENTIFY: Final = (
    "SELECT current_database()::text, pg_database.oid::bigint, pg_class.oid::bigint, "
    "(extract(epoch FROM pg_postmaster_start_time()) * 1000000)::bigint "
    "FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace, pg_database "
    "WHERE datname = current_database() "
    "AND nspname = convert_from(decode('{}', 'hex'), 'UTF8') AND relname = '{}'"
)


class _Identity(NamedTuple):
    database: str
    database_oid: int
    table_oid: int
    server_started: int

    def matches(self, other: _Identity) -> bool:
        """Return whether both identities describe the same database.

        Either the OIDs or the server's start time must match: a restart changes only the start
        time, and restoring a dump changes only the OIDs.
        """
        return self.database == other.database and (
            (self.database_oid, self.table_oid) == (other.database_oid, other.table_oid)
            or self.server_started == other.server_started
        )


class Home:
    """Identifies the database that holds a store's tables, and checks connections against it.

    A restart or a restore changes the identity, so it is read again before a connection is
    rejected.
    """

    def __init__(self, connections: Connections, schema: str, timeout: float) -> None:
        """Bind to the store's event loop. Create instances with `of`, which reads the identity."""
        self.schema = schema
        self._connections = connections
        self._timeout = timeout
        self._loop = asyncio.get_running_loop()
        self._sql = _IDENTIFY.format(schema.encode().hex(), jobs.name)
        self._cache_key = f"alkstore_postgres_home:{schema}"
        self._identity: _Identity
        self._reading: Future[None] | None = None

    @classmethod
    async def of(cls, connections: Connections, schema: str, time_limit: float) -> Home:
        """Read the identity of a pool's database, waiting at most `time_limit` seconds.

        Raises:
            DatabaseError: The schema has no tables.

        """
        home = cls(connections, schema, time_limit)
        lease = await connections.take()
        try:
            row = await lease.raw.fetchrow(home._sql, timeout=time_limit)
        except BaseException as error:
            # The connection may still be receiving the result, so it cannot be reused.
            await lease.discard()
            if isinstance(error, asyncpg.PostgresError | asyncpg.InterfaceError | OSError):
                raise refused("the database", error) from error
            raise
        await lease.give_back()
        if row is None:
            raise DatabaseError(f"the database has no tables in the schema {schema!r}")
        home._identity = _Identity(*row)
        return home

    async def verify(self, adapter: Adapter, cache: dict[str, Any]) -> None:
        """Check that an application's connection leads to the store's database.

        Raises:
            InvalidArgument: It leads to another database.

        """
        if cache.get(self._cache_key) == self._identity:
            return
        rows = (await adapter.execute(Request(self._sql, (), gives_rows=True))).rows
        found = _Identity(*rows[0]) if rows else None
        if found is not None and not self._identity.matches(found):
            if adapter.is_async:
                await self._refresh()
            elif adapter.dialect.is_async:
                await_only(self._refresh())
            else:
                self._refresh_blocking()
        if found is None or not self._identity.matches(found):
            raise InvalidArgument(
                f"the joined connection is on another database, or its schema {self.schema!r} is "
                "not the one that this store uses"
            )
        cache[self._cache_key] = self._identity

    async def owns(self, adapter: Adapter, *, again: bool) -> bool:
        """Return whether an application's connection leads to exactly this server and database.

        This is stricter than `verify`, which also accepts a cloned or identically set up server,
        because such a server has the same OIDs.
        """
        cache, key = adapter.cache, f"alkstore_postgres_seen:{self.schema}"
        if adapter.dialect.name == "postgresql" and (again or cache.get(key) is None):
            rows = (await adapter.execute(Request(self._sql, (), gives_rows=True))).rows
            cache[key] = _Identity(*rows[0]) if rows else None
        return cache.get(key) == self._identity

    async def identify(self) -> None:
        """Read the identity again, because a restart or a failover changes it."""
        try:
            await self._refresh()
        except (asyncpg.PostgresError, asyncpg.InterfaceError, OSError) as error:
            raise refused("the database", error) from error

    def check(self, connection: Connection) -> None:
        """Check that a SQLAlchemy connection, on any driver, leads to the store's database.

        Raises:
            InvalidArgument: It leads to another database.

        """
        if connection.dialect.name != "postgresql":
            raise InvalidArgument(
                f"the joined connection is on {connection.dialect.name}, but this store is on "
                "Postgres"
            )
        try:
            run_blocking(self.verify(SqlAlchemyAdapter(connection, self.check), connection.info))
        except exc.SQLAlchemyError as error:
            raise refused("the joined transaction", error) from error

    async def _refresh(self) -> None:
        await asyncio.shield(asyncio.wrap_future(self._start_reading()))

    def _refresh_blocking(self) -> None:
        reading = self._start_reading()
        with contextlib.suppress(RuntimeError):
            if asyncio.get_running_loop() is self._loop:
                # The read runs on this event loop, so blocking here would keep it from finishing. A
                # later call will see the new identity.
                return
        reading.result(self._timeout)

    def _start_reading(self) -> Future[None]:
        if self._reading is None or self._reading.done():
            self._reading = asyncio.run_coroutine_threadsafe(self._read(), self._loop)
        return self._reading

    async def _read(self) -> None:
        # The transactions that wait for this read may hold all of the pool's connections.
        async with (
            asyncio.timeout(self._timeout),
            self._connections.borrow() as connection,
            connection.transaction(),
        ):
            row = await connection.fetchrow(self._sql)
        if row is not None:
            self._identity = _Identity(*row)
