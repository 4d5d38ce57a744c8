"""Durability settings and safe checkpoints for SQLite files in WAL mode.

SQLite versions with the WAL-reset bug lose commits when a writer restarts the log just after a
checkpoint on another connection has read the log's header: the checkpoint then marks frames of
the new log as copied. On those versions automatic checkpoints are turned off, and `Checkpointer`
runs them while a second connection holds the write lock.

`PRAGMA wal_checkpoint(FULL)` is no substitute: when it cannot get the write lock, it runs without.
"""

from __future__ import annotations

import asyncio
import logging
import os
import sqlite3
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Final

from alkstore_core.errors import DatabaseError
from alkstore_core.sql.drivers.dbapi import retry_pause
from alkstore_core.sql.drivers.sqlite_locks import BEGIN_WRITE, LockingConnection
from alkstore_core.support.platforms import sqlite_uri
from alkstore_core.support.proxies import unproxied

CHECKPOINT_BYTES: Final = 4 * 1024 * 1024
"""Log size at which a checkpoint is due; about the same as SQLite's default."""

RETAINED_BYTES: Final = 16 * 1024 * 1024
"""Size to which SQLite shrinks the log file when it restarts the log."""

_CHECK_SECONDS: Final = 0.01
_BACKOFF_SECONDS: Final = 0.1
_LOCK_SECONDS: Final = 0.05

_WAL_HEADER: Final = 32
_FRAME_HEADER: Final = 24

_log = logging.getLogger("alkstore.sqlite")


def check_version() -> None:
    """Reject a SQLite library that lacks `RETURNING`.

    Raises:
        DatabaseError: the library is older than 3.35.

    """
    if sqlite3.sqlite_version_info < (3, 35):
        raise DatabaseError(
            f"SQLite 3.35 or later is required, but this Python uses {sqlite3.sqlite_version}; "
            "upgrade the SQLite library or install a Python build that bundles a newer one"
        )


def has_reset_bug() -> bool:
    """Return whether the SQLite library is a version with the WAL-reset bug."""
    version = sqlite3.sqlite_version_info
    return not (
        version >= (3, 51, 3) or (3, 50, 7) <= version < (3, 51) or (3, 44, 6) <= version < (3, 45)
    )


def pragmas(synchronous: str, *, fallback_pages: int = 0) -> list[str]:
    """Return the settings for a connection whose owner uses a `Checkpointer`.

    Args:
        synchronous: the value for `PRAGMA synchronous`.
        fallback_pages: the log size at which an affected SQLite still checkpoints by itself;
            0 for never.

    """
    settings = [
        f"PRAGMA synchronous={synchronous}",
        # On macOS a plain fsync leaves the data in the drive's cache. No effect elsewhere.
        "PRAGMA fullfsync=ON",
        f"PRAGMA journal_size_limit={RETAINED_BYTES}",
    ]
    if has_reset_bug():
        settings.append(f"PRAGMA wal_autocheckpoint={fallback_pages}")
    return settings


class Checkpointer:
    """Checkpoints one database file. Call it between transactions, from any thread."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._needed = has_reset_bug()
        self._next_check = 0.0
        self._copied: tuple[int, int] | None = None

    @property
    def log(self) -> Path:
        """The log file, which SQLite keeps beside the target of a symbolic link."""
        return Path(self._log_name())

    def _log_name(self) -> str:
        # Avoid pathlib: this runs 100 times a second, and pathlib costs more than the system calls.
        path = self._path
        return f"{os.path.realpath(path) if os.path.islink(path) else path}-wal"  # noqa: PTH114

    def log_exceeds(self, size: int) -> bool:
        """Return whether more than `size` bytes of the log file are in use.

        The file's size does not tell, because SQLite reuses the file from the start without
        shrinking it. Instead, read the frame at that position: it is in use if it has the same salt
        as the header.

        Opening and closing the log is safe. Closing the database or `-shm` file would drop this
        process's POSIX locks, but SQLite holds none on the log.
        """
        try:
            with open(self._log_name(), "rb", buffering=0) as file:  # noqa: PTH123
                header = file.read(_WAL_HEADER)
                frame = _FRAME_HEADER + int.from_bytes(header[8:12])
                file.seek(_WAL_HEADER + size // frame * frame + 8)
                salt = file.read(8)
        except OSError:
            return False
        return bool(salt) and salt == header[16:24]

    def due(self) -> bool:
        """Return whether to checkpoint now. Cheap enough to call before every transaction."""
        if not self._needed or time.monotonic() < self._next_check:
            return False
        due = self.log_exceeds(CHECKPOINT_BYTES) and self._log_state() != self._copied
        self._next_check = time.monotonic() + _CHECK_SECONDS
        return due

    def peek(self) -> bool:
        """Return `due()`, but if it is true, leave it true for the caller's next `due` call.

        Normally `due` returns false for a short time after each check.
        """
        if due := self.due():
            self._next_check = 0.0
        return due

    def run_if_due(self) -> None:
        """Checkpoint if the log has grown enough."""
        if self.due():
            self.run()

    def run(self) -> bool | None:
        """Copy the log into the database while no connection can write.

        A failure is not raised, because every commit is still in the log.

        Returns:
            True if the whole log was copied, False if a reader still needs part of it, and None
            if the checkpoint could not run.

        """
        try:
            with closing(self._connect()) as guard, closing(self._connect()) as copier:
                for setting in pragmas("FULL"):
                    copier.execute(setting)
                _lock(guard)
                busy, frames, copied = copier.execute("PRAGMA wal_checkpoint(PASSIVE)").fetchone()
                state = self._log_state()
        except sqlite3.Error as error:
            if not _is_busy(error):
                _log.warning("cannot checkpoint %s: %s", self._path, error)
            # Delay the next checkpoint, so that the caller has time to get the lock for its write.
            self._next_check = time.monotonic() + _BACKOFF_SECONDS
            return None
        if busy:
            return None
        if copied < frames:
            self._next_check = time.monotonic() + _BACKOFF_SECONDS
            return False
        self._copied = state
        return True

    async def run_in_thread(self) -> bool | None:
        """Call `run` without blocking the event loop."""
        # Avoid the default executor: all of its threads may be blocked until the caller's
        # transaction ends.
        executor = ThreadPoolExecutor(1, "alkstore-checkpoint")
        try:
            return await asyncio.wrap_future(executor.submit(self.run))
        except RuntimeError:  # No thread can be started.
            return None
        finally:
            executor.shutdown(wait=False)

    def _connect(self) -> sqlite3.Connection:
        uri = sqlite_uri(self._path, "rw")
        connection = unproxied(
            sqlite3.connect(
                uri, uri=True, timeout=0, isolation_level=None, factory=LockingConnection
            )
        )
        connection.path = self._path
        return connection

    def _log_state(self) -> tuple[int, int] | None:
        try:
            found = self.log.stat()
        except OSError:
            return None
        return found.st_size, found.st_mtime_ns


def _lock(connection: sqlite3.Connection) -> None:
    deadline = time.monotonic() + _LOCK_SECONDS
    while True:
        try:
            connection.execute(BEGIN_WRITE)
        except sqlite3.Error as error:
            if not _is_busy(error) or time.monotonic() >= deadline:
                raise
            time.sleep(retry_pause())
        else:
            return


def _is_busy(error: sqlite3.Error) -> bool:
    return getattr(error, "sqlite_errorcode", 0) & 0xFF == sqlite3.SQLITE_BUSY
