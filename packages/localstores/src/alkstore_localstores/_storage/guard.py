"""Prevent SQLite and Turso's multi-process mode from opening a file at the same time.

Both write to `-wal` but use different locks, so each silently loses the other's commits. Turso
holds a shared lock on the first byte of `<db>-tshm`, and will not start if that file is locked and
empty. So while SQLite has the database open, we hold a shared lock on an empty `-tshm` file.

This uses open file description locks, which only Linux has. Other systems are not protected.
"""

from __future__ import annotations

import contextlib
import os
import struct
import time
from typing import TYPE_CHECKING

from alkstore_core.sql.drivers.dbapi import retry_pause
from alkstore_localstores.errors import BINDING_SETUP_FAILED, LocalStoreError

try:
    import fcntl

    SUPPORTED = hasattr(fcntl, "F_OFD_SETLK")
except ImportError:
    SUPPORTED = False

if TYPE_CHECKING:
    from typing import Final

SUFFIX: Final = "-tshm"

# Flags for opening the `-tshm` file. We truncate it, so a symbolic link must not be followed.
_ITSELF: Final = getattr(os, "O_NOFOLLOW", 0) | getattr(os, "O_CLOEXEC", 0)

# struct flock: type, whence, start, length, pid.
_FLOCK: Final = struct.Struct("@hhqqi4x")


class Guard:
    """Keeps Turso from opening a database, by holding a shared lock on its empty `-tshm` file.

    The lock is held from construction until `release`.
    """

    def __init__(self, database: str, timeout: float) -> None:
        """Take the lock, retrying for up to `timeout` seconds while other processes contend.

        Raises:
            LocalStoreError: Turso has the database open, or waiting for the lock timed out.
            OSError: the `-tshm` file cannot be created or locked.

        """
        self._path = database + SUFFIX
        self._descriptor: int | None = None
        if not SUPPORTED:
            return
        deadline = time.monotonic() + timeout
        while not self._try(database):
            if time.monotonic() > deadline:
                raise LocalStoreError(
                    BINDING_SETUP_FAILED,
                    f"cannot acquire the lock on {self._path} within {timeout:g} s",
                    context={"file": self._path},
                    hint="find the process that holds it, for example with lsof",
                )
            time.sleep(retry_pause())

    def _try(self, database: str) -> bool:
        """Try to lock the file. Return false if another process write-locked or deleted it."""
        descriptor = os.open(self._path, _ITSELF | os.O_RDWR | os.O_CREAT, 0o666)
        try:
            if _lock(descriptor, fcntl.F_WRLCK):
                # We got the write lock, so no other process uses the `-tshm` file. Clear any state
                # that Turso left in it, which would be stale once SQLite writes to the database.
                os.ftruncate(descriptor, 0)
                # Downgrade to a shared lock. Linux does this without unlocking in between.
                _lock(descriptor, fcntl.F_RDLCK)
            elif not _lock(descriptor, fcntl.F_RDLCK):
                return False
            if os.fstat(descriptor).st_size:
                raise turso_is_live(database)
            if not _is_at(descriptor, self._path):
                return False
            self._descriptor, descriptor = descriptor, -1
            return True
        finally:
            if descriptor >= 0:
                os.close(descriptor)

    def release(self) -> None:
        """Release the lock, and delete the file if no other process holds it. Idempotent.

        Call this only after SQLite has closed the database.
        """
        descriptor, self._descriptor = self._descriptor, None
        if descriptor is None:
            return
        try:
            if _lock(descriptor, fcntl.F_WRLCK) and _is_at(descriptor, self._path):
                with contextlib.suppress(OSError):
                    os.unlink(self._path)  # noqa: PTH108
        finally:
            os.close(descriptor)


def is_live(database: str) -> bool:
    """Return whether Turso has the database open in multi-process mode. May raise `OSError`."""
    # Turso holds a read lock on the `-tshm` file while it has the database open. Ignore a write
    # lock, which a process holds only briefly, to check whether anyone else uses the file.
    found = _lock_found(database + SUFFIX, length=1, at_least=1)
    return found is not None and found == fcntl.F_RDLCK


def is_locked(path: str) -> bool:
    """Return whether any process holds a lock on the file. May raise `OSError`.

    Do not call this on a file that this process has open through SQLite: closing the descriptor
    would drop SQLite's locks.
    """
    return _lock_found(path, length=0, at_least=0) is not None


def _lock_found(path: str, *, length: int, at_least: int) -> int | None:
    """Return the type of a lock on the first `length` bytes (0 for all), or `None`.

    A file smaller than `at_least` bytes counts as unlocked.
    """
    if not SUPPORTED:
        return None
    try:
        # Without O_NONBLOCK, opening a named pipe would hang.
        descriptor = os.open(path, os.O_RDONLY | os.O_NONBLOCK | os.O_CLOEXEC)
    except FileNotFoundError:
        return None
    try:
        if os.fstat(descriptor).st_size < at_least:
            return None
        asked = _FLOCK.pack(fcntl.F_WRLCK, os.SEEK_SET, 0, length, 0)
        kind: int = _FLOCK.unpack(fcntl.fcntl(descriptor, fcntl.F_OFD_GETLK, asked))[0]
    finally:
        os.close(descriptor)
    return None if kind == fcntl.F_UNLCK else kind


def forget_stale(database: str) -> None:
    """Empty Turso's log index, the `-tshm` file, unless Turso has the database open.

    If another driver has written to the database since Turso closed it, Turso would trust the stale
    index and miss commits in the write-ahead log. A Turso process that starts during the truncation
    waits for our lock, and then rebuilds the file.
    """
    if not SUPPORTED:
        return
    try:
        descriptor = os.open(database + SUFFIX, _ITSELF | os.O_RDWR)
    except FileNotFoundError:
        return
    try:
        if os.fstat(descriptor).st_size and _lock(descriptor, fcntl.F_WRLCK):
            os.ftruncate(descriptor, 0)
    finally:
        os.close(descriptor)


def lock_whole(descriptor: int) -> bool:
    """Try to lock a whole file exclusively. Return false if another lock exists."""
    return _lock(descriptor, fcntl.F_WRLCK, length=0)


def turso_is_live(database: str) -> LocalStoreError:
    """Return the error for opening a database that multi-process Turso is using."""
    return LocalStoreError(
        BINDING_SETUP_FAILED,
        f"{database} is in use by Turso in multi-process mode; opening it with SQLite would lose "
        "committed rows",
        context={"file": database},
        hint='open it with driver="turso" as well, or stop the processes that use it',
    )


def others_are_live(database: str) -> LocalStoreError:
    """Return the error for opening a file with Turso while it is open in an incompatible way.

    The other user of the file is SQLite, or Turso in a different process mode.
    """
    return LocalStoreError(
        BINDING_SETUP_FAILED,
        f"{database} is in use by SQLite, or by Turso in another mode; opening it with Turso in "
        "this mode would lose committed rows",
        context={"file": database},
        hint="use the same driver and mode as the other processes, or stop them",
    )


def _lock(descriptor: int, kind: int, *, length: int = 1) -> bool:
    """Try to lock the first `length` bytes (0 for all). Return false on a conflict."""
    asked = _FLOCK.pack(kind, os.SEEK_SET, 0, length, 0)
    try:
        fcntl.fcntl(descriptor, fcntl.F_OFD_SETLK, asked)
    except (BlockingIOError, PermissionError):
        return False
    return True


def _is_at(descriptor: int, path: str) -> bool:
    try:
        return os.path.samestat(os.fstat(descriptor), os.stat(path))  # noqa: PTH116
    except FileNotFoundError:
        return False
