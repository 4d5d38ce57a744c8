"""Connect through a database driver and classify its errors."""

from __future__ import annotations

import sqlite3
import time
from typing import TYPE_CHECKING, Literal, Protocol, TypeVar

from alkstore_core.sql.drivers.dbapi import Fault, retry_pause
from alkstore_core.sql.drivers.sqlite_locks import LockingConnection
from alkstore_core.sql.drivers.sqlite_wal import pragmas
from alkstore_localstores.errors import BINDING_SETUP_FAILED, LocalStoreError

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core.sql.drivers.dbapi import Connection

T = TypeVar("T")

DriverName = Literal["sqlite3", "turso"]

BUSY_SECONDS = 5.0
"""How long a call waits for another process's lock before it fails."""


class Dbapi(Protocol):
    """A database driver: `sqlite3` or Turso."""

    is_turso: bool

    def connect(self, path: str, release: Callable[[], None], *, multiprocess: bool) -> Connection:
        """Connect to an existing file in WAL and autocommit mode, with durable commits.

        When the connection is closed, it calls `release` to drop the caller's locks on the file.
        """

    def classify(self, error: BaseException | None) -> Fault:
        """Classify an error as a busy database, a broken connection or a failed statement."""


class SqliteConnection(LockingConnection):
    """A connection whose `close` also calls `release`, to drop our own locks on the file."""

    release: Callable[[], None] | None = None

    def close(self) -> None:
        """Close the connection, then release its file locks. Idempotent."""
        super().close()
        release, self.release = self.release, None
        if release is not None:
            release()


_LOST = frozenset(
    {
        # READONLY also needs a new connection: one that was opened on a read-only file stays
        # read-only after the file becomes writable.
        sqlite3.SQLITE_READONLY,
        sqlite3.SQLITE_CANTOPEN,
        sqlite3.SQLITE_CORRUPT,
        sqlite3.SQLITE_FULL,
        sqlite3.SQLITE_IOERR,
        sqlite3.SQLITE_NOTADB,
    }
)


class SqliteDbapi:
    """The `sqlite3` module."""

    is_turso = False

    def connect(
        self,
        path: str,
        release: Callable[[], None],
        *,
        multiprocess: bool,  # noqa: ARG002 - SQLite is the same for one process and for many
    ) -> Connection:
        """Connect with SQLite's busy timeout off, because core's `Runner` retries when busy."""
        connection = sqlite3.connect(
            path,
            timeout=0,
            isolation_level=None,
            cached_statements=256,
            factory=SqliteConnection,
        )
        try:
            (mode,) = retry_while_busy(
                lambda: connection.execute("PRAGMA journal_mode=WAL").fetchone(), self
            )
            for setting in pragmas("FULL"):
                connection.execute(setting)
            if mode == "wal":
                retry_while_busy(connection.mark_in_use, self)
        except BaseException:
            connection.close()
            raise
        connection.release = release
        if mode != "wal":
            connection.close()
            raise LocalStoreError(
                BINDING_SETUP_FAILED,
                f"SQLite keeps {path} in journal mode {mode!r} and cannot switch it to WAL",
                context={"file": path},
                hint="put it on a local, writable disk",
            )
        return connection

    def classify(self, error: BaseException | None) -> Fault:
        """Classify an error by its SQLite result code."""
        code = getattr(error, "sqlite_errorcode", None)
        if code is None:
            return Fault.STATEMENT
        primary = code & 0xFF
        if primary == sqlite3.SQLITE_BUSY:
            return Fault.BUSY
        return Fault.CONNECTION if primary in _LOST else Fault.STATEMENT


def retry_while_busy(action: Callable[[], T], dbapi: Dbapi) -> T:
    """Retry `action` while the database is busy, for at most `BUSY_SECONDS`."""
    deadline = time.monotonic() + BUSY_SECONDS
    while True:
        try:
            return action()
        except Exception as error:
            if dbapi.classify(error) is not Fault.BUSY or time.monotonic() >= deadline:
                raise
        time.sleep(retry_pause())
