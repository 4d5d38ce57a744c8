"""Configure an application's SQLAlchemy engine for alkstore's transactions."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import sqlite3
import time
from typing import TYPE_CHECKING, Any, TypeVar

from sqlalchemy import Connection, Dialect, Engine, event, exc
from sqlalchemy.ext.asyncio import AsyncEngine
from sqlalchemy.util import await_only

from alkstore_core import DatabaseError
from alkstore_core.sql.drivers.fairness import LockFairness
from alkstore_core.sql.drivers.sqlite_wal import Checkpointer, pragmas
from alkstore_core.sql.joining.owners import is_autocommit
from alkstore_core.support.durations import to_seconds
from alkstore_sqlite._connections import BusyRetry, database_file
from alkstore_sqlite._forks import check_unchanged, closed, opened, refuse_inherited
from alkstore_sqlite._write_queue import WriteQueue
from alkstore_sqlite.opts import Synchronous, check_synchronous

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from datetime import timedelta

    from sqlalchemy.engine.interfaces import DBAPIConnection, ExceptionContext
    from sqlalchemy.pool import ConnectionPoolEntry

AnyEngine = TypeVar("AnyEngine", Engine, AsyncEngine)

FILE = "alkstore_sqlite_file"
"""The `connection.info` key that holds the database path of a prepared connection."""

BEGIN = "BEGIN IMMEDIATE"

_OUTSIDE = (BEGIN, "PRAGMA busy_timeout=")
"""Statements that may run after SQLAlchemy has begun a transaction but before SQLite has."""

_KEY = "alkstore_sqlite_key"
_WAIT = "alkstore_sqlite_wait"
_UNBEGUN = "alkstore_sqlite_unbegun"
_PREPARED = "alkstore_sqlite_prepared"

_FALLBACK_PAGES = 65_536
"""The WAL size in pages at which SQLite checkpoints by itself.

