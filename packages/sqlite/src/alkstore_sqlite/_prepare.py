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
from alkstore_core.sql.drivers.fairness import Streak
from alkstore_core.sql.drivers.sqlite_wal import Checkpointer, pragmas
from alkstore_core.sql.joining.owners import is_autocommit
from alkstore_core.support.durations import to_seconds
from alkstore_sqlite._connections import Patience, database_file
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
"""Key in `connection.info`: the file a prepared connection is on."""

BEGIN = "BEGIN IMMEDIATE"

_OUTSIDE = (BEGIN, "PRAGMA busy_timeout=")
"""What is executed before SQLite is in the transaction that SQLAlchemy has begun."""

_KEY = "alkstore_sqlite_key"
_WAIT = "alkstore_sqlite_wait"
_UNBEGUN = "alkstore_sqlite_unbegun"
_PREPARED = "alkstore_sqlite_prepared"

_FALLBACK_PAGES = 65_536
"""Bounds the logs that our checkpoints do not reach: raw connections, attached databases."""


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

    # Checkpoints open the file through `sqlite3`, and two SQLite libraries in one process
    # would drop each other's locks.
    stdlib = target.dialect.loaded_dbapi.Error is sqlite3.Error
    watch_connections(target, synchronous, fallback_pages=_FALLBACK_PAGES if stdlib else 1_000)
    _Writers(target, to_seconds(busy_timeout), checkpoints=stdlib)
    return engine


class _Writers:
    """Begins the transactions of a prepared engine and notices when they end."""

    def __init__(self, engine: Engine, busy_timeout: float, *, checkpoints: bool) -> None:
        self._busy_timeout = busy_timeout
        self._streak = Streak()
        self._queue = WriteQueue(is_async=engine.dialect.is_async)
        self._checkpointer = functools.cache(Checkpointer) if checkpoints else None
        event.listen(engine, "begin", self._begin)
        event.listen(engine, "before_cursor_execute", _begin_again)
        for name in ("checkin", "close", "detach"):
            event.listen(engine, name, self._end)
        # SQLAlchemy's commit and rollback events fire while the lock is still held.
        for name in ("do_commit", "do_rollback"):
            setattr(engine.dialect, name, self._ending(getattr(engine.dialect, name)))

    def _begin(self, connection: Connection) -> None:
        info = connection.info
        info.pop(_UNBEGUN, None)
        alone = is_autocommit(connection)
        _wait_by_itself(connection, self._busy_timeout if alone else 0)
        if alone:
            self._checkpoint(connection)
            return
        _take_from_driver(connection)
        patience = Patience(self._busy_timeout)
        try:
            with self._queue.acquiring(connection.connection.dbapi_connection, self._busy_timeout):
                self._checkpoint(connection)
                _begin_immediate(connection, patience, self._streak)
        except BaseException:
            info[_UNBEGUN] = True
            raise

    def _end(self, dbapi: object, *_: object) -> None:
        if self._queue.holds(dbapi):
            self._streak.give(time.monotonic())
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
    """Begin on a connection whose last BEGIN failed.

    SQLAlchemy stops beginning automatically once a `begin` listener has raised, so every later
    statement would commit by itself.
    """
    if not connection.in_transaction() and connection.info.get(_UNBEGUN):
        connection.begin()


def watch_connections(engine: Engine, synchronous: Synchronous, *, fallback_pages: int = 0) -> None:
    """Set up each new connection of an engine, and never let one run on outside its transaction.

    SQLite may roll a transaction back by itself (a full disk, `ON CONFLICT ROLLBACK`). Without
    the driver's own transactions every later statement would then commit alone, and COMMIT
    would do nothing and report success.
    """

    def on_connecting(dialect: Dialect, record: object, args: Sequence[Any], kw: object) -> None:  # noqa: ARG001
        refuse_inherited(str(args[0]))

    def on_connect(dbapi: DBAPIConnection, record: ConnectionPoolEntry) -> None:
        set_up(dbapi, record, pragmas(synchronous, fallback_pages=fallback_pages))

    def on_close(dbapi: DBAPIConnection, record: ConnectionPoolEntry) -> None:  # noqa: ARG001
        closed(record.info.get(_KEY))

    def on_invalidate(dbapi: DBAPIConnection, record: object, error: object) -> None:  # noqa: ARG001
        _roll_back_first(dbapi)

    def on_execute(connection: Connection, cursor: object, statement: str, *rest: object) -> None:  # noqa: ARG001
        if connection.in_transaction() and not statement.startswith(_OUTSIDE):
            check_in_transaction(connection)

    def on_commit(connection: Connection) -> None:
        check_in_transaction(connection)
        try:
            check_unchanged(connection.info.get(FILE, ""), connection.info.get(_KEY))
        except DatabaseError:
            # For SQLAlchemy a commit that fails has ended the transaction all the same.
            with contextlib.suppress(exc.DBAPIError):
                connection.exec_driver_sql("ROLLBACK")
            raise

    event.listen(engine, "handle_error", _end_what_failed)
    event.listen(engine, "do_connect", on_connecting)
    event.listen(engine, "connect", on_connect)
    event.listen(engine, "close", on_close)
    event.listen(engine, "invalidate", on_invalidate)
    event.listen(engine, "before_cursor_execute", on_execute)
    event.listen(engine, "commit", on_commit)


