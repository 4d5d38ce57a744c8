"""A SQLite connection whose locks survive when other code in this process closes its files.

A backup that copies the `-shm` file drops SQLite's write lock as it closes that file, and two
processes then write at once. That lock cannot be repeated as in `sqlite_in_use`, because the two
would exclude each other. So our writers also hold a `flock` on the write-ahead log. Such a lock
belongs to one descriptor, and SQLite has no locks on the log that our descriptor could drop.

Windows has no `flock` and needs none, because its locks belong to one handle.
"""

from __future__ import annotations

import contextlib
import operator
import os
import sqlite3
import weakref
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.sql.drivers.sqlite_in_use import InUse
from alkstore_core.support.platforms import register_at_fork

try:
    import fcntl

    _HAS_FLOCK = True
except ImportError:
    _HAS_FLOCK = False

if TYPE_CHECKING:
    from collections.abc import Callable

BEGIN_WRITE: Final = "BEGIN IMMEDIATE"

_log_locks: weakref.WeakSet[_LogLock] = weakref.WeakSet()


class _LogLock:
    """The lock on a database's log. It does nothing where the log cannot be locked."""

    def __init__(self, path: str) -> None:
        self.acquire: Callable[[], object] = _nothing
        """Take the lock, or raise `BlockingIOError`."""
        self.release: Callable[[], object] = _nothing
        self._close: Callable[[], object] = _nothing
        if not _HAS_FLOCK:
            return
        try:
            descriptor = os.open(f"{os.path.realpath(path)}-wal", os.O_RDONLY)
        except FileNotFoundError:  # The database is not in WAL mode.
            return
        except OSError as error:
            raise _error(sqlite3.SQLITE_CANTOPEN, f"unable to open the log: {error}") from error
        closer = self._close = weakref.finalize(self, os.close, descriptor)
        closer.atexit = False
        _log_locks.add(self)
        self.acquire = partial(fcntl.flock, descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        self.release = partial(fcntl.flock, descriptor, fcntl.LOCK_UN)
        try:
            with contextlib.suppress(BlockingIOError):
                self.acquire()
            self.release()
        except OSError:  # The filesystem has no `flock`.
            self.close()

    def close(self) -> None:
        self.acquire = self.release = _nothing
        self._close()


class LockingConnection(sqlite3.Connection):
    """Holds the log's lock from `execute(BEGIN_WRITE)` until the transaction ends.

    If another connection has that lock, the statement fails as if SQLite were busy.
    """

    def __init__(self, database: str, *args: Any, **options: Any) -> None:
        super().__init__(database, *args, **options)
        self.path = database
        """The database file. Set it after connecting to a URI."""
        self._log_lock: _LogLock | None = None
        self._held: _LogLock | None = None
        self._in_use: InUse | None = None

    def mark_in_use(self) -> None:
        """Keep other processes from deleting the log until this connection closes."""
        self._open_log()
        self._in_use = InUse(self.path)

    def execute(self, sql: str, parameters: Any = (), /) -> sqlite3.Cursor:
        """Execute a statement, which may begin or end a transaction."""
        try:
            if sql == BEGIN_WRITE:
                self._held = self._lock()
                self._held.acquire()
            return super().execute(sql, parameters)
        except BlockingIOError:
            raise _busy() from None
        finally:
            self._release_if_ended()

    def write_alone(self, sql: str, parameters: Any) -> sqlite3.Cursor:
        """Execute one write that commits by itself.

        `map` makes all three calls from C, so that no signal handler runs while the lock is held.
        """
        lock = self._lock()
        write = partial(super().execute, sql, parameters)
        steps: list[Callable[[], Any]] = [lock.acquire, write, lock.release]
        try:
            results: list[Any] = list(map(operator.call, steps))
        except BlockingIOError:
            raise _busy() from None
        except BaseException:
            lock.release()
            raise
        cursor: sqlite3.Cursor = results[1]
        return cursor

    def commit(self) -> None:
        """Commit, and release the log's lock."""
        try:
            super().commit()
        finally:
            self._release_if_ended()

    def rollback(self) -> None:
        """Roll back, and release the log's lock."""
        try:
            super().rollback()
        finally:
            self._release_if_ended()

    def close(self) -> None:
        """Close the connection and release its locks. Idempotent."""
        if self._in_use is not None:
            self._in_use.release()
        super().close()
        self._held = None
        if self._log_lock is not None:
            self._log_lock.close()

    def _lock(self) -> _LogLock:
        if self._log_lock is None:
            self._open_log()
            self._log_lock = _LogLock(self.path)
        return self._log_lock

    def _open_log(self) -> None:
        """Read once. SQLite then creates the log and `-shm`, and keeps them until we close."""
        super().execute("PRAGMA schema_version").fetchall()

    def _release_if_ended(self) -> None:
        if self._held is not None and not self.in_transaction:
            self._held.release()
            self._held = None


def _nothing() -> None:
    pass


def _busy() -> sqlite3.OperationalError:
    return _error(sqlite3.SQLITE_BUSY, "database is locked")


def _error(code: int, message: str) -> sqlite3.OperationalError:
    error = sqlite3.OperationalError(message)
    error.sqlite_errorcode = code
    return error


def _after_fork() -> None:
    """Close the child's descriptors, which would keep a lock after the parent was killed."""
    for lock in _log_locks:
        lock.close()


register_at_fork(after_in_child=_after_fork)