This matters only for logs that we never checkpoint, such as those of attached databases.
"""


def prepare_engine(
    engine: AnyEngine, *, synchronous: Synchronous = "FULL", busy_timeout: float | timedelta = 5.0
) -> AnyEngine:
    """Make every transaction of this engine take SQLite's write lock in turn; return the engine.

    Call it right after `create_engine` or `create_async_engine`, because it only sets up new
    connections. Transactions then start with `BEGIN IMMEDIATE`, so savepoints are reliable and a
    transaction can read before it writes. They wait for the lock in arrival order and regularly
    yield it to other processes. With the isolation level `AUTOCOMMIT` no transaction is begun.
    Preparing an engine twice is the same as once.

    Args:
        engine: a SQLAlchemy engine on SQLite.
        synchronous: `"FULL"` to survive a power cut, `"NORMAL"` to survive only a process crash.
        busy_timeout: seconds that a transaction waits for the lock.

    Raises:
        TypeError: the argument is not a SQLAlchemy engine.
        ValueError: not a SQLite engine, or an option out of its range.

    """
    check_synchronous(synchronous)
    if not isinstance(engine, Engine | AsyncEngine):
        message = f"prepare_engine takes an Engine or AsyncEngine, not {type(engine).__name__}"
        raise TypeError(message)
    target = _sync_engine(engine)
    if target.dialect.name != "sqlite":
        message = f"prepare_engine takes SQLite engines; this one is {target.dialect.name}"
        raise ValueError(message)
    if getattr(target, _PREPARED, False):
        return engine
    setattr(target, _PREPARED, True)

    # Run our own checkpoints only if the engine uses the standard `sqlite3` module. They open the
    # file with that module, and two SQLite libraries in one process would drop each other's locks.
    stdlib = target.dialect.loaded_dbapi.Error is sqlite3.Error
    watch_connections(target, synchronous, fallback_pages=_FALLBACK_PAGES if stdlib else 1_000)
    _Writers(target, to_seconds(busy_timeout), checkpoints=stdlib)
    return engine


class _Writers:
    """Begins the transactions of a prepared engine and notices when they end."""

    def __init__(self, engine: Engine, busy_timeout: float, *, checkpoints: bool) -> None:
        self._busy_timeout = busy_timeout
        self._fairness = LockFairness()
        self._queue = WriteQueue(is_async=engine.dialect.is_async)
        self._checkpointer = functools.cache(Checkpointer) if checkpoints else None
        event.listen(engine, "begin", self._begin)
        event.listen(engine, "before_cursor_execute", _begin_again)
        for name in ("checkin", "close", "detach"):
            event.listen(engine, name, self._end)
        # Wrap the dialect's methods, because SQLAlchemy's commit and rollback events fire too
        # early, while the write lock is still held.
        for name in ("do_commit", "do_rollback"):
            setattr(engine.dialect, name, self._ending(getattr(engine.dialect, name)))

    def _begin(self, connection: Connection) -> None:
        info = connection.info
        info.pop(_UNBEGUN, None)
        alone = is_autocommit(connection)
        _set_busy_timeout(connection, self._busy_timeout if alone else 0)
        if alone:
            self._checkpoint(connection)
            return
        _disable_implicit_transactions(connection)
        retry = BusyRetry(self._busy_timeout)
        try:
            with self._queue.acquiring(connection.connection.dbapi_connection, self._busy_timeout):
                self._checkpoint(connection)
                _begin_immediate(connection, retry, self._fairness)
        except BaseException:
            info[_UNBEGUN] = True
            raise

    def _end(self, dbapi: object, *_: object) -> None:
        if self._queue.holds(dbapi):
            self._fairness.released(time.monotonic())
            self._queue.release()

    def _ending(self, end: Callable[[Any], None]) -> Callable[[Any], None]:
        def end_and_release(dbapi_connection: Any) -> None:
            end(dbapi_connection)
            self._end(getattr(dbapi_connection, "dbapi_connection", dbapi_connection))

        return end_and_release

    def _checkpoint(self, connection: Connection) -> None:
        file = connection.info.get(FILE)
        if not file or self._checkpointer is None or not self._checkpointer(file).due():
            return
        check_unchanged(file, connection.info.get(_KEY))
        if connection.dialect.is_async:
            await_only(self._checkpointer(file).run_in_thread())
        else:
            self._checkpointer(file).run()


def _begin_again(connection: Connection, *_: object) -> None:
    """Begin a transaction before the next statement, if the connection's last BEGIN failed.

    SQLAlchemy stops beginning transactions automatically once a `begin` listener has raised, so
    every later statement would commit by itself.
    """
    if not connection.in_transaction() and connection.info.get(_UNBEGUN):
        connection.begin()


def watch_connections(engine: Engine, synchronous: Synchronous, *, fallback_pages: int = 0) -> None:
    """Configure an engine's new connections, and reject statements after a transaction is lost.

    SQLite may roll back on its own (a full disk, `ON CONFLICT ROLLBACK`). Since the driver's
    implicit transactions are off, each later statement would then commit separately, and the final
    COMMIT would do nothing and report success.
    """

    def on_connecting(dialect: Dialect, record: object, args: Sequence[Any], kw: object) -> None:  # noqa: ARG001
        refuse_inherited(str(args[0]))

    def on_connect(dbapi: DBAPIConnection, record: ConnectionPoolEntry) -> None:
        dbapi.isolation_level = None  # Turn off the driver's implicit transactions.
        settings = pragmas(synchronous, fallback_pages=fallback_pages)
        with contextlib.closing(dbapi.cursor()) as cursor:
            for setting in (*settings, "PRAGMA busy_timeout=0"):
                cursor.execute(setting)
            file = record.info[FILE] = database_file(cursor)
            record.info[_KEY] = opened(file)

    def on_close(dbapi: DBAPIConnection, record: ConnectionPoolEntry) -> None:  # noqa: ARG001
        closed(record.info.get(_KEY))

    def on_execute(connection: Connection, cursor: object, statement: str, *rest: object) -> None:  # noqa: ARG001
        if connection.in_transaction() and not statement.startswith(_OUTSIDE):
            check_in_transaction(connection)

    def on_commit(connection: Connection) -> None:
        check_in_transaction(connection)
        try:
            check_unchanged(connection.info.get(FILE, ""), connection.info.get(_KEY))
        except DatabaseError:
            # SQLAlchemy considers the transaction over after a failed commit, so end it in SQLite
            # too.
            with contextlib.suppress(exc.DBAPIError):
                connection.exec_driver_sql("ROLLBACK")
            raise

    event.listen(engine, "handle_error", _end_what_failed)
    event.listen(engine, "do_connect", on_connecting)
    event.listen(engine, "connect", on_connect)
    event.listen(engine, "close", on_close)
    event.listen(engine, "invalidate", _roll_back_first)
    event.listen(engine, "before_cursor_execute", on_execute)
    event.listen(engine, "commit", on_commit)


def _end_what_failed(context: ExceptionContext) -> None:
    """Roll back after a failed COMMIT, such as a deferred foreign key violation.

    SQLite keeps the transaction open while SQLAlchemy considers it over, so the connection would
    return to the pool still holding the write lock.
    """
    connection = context.connection
    if connection is None or context.statement or context.execution_context:
        return
    if connection.closed or connection.invalidated:
        return
    pooled = connection.connection
    if in_transaction(pooled.driver_connection):
        with contextlib.suppress(sqlite3.Error):
            pooled.rollback()


def _roll_back_first(dbapi: Any, *_: object) -> None:
    """Roll back before SQLAlchemy closes an invalidated connection.

    SQLite defers the close while a cursor has unread rows, and the traceback of a cancelled call
    can keep such a cursor alive. The file would stay locked until then.
    """
    driver = getattr(dbapi, "driver_connection", dbapi)
    if isinstance(driver, sqlite3.Connection):
        with contextlib.suppress(sqlite3.Error):
            driver.rollback()
        return
    # Advancing the coroutine once queues the rollback on aiosqlite's thread, ahead of the close.
    # There is no need to wait for the result.
    rollback = driver.rollback()
    with contextlib.suppress(StopIteration, ValueError, RuntimeError):
        rollback.send(None).add_done_callback(asyncio.Future.exception)
    rollback.close()


def check_in_transaction(connection: Connection) -> None:
    """Check that SQLite is still in the transaction that SQLAlchemy began.

    Raises `DatabaseError` if SQLite rolled it back, or it was ended on the driver's connection.
    """
    driver = connection.connection.driver_connection
    if not in_transaction(driver) and not is_autocommit(connection):
        raise no_transaction()


def in_transaction(driver: Any) -> bool:
    """Return whether a driver connection is open and in a transaction."""
    try:
        return driver is not None and bool(driver.in_transaction)
    except (ValueError, sqlite3.ProgrammingError):
        return False


def no_transaction() -> DatabaseError:
    """Return the error for a transaction that ended unexpectedly."""
    return DatabaseError(
        "this transaction is no longer active: SQLite rolled it back after an error, or it was "
        "ended directly on its connection; begin another one"
    )


def _sync_engine(engine: Engine | AsyncEngine) -> Engine:
    return engine.sync_engine if isinstance(engine, AsyncEngine) else engine


def _set_busy_timeout(connection: Connection, seconds: float) -> None:
    """Set how long SQLite itself waits for the write lock.

    Only autocommit mode needs this wait, because there we send no BEGIN that we could retry.
    """
    if connection.info.get(_WAIT, 0) != seconds:
        connection.exec_driver_sql(f"PRAGMA busy_timeout={int(seconds * 1000)}")
        connection.info[_WAIT] = seconds


def _disable_implicit_transactions(connection: Connection) -> None:
    """Turn off the driver's implicit transactions again.

    SQLAlchemy turns them back on whenever it sets an isolation level.
    """
    dbapi: Any = connection.connection.dbapi_connection
    if dbapi is not None and dbapi.isolation_level is not None:
        dbapi.isolation_level = None


def _begin_immediate(connection: Connection, retry: BusyRetry, fairness: LockFairness) -> None:
    while True:
        if pause := fairness.pause(time.monotonic()):
            _sleep(connection, pause)
        try:
            connection.exec_driver_sql(BEGIN)
        except exc.DBAPIError as error:
            pause = retry.after(error)
        else:
            fairness.acquired(time.monotonic())
            return
        _sleep(connection, pause)


def _sleep(connection: Connection, seconds: float) -> None:
    if connection.dialect.is_async:
        await_only(asyncio.sleep(seconds))
    else:
        time.sleep(seconds)