def _end_what_failed(context: ExceptionContext) -> None:
    """Roll a transaction back whose COMMIT failed, as for a deferred foreign key.

    SQLite stays in it, while SQLAlchemy takes it for ended: the file's lock would go into the pool
    with its connection.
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


def _roll_back_first(dbapi: Any) -> None:
    """Undo a connection's transaction before SQLAlchemy, giving the connection up, closes it.

    While a cursor with unread rows is alive, as the frames of a cancelled call keep it, SQLite
    closes only later; until then the transaction would stay open and the file locked.
    """
    driver = getattr(dbapi, "driver_connection", dbapi)
    if isinstance(driver, sqlite3.Connection):
        with contextlib.suppress(sqlite3.Error):
            driver.rollback()
        return
    # The first step of the coroutine queues the call to the connection's thread, before the
    # close that comes next; nobody waits for its answer.
    rollback = driver.rollback()
    with contextlib.suppress(StopIteration, ValueError, RuntimeError):
        rollback.send(None).add_done_callback(asyncio.Future.exception)
    rollback.close()


def check_in_transaction(connection: Connection) -> None:
    """Refuse to go on when SQLite is no longer in the transaction that SQLAlchemy is in.

    Raises:
        DatabaseError: SQLite rolled it back by itself, or somebody ended it behind its back.

    """
    driver = connection.connection.driver_connection
    if not in_transaction(driver) and not is_autocommit(connection):
        raise no_transaction()


def in_transaction(driver: Any) -> bool:
    """Whether SQLite is in a transaction on a driver's connection; not on a closed one."""
    try:
        return driver is not None and bool(driver.in_transaction)
    except (ValueError, sqlite3.ProgrammingError):
        return False


def no_transaction() -> DatabaseError:
    """What is said when a transaction has vanished."""
    return DatabaseError(
        "this transaction is no longer active: SQLite rolled it back after an error, or it was "
        "ended directly on its connection; begin another one"
    )


def set_up(dbapi: DBAPIConnection, record: ConnectionPoolEntry, settings: Sequence[str]) -> None:
    """Make a new connection of a pool one that begins nothing by itself; note its file."""
    dbapi.isolation_level = None
    cursor: Any = dbapi.cursor()
    try:
        for setting in (*settings, "PRAGMA busy_timeout=0"):
            cursor.execute(setting)
        file = record.info[FILE] = database_file(cursor)
        record.info[_KEY] = opened(file)
    finally:
        cursor.close()


def _sync_engine(engine: Engine | AsyncEngine) -> Engine:
    return engine.sync_engine if isinstance(engine, AsyncEngine) else engine


def _wait_by_itself(connection: Connection, seconds: float) -> None:
    """Let SQLite itself wait for the lock: where there is no transaction, nobody else does."""
    if connection.info.get(_WAIT, 0) != seconds:
        connection.exec_driver_sql(f"PRAGMA busy_timeout={int(seconds * 1000)}")
        connection.info[_WAIT] = seconds


def _take_from_driver(connection: Connection) -> None:
    """Setting an isolation level turns the driver's own transactions on again."""
    dbapi: Any = connection.connection.dbapi_connection
    if dbapi is not None and dbapi.isolation_level is not None:
        dbapi.isolation_level = None


def _begin_immediate(connection: Connection, patience: Patience, streak: Streak) -> None:
    while True:
        if pause := streak.pause(time.monotonic()):
            _sleep(connection, pause)
        try:
            connection.exec_driver_sql(BEGIN)
        except exc.DBAPIError as error:
            pause = patience.after(error)
        else:
            streak.take(time.monotonic())
            return
        _sleep(connection, pause)


def _sleep(connection: Connection, seconds: float) -> None:
    if connection.dialect.is_async:
        await_only(asyncio.sleep(seconds))
    else:
        time.sleep(seconds)
