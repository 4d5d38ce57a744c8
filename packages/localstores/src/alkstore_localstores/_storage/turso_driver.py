"""The Turso driver, built on pyturso. Requires the `turso` extra."""

from __future__ import annotations

import contextlib
import os
import sys
from typing import TYPE_CHECKING, Any, NamedTuple

import turso
from turso._turso import PyTursoStatusCode as _Status

from alkstore_core.sql.drivers.dbapi import Fault
from alkstore_localstores._storage.drivers import BUSY_SECONDS
from alkstore_localstores._storage.process_locks import access_lock, opening_lock

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from alkstore_core.sql.drivers.dbapi import Connection, Cursor

_BEGINS = frozenset({"BEGIN", "BEGIN IMMEDIATE"})

# A prepared statement is cached only if it has parameters, or is one of these, which every
# transaction runs.
_TRANSACTIONS = _BEGINS | {"COMMIT", "ROLLBACK"}

# How long `close` waits for each lock before it leaves the checkpoint to another connection.
_CLOSE_SECONDS = 0.5

_MULTIPROCESS = "multiprocess_wal"
_BUSY = "Busy"

# Errors that indicate a damaged file or a disk problem, by exception name and by message.
_LOST_KINDS = frozenset({"Corrupt", "DatabaseFull", "IoError", "NotAdb", "Readonly"})
_LOST = ("I/O error", "readonly", "Corrupt", "not a database", "Invalid page")


class TursoError(Exception):
    """A copy of a pyturso error without its traceback.

    The traceback refers to the connection. Keeping it would keep the connection alive, and with it
    Turso's file locks, for as long as anyone held the error.
    """

    def __init__(self, text: str, fault: Fault) -> None:
        super().__init__(text)
        self.fault = fault


class TursoConnection:
    """A Turso connection that releases its locks on close and converts panics to errors.

    It caches prepared statements and bypasses pyturso's cursors, which prepare a statement twice
    per execution. That needs pyturso's private API, so the extra pins an exact release.
    """

    def __init__(self, path: str, features: str | None) -> None:
        self.release: Callable[[], None] | None = None
        self._prepared: dict[str, Any] = {}
        connection = _call_driver(lambda: turso.connect(path, experimental_features=features))
        self._connection: Any = connection._conn  # noqa: SLF001 - see above

    @property
    def in_transaction(self) -> bool:
        """Whether a transaction is open. True if that cannot be determined."""
        try:
            return not _call_driver(self._connection.get_auto_commit)
        except TursoError:
            # Assume that a transaction is open. The caller then rolls back, and discards the
            # connection if the rollback fails too.
            return True

    def execute(self, sql: str, parameters: Sequence[Any] = (), /) -> Cursor:
        """Execute a statement and fetch all its rows, so that it does not stay active."""
        finished: Cursor = _call_driver(lambda: self._execute(sql, tuple(parameters)))
        return finished

    def close(self) -> None:
        """Close the connection, then release its file locks. Idempotent."""
        self._close(checkpoint=True)

    def _close(self, *, checkpoint: bool) -> None:
        connection, self._connection = self._connection, None
        release, self.release = self.release, None
        try:
            if connection is not None:
                _call_driver(self._finalize_all)
                if checkpoint:
                    _call_driver(connection.close)
        finally:
            # Turso releases its file locks only when the connection object is freed.
            del connection
            if release is not None:
                release()

    def _execute(self, sql: str, parameters: tuple[Any, ...]) -> _Finished:
        kept = bool(parameters) or sql in _TRANSACTIONS
        # Take the statement out of the cache while it runs, so that it is not reused if it fails.
        statement = self._prepared.pop(sql, None) or self._connection.prepare_single(sql)
        try:
            if parameters:
                statement.bind(parameters)
            finished = _rows(statement) if statement.columns() else _count(statement)
            statement.reset()
        except BaseException:
            kept = False
            raise
        finally:
            if kept:
                self._prepared[sql] = statement
            else:
                statement.finalize()
        return finished

    def _finalize_all(self) -> None:
        prepared, self._prepared = self._prepared, {}
        for statement in prepared.values():
            statement.finalize()


