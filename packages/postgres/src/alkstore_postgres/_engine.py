"""The engine: which connection runs what."""

from __future__ import annotations

import asyncio
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import Double, cast, extract, func, select
from sqlalchemy.dialects.postgresql import asyncpg as asyncpg_dialect

from alkstore_core import DatabaseError
from alkstore_core.sql.drivers.compile import Compiler
from alkstore_core.sql.engine import SqlEngine
from alkstore_core.sql.op import Mode, Op
from alkstore_postgres._adapters import adapt
from alkstore_postgres._connection.dedicated import connect_like
from alkstore_postgres._connection.driver import AutoDriver
from alkstore_postgres._connection.hosts import Servers, check_server
from alkstore_postgres._connection.pool import GRACE, NAME, Connections, own_engine
from alkstore_postgres._connection.urls import application_name, describe, places
from alkstore_postgres._diagnosis import diagnose
from alkstore_postgres._identity import Home
from alkstore_postgres._indexes import OPEN_WAIT_S, build_or_warn, missing_indexes
from alkstore_postgres._notify.catch_up import CatchUp
from alkstore_postgres._notify.notifier import Notifier, notify_committed
from alkstore_postgres._notify.polling import PollingSignals, look
from alkstore_postgres._notify.rechecks import Rechecks
from alkstore_postgres._notify.signals import PostgresSignals
from alkstore_postgres._ops.batches import BATCHING
from alkstore_postgres._schema import ensure_schema, records_gate
from alkstore_postgres._session import STEPWISE, JoinedSession, PostgresSession
from alkstore_postgres._transactions import Transactions

if TYPE_CHECKING:
    from collections.abc import Awaitable, Iterable, Sequence

    import asyncpg
    from sqlalchemy import Connection
    from sqlalchemy.ext.asyncio import AsyncEngine

    from alkstore_core import Clock, Finding
    from alkstore_core.spi import Topic, TxSession
    from alkstore_core.sql.joining.adapters import Adapter
    from alkstore_core.sql.op import Driver
    from alkstore_core.sql.records_gate import RecordsGate
    from alkstore_postgres._notify.polling import Seen
    from alkstore_postgres.opts import PostgresOpts

NOTIFY_LIMIT: Final = 7999
"""Bytes: the server refuses 8,000."""

# Shared, so that a process compiles each statement once, however many stores it opens.
_compiler: Final = Compiler(asyncpg_dialect.dialect())  # type: ignore[no-untyped-call]

READ_CLOCK = select(cast(extract("epoch", func.clock_timestamp()), Double))


def read_now() -> Op[float]:
    """The time that stamps and judges everything."""
    return float((yield READ_CLOCK, {}).rows[0][0])


