"""An in-memory SQLite connection and the write lock that its stores share."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import sqlite3
import threading
import weakref
from typing import TYPE_CHECKING, Final, Protocol, TypeVar

from sqlalchemy.dialects import sqlite

from alkstore_core import DatabaseError
from alkstore_core.errors import AlkstoreError
from alkstore_core.slot import WriterSlot
from alkstore_core.sql.drivers.compile import drive
from alkstore_core.sql.drivers.faults import refused
from alkstore_core.sql.drivers.sqlite_wal import check_version
from alkstore_core.sql.op import Result
from alkstore_core.sql.tables import ddl
from alkstore_core.support.failed_writes import not_written

if TYPE_CHECKING:
    from collections.abc import Generator, Iterator

    from alkstore_core.hub import Hub
    from alkstore_core.slot import Lease
    from alkstore_core.spi import Topic
    from alkstore_core.sql.drivers.compile import Request

T = TypeVar("T")

BUSY_TIMEOUT: Final = 5.0
"""Seconds that a write waits for the write lock before raising `DatabaseError`."""


class Client(Protocol):
    """A store that uses the database."""

    hub: Hub


class Transaction(Protocol):
    """What the database needs from its open transaction."""

    def park(self) -> None:
        """Roll back the transaction's writes for now. Its next call replays them."""


class MemDatabase:
    """An in-memory database that stores share through `MemStore(database=...)`.

    The data lives as long as this object. Stores that are open on it at the same time must use the
    same event loop. Its methods are internal to the engine.
    """

    def __init__(self) -> None:
        self._connection: sqlite3.Connection | None = None
        self._slot = WriterSlot(BUSY_TIMEOUT)
        self._clients: weakref.WeakSet[Client] = weakref.WeakSet()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._attaching = threading.Lock()
        self.transaction: Transaction | None = None
        """The open transaction, if any."""

    # -- clients --------------------------------------------------------------------------

    def attach(self, client: Client) -> None:
        """Register an open store. The first one creates the tables.

        Raises:
            DatabaseError: stores of another event loop are open on it.

        """
        loop = asyncio.get_running_loop()
        # Without the lock, two threads could both find no open store, and each make its own event
        # loop the database's loop.
        with self._attaching:
            if self._loop is not None and self._loop.is_closed():
                self._abandon()
            if not self._clients:
                self._loop = loop
            elif self._loop is not loop:
                raise DatabaseError(
                    "stores of another event loop are open on this MemDatabase: close them there "
                    "first, or give each loop a MemDatabase of its own"
                )
            if self._connection is None:
                self._connection = _connect()
                # Close explicitly: Python warns when it garbage-collects an open connection.
                self._discard = weakref.finalize(self, self._connection.close)
            self._clients.add(client)

    def detach(self, client: Client) -> None:
        """Unregister a store."""
        self._clients.discard(client)

    def serves(self, client: Client) -> bool:
        """Return whether the client's store is open on this database."""
        return client in self._clients

    def discard(self) -> None:
        """Close the connection, which deletes all data."""
        if self._connection is not None:
            self._connection = None
            self._discard()

    def fire(self, topic: Topic, mark: int | None) -> None:
        """Wake the subscribers to `topic` in every store that is open on this database."""
        for client in tuple(self._clients):
            client.hub.fire(topic, mark)

    def _abandon(self) -> None:
        """Forget the stores of a closed event loop, and roll back their open transaction."""
        self._clients.clear()
        self._slot = WriterSlot(BUSY_TIMEOUT)
        if self.transaction is not None:
            self.transaction.park()
            self.transaction = None

    # -- write lock -----------------------------------------------------------------------

    async def acquire(self) -> Lease:
        """Acquire the write lock for a transaction, waiting for other stores.

        Raises:
            DatabaseError: another store's transaction was open for the whole `BUSY_TIMEOUT`.

        """
        with _locked():
            return await self._slot.acquire()

    async def turn(self, *, urgent: bool) -> None:
        """Wait until no transaction is open. Do not await between this call and the write.

        Raises:
            DatabaseError: another store's transaction was open for the whole `BUSY_TIMEOUT`.

        """
        if self._slot.taken:
            with _locked():
                await self._slot.turn("this write", "use its *_tx method", urgent=urgent)

    # -- work -----------------------------------------------------------------------------

    @property
    def connection(self) -> sqlite3.Connection:
        """The database's only connection."""
        if self._connection is None:
            raise DatabaseError("this memory database was discarded when its store closed")
        return self._connection

    def read(self, steps: Generator[Request, Result, T]) -> T:
        """Run a read outside any transaction.

        There is only one connection, so an open transaction is first rolled back to hide its
        writes. That transaction replays them on its next call.
        """
        if self.transaction is not None:
            self.transaction.park()
        with refusals(writes=False):
            return drive(steps, self._execute)

    def write(self, steps: Generator[Request, Result, T]) -> T:
        """Run a write operation in its own transaction. No other transaction may be open."""
        connection = self.connection
        if self.transaction is not None:
            raise DatabaseError("a transaction is open on this memory database: wait until it ends")
        with refusals():
            connection.execute("BEGIN")
            try:
                value = drive(steps, self._execute)
                connection.execute("COMMIT")
            except BaseException:
                if connection.in_transaction:
                    connection.execute("ROLLBACK")
                raise
        return value

    def _execute(self, request: Request) -> Result:
        cursor = self.connection.execute(request.sql, request.arguments)
        return Result(cursor.fetchall(), cursor.rowcount)


@contextlib.contextmanager
def refusals(*, writes: bool = True) -> Iterator[None]:
    """Convert driver errors to `DatabaseError`. In memory, a failed write never commits."""
    try:
        yield
    except AlkstoreError:
        raise
    except Exception as error:
        failure = refused("the memory database", error)
        raise (not_written(failure) if writes else failure) from error


@contextlib.contextmanager
def _locked() -> Iterator[None]:
    try:
        yield
    except DatabaseError as error:
        failure = DatabaseError(f"the memory database is locked: {error}")
        failure.not_written = error.not_written
        raise failure from error


def _connect() -> sqlite3.Connection:
    check_version()
    # The serialization functions are optional, and were off by default before SQLite 3.36.
    if sqlite3.sqlite_version_info < (3, 36) or not hasattr(sqlite3.Connection, "deserialize"):
        return _create()
    connection = _open()
    connection.deserialize(_image())
    return connection


def _create() -> sqlite3.Connection:
    connection = _open()
    for statement in ddl(sqlite.dialect()):
        connection.execute(statement)
    return connection


@functools.cache
def _image() -> bytes:
    """Return a serialized empty database. Copying it is faster than creating the tables."""
    with contextlib.closing(_create()) as connection:
        return connection.serialize()


def _open() -> sqlite3.Connection:
    # Turn off the thread check. Only one event loop uses the connection at a time, but successive
    # loops may run in different threads.
    return sqlite3.connect(
        ":memory:", isolation_level=None, check_same_thread=False, cached_statements=256
    )
