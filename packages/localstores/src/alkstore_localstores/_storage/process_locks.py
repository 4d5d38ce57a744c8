"""File locks that make processes take turns at opening and using a store."""

from __future__ import annotations

import contextlib
import os
import time
from typing import TYPE_CHECKING

from alkstore_core.sql.drivers.dbapi import retry_pause
from alkstore_core.support.platforms import WINDOWS
from alkstore_localstores.errors import OPERATION_NOT_SUPPORTED, LocalStoreError

# Windows has no `fcntl`. The stores refuse to open there, but they must be importable.
with contextlib.suppress(ImportError):
    import fcntl

if TYPE_CHECKING:
    from collections.abc import Iterator


def check_platform() -> None:
    """Raise `OPERATION_NOT_SUPPORTED` on Windows, which lacks these locks and Unix sockets."""
    if WINDOWS:
        message = "the local stores do not run on Windows: use WSL or a Linux container"
        raise LocalStoreError(OPERATION_NOT_SUPPORTED, message)


@contextlib.contextmanager
def opening_lock(directory: str, timeout: float) -> Iterator[bool]:
    """Let one process at a time open a database in this directory, or close it on Turso.

    A process that is opening or closing holds locks that look like an incompatible driver's, or
    briefly holds none. Turso also fails if it finds a `-tshm` file that another process is still
    initializing. Other programs may lock a directory too, so this yields false instead of raising
    if the directory cannot be locked or stays locked for `timeout` seconds.
    """
    with contextlib.ExitStack() as held:
        try:
            held.enter_context(_locked(directory, os.O_DIRECTORY, timeout))
        except OSError:
            is_held = False
        else:
            is_held = True
        yield is_held


def access_lock(database: str, timeout: float) -> contextlib.AbstractContextManager[None]:
    """Let one connection at a time use a database, by locking the empty file `<database>-lock`.

    Raises:
        TimeoutError: another connection held the lock for `timeout` seconds.
        OSError: the file cannot be created or locked.

    """
    # Without O_NONBLOCK, opening a named pipe would hang.
    return _locked(f"{database}-lock", os.O_CREAT | os.O_NOFOLLOW | os.O_NONBLOCK, timeout)


@contextlib.contextmanager
def _locked(path: str, flags: int, timeout: float) -> Iterator[None]:
    # Open the file each time. A forked child would share a descriptor that stayed open, and would
    # keep the lock if this process were later killed while holding it.
    descriptor = os.open(path, os.O_RDONLY | os.O_CLOEXEC | flags, 0o666)
    try:
        deadline = time.monotonic() + timeout
        while not _try_lock(descriptor):
            if time.monotonic() >= deadline:
                raise TimeoutError(f"{path} stayed locked by another process")
            time.sleep(retry_pause())
        try:
            yield
        finally:
            # Closing is not enough: a child forked meanwhile would keep the lock.
            fcntl.flock(descriptor, fcntl.LOCK_UN)
    finally:
        os.close(descriptor)


def _try_lock(descriptor: int) -> bool:
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True