class SharedTursoConnection(TursoConnection):
    """A multi-process connection that opens, runs transactions and closes under `access_lock`.

    Turso's own locks are not enough. A process that opens the file during another's commit can
    lose that commit or corrupt the file. Overlapping transactions, even reads, can abort the
    process with "reader slot released by non-owner".
    """

    def __init__(self, path: str) -> None:
        self._path = path
        self._lock: contextlib.ExitStack | None = None
        with self._acquire(BUSY_SECONDS):
            super().__init__(path, _MULTIPROCESS)

    def execute(self, sql: str, parameters: Sequence[Any] = (), /) -> Cursor:
        """Execute a statement, and keep the lock for as long as a transaction is open."""
        # Core's `Runner` retries a busy BEGIN, and checks for deadlines and cancellation meanwhile.
        lock = self._lock or self._acquire(0 if sql in _BEGINS else BUSY_SECONDS)
        try:
            return super().execute(sql, parameters)
        finally:
            self._lock = lock if self.in_transaction else None
            if self._lock is None:
                lock.close()

    def close(self) -> None:
        """Close the connection, then release its file locks. Idempotent."""
        if self._connection is None:
            return
        lock, self._lock = self._lock, None
        directory = os.path.dirname(self._path)  # noqa: PTH120
        if lock is not None:
            # Do not wait for the directory: a process that holds it may be waiting for our lock.
            with lock, opening_lock(directory, 0) as is_held:
                self._close(checkpoint=is_held)
            return
        with contextlib.ExitStack() as held:
            if held.enter_context(opening_lock(directory, _CLOSE_SECONDS)):
                with contextlib.suppress(TursoError, OSError):
                    lock = held.enter_context(self._acquire(_CLOSE_SECONDS))
            # Without a checkpoint, the commits are still durable in the write-ahead log.
            self._close(checkpoint=lock is not None)

    def _acquire(self, timeout: float) -> contextlib.ExitStack:
        """Take `access_lock`. Closing the returned stack releases it."""
        lock = contextlib.ExitStack()
        try:
            lock.enter_context(access_lock(self._path, timeout))
        except TimeoutError as error:
            raise TursoError(str(error), Fault.BUSY) from None
        return lock


class _Finished(NamedTuple):
    """The result of an executed statement."""

    rows: list[Any]
    rowcount: int

    def fetchall(self) -> list[Any]:
        return self.rows


def _rows(statement: Any) -> _Finished:
    rows = []
    while (status := statement.step()) != _Status.Done:
        if status == _Status.Row:
            rows.append(statement.row())
        else:
            statement.run_io()
    return _Finished(rows, -1)


def _count(statement: Any) -> _Finished:
    while (result := statement.execute()).status == _Status.Io:
        statement.run_io()
    return _Finished([], int(result.rows_changed))


class TursoDbapi:
    """The Turso driver."""

    is_turso = True

    def connect(self, path: str, release: Callable[[], None], *, multiprocess: bool) -> Connection:
        """Connect to a file, with durable commits."""
        connection = SharedTursoConnection(path) if multiprocess else TursoConnection(path, None)
        try:
            connection.execute(f"PRAGMA busy_timeout={int(BUSY_SECONDS * 1000)}")
            connection.execute("PRAGMA synchronous=FULL")
            if sys.platform == "darwin":
                # On macOS, a plain fsync leaves the data in the drive's cache.
                connection.execute("PRAGMA fullfsync=ON")
            if multiprocess:
                # If another program holds Turso's write lock, waiting inside Turso would keep
                # `access_lock` and so block every reader. Core's `Runner` retries instead.
                connection.execute("PRAGMA busy_timeout=0")
        except BaseException:
            connection.close()
            raise
        connection.release = release
        return connection

    def classify(self, error: BaseException | None) -> Fault:
        """Return the classification that was stored in a `TursoError`."""
        return error.fault if isinstance(error, TursoError) else Fault.STATEMENT


def _call_driver(action: Callable[[], Any]) -> Any:
    """Call `action`, and replace any error or panic with a `TursoError`."""
    try:
        return action()
    except Exception as error:  # noqa: BLE001 - some of pyturso's errors are no DB-API errors
        failure = TursoError(f"{type(error).__name__}: {error}", _fault(error))
    except BaseException as panic:
        if type(panic).__name__ != "PanicException":
            raise
        failure = TursoError(f"Turso panicked: {panic}", Fault.CONNECTION)
    # Raise outside the `except` block, so that the original error is not kept as its context.
    raise failure


def _fault(error: Exception) -> Fault:
    # pyturso wraps some errors in its own exception types: those from connecting, but not those
    # from executing. So look at the type of the error and of its `__context__`.
    kinds = {type(error).__name__, type(error.__context__).__name__}
    if _BUSY in kinds:
        return Fault.BUSY
    text = str(error)
    lost = not kinds.isdisjoint(_LOST_KINDS) or any(word in text for word in _LOST)
    return Fault.CONNECTION if lost else Fault.STATEMENT