class PostgresEngine(SqlEngine):
    """One schema of a database, used by this process through one pool."""

    single_writer = False
    notify_limit = NOTIFY_LIMIT

    def __init__(self, target: str | AsyncEngine, opts: PostgresOpts, clock: Clock | None) -> None:
        """Prepare; nothing is opened before `open`."""
        self.schema: str = opts.schema
        self.busy_timeout = opts.pool_timeout
        self.clock = clock
        self._target = target
        self._opts = opts
        self._describe = describe(target) if isinstance(target, str) else "Postgres database"
        self._compiler = _compiler.for_schema(opts.schema)
        self.signals: PostgresSignals | PollingSignals = self._wakes()
        self._connections: Connections
        self._driver: AutoDriver
        self._notifier: Notifier
        self._transactions: Transactions | None = None
        self._home: Home
        self._records_gate: RecordsGate | None = None
        self._index_build: asyncio.Task[None] | None = None
        self._rechecks = Rechecks(self.signals)

    async def open(self) -> None:
        """Connect and make or check the schema; on failure nothing is left behind.

        Raises:
            DatabaseError: the server cannot be reached, or the schema is another release's.

        """
        own = isinstance(self._target, str)
        engine = (
            own_engine(self._target, self._opts) if isinstance(self._target, str) else self._target
        )
        patience = self._patience() if own else None
        self._connections = Connections(
            engine, self._opts, self._describe, own=own, patience=patience
        )
        try:
            await self._prepare()
        except BaseException:
            await self._stop_index_build()
            await self._connections.close()
            raise

    async def close(self) -> None:
        """Finish accepted calls, then give up every connection of ours. Idempotent."""
        await self.signals.end()
        self._rechecks.close()
        await self._stop_index_build()
        if self._transactions is not None:
            await self._driver.close()
            await self._notifier.close()
            self._transactions.close()
            self._transactions = None
            await self._connections.close()

    def reset_after_fork(self) -> bool:
        """Start over in a forked child, unless the connection pool is the application's."""
        if not isinstance(self._target, str):
            return False
        PostgresEngine.__init__(self, self._target, self._opts, self.clock)
        return True

    async def begin(self) -> TxSession:
        """Begin on a SQLAlchemy connection, where the caller's own statements can ride along.

        Raises:
            DatabaseError: no connection was free in time, or the server cannot be reached.

        """
        if self._transactions is None:
            raise DatabaseError("the store is not open")
        session = await self._transactions.begin()
        session.defer = self._notifier.defer
        session.records_gate = self._records_gate
        return session

    async def now(self) -> int:
        """The database's time, or the injected clock's."""
        return int(await self.precise_now())

    async def precise_now(self) -> float:
        """Return `now` with its fraction of a second."""
        known = self.read_clock()
        return await self._driver.run(Mode.READ, read_now) if known is None else known

    def read_clock(self) -> int | None:
        """Whole unix seconds of an injected clock; `None`: the database shall look at its own."""
        return None if self.clock is None else self.clock.now()

    def check_joinable(self, connection: Connection) -> None:
        """Refuse connections to anything but this store's tables."""
        self._home.check(connection)

    def adapt_connection(self, raw: object, managed: Connection | None) -> Adapter | None:
        """Return the adapter for an application's connection, if its driver is supported."""
        return adapt(raw, managed, self._home)

    def joined_session(self, driver: Driver) -> PostgresSession:
        """Return a session whose wakes are sent with or after the caller's commit."""
        session = JoinedSession(self.schema, driver, _wake_nobody, defer=self._notifier.defer)
        session.records_gate = self._records_gate
        return session

    async def diagnose(self) -> Iterable[Finding]:
        """What an operator should know about this database."""
        return await self._driver.run(Mode.READ, diagnose, self._opts.schema)

    async def _prepare(self) -> None:
        opts = self._opts
        options: dict[str, Any] = {
            "timeout": opts.statement_timeout,
            "describe": self._describe,
        }
        self._driver = AutoDriver(
            self._connections,
            self._compiler,
            self.read_clock,
            schema=opts.schema,
            stepwise=STEPWISE | {diagnose, look, missing_indexes, notify_committed, read_now},
            merges=BATCHING,
            **options,
        )
        engine, patience = self._connections.engine, self._connections.patience
        if patience is not None:
            patience += opts.statement_timeout + GRACE
        await check_server(engine, self._describe, patience)
        revision = await ensure_schema(engine, opts.schema, migrate=opts.migrate, patience=patience)
        self._records_gate = records_gate(opts.schema, revision)
        self._home = await Home.of(self._connections, opts.schema, opts.statement_timeout + GRACE)
        if opts.migrate and self._records_gate is None:
            await self._start_index_build()
        self._notifier = Notifier(partial(self._driver.run_inline, notify_committed))
        signals = self.signals
        self.auto = PostgresSession(
            opts.schema,
            self._driver,
            self.signals.fire,
            in_transaction=False,
            on_cut=self._rechecks.after_cut,
            on_claim=signals.cooldown.claimed if isinstance(signals, PostgresSignals) else None,
            defer=self._notifier.defer,
        )
        self.auto.records_gate = self._records_gate
        self._transactions = Transactions(
            self._connections,
            self._compiler,
            self.read_clock,
            self.signals.fire,
            schema=opts.schema,
            **options,
        )

    async def _start_index_build(self) -> None:
        if await self._driver.run(Mode.READ, missing_indexes, self.schema):
            building = build_or_warn(self._connect_directly, self.schema)
            self._index_build = asyncio.create_task(building, name="alkstore index build")
            await asyncio.wait([self._index_build], timeout=OPEN_WAIT_S)

    async def _stop_index_build(self) -> None:
        if self._index_build is not None and self._index_build.cancel():
            await asyncio.wait([self._index_build])

    async def _connect_directly(self) -> asyncpg.Connection:
        if not self._opts.pgbouncer:
            return await connect_like(self._connections.engine)
        if self._opts.listen_url is None:
            raise DatabaseError("cannot build indexes through a pooler in transaction mode")
        return await self._connect_listener()

    def _wakes(self) -> PostgresSignals | PollingSignals:
        opts = self._opts
        if opts.poll_interval is not None:
            return PollingSignals(self._look, opts.poll_interval, self._describe)
        return PostgresSignals(
            opts.schema,
            self._connect_listener,
            catch_up=CatchUp(self._compiler),
            describe=self._describe,
            connect_timeout=opts.connect_timeout * self._servers_to_try(opts.listen_url),
            name=f"{self._name()} listener",
        )

    def _patience(self) -> float:
        opts = self._opts
        return opts.pool_timeout + opts.connect_timeout * self._servers_to_try() + GRACE

    def _servers_to_try(self, url: str | None = None) -> int:
        where = url or self._target
        return max(len(places(where)), 1) if isinstance(where, str) else 1

    def _name(self) -> str:
        own = application_name(self._target) if isinstance(self._target, str) else None
        return own or NAME

    def _look(self, topics: Sequence[Topic]) -> Awaitable[Seen]:
        return self._driver.run(Mode.READ, look, topics)

    async def _connect_listener(self) -> asyncpg.Connection:
        opts = self._opts
        if opts.listen_url is not None:
            servers = Servers(opts.listen_url, timeout=opts.connect_timeout)
            connection = await servers.connect()
            try:
                await self._home.check_listener(connection)
            except BaseException:
                connection.terminate()
                raise
            return connection
        if opts.pgbouncer:
            raise DatabaseError(
                "LISTEN does not work through a pooler in transaction mode: give listen_url, the "
                "address behind the pooler, or a poll_interval"
            )
        return await connect_like(self._connections.engine)


def _wake_nobody(topic: Topic, mark: int | None) -> None:
    """The notification does, once the caller has committed."""
