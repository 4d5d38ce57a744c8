"""Find the processes that have a store's files open."""

from __future__ import annotations

import contextlib
import os
from pathlib import Path
from typing import TYPE_CHECKING

from alkstore_localstores._storage import guard, registry
from alkstore_localstores.errors import (
    BINDING_SETUP_FAILED,
    LOCAL_FILESYSTEM_ERROR,
    OPERATION_NOT_SUPPORTED,
    LocalStoreError,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

_PROCESSES = Path("/proc")


def refuse_live(database: str) -> None:
    """Raise `LocalStoreError` if any process has the database open, or if we cannot tell."""
    if not guard.SUPPORTED:
        raise LocalStoreError(
            OPERATION_NOT_SUPPORTED, "checking whether a store is in use is supported only on Linux"
        )
    with registry.OPENING:
        if registry.is_noted(database):
            raise _in_use(database, [os.getpid()])
    found = _holders([database, *siblings(database)])
    try:
        in_use = bool(found) or guard.is_locked(database + guard.SUFFIX)
    except OSError as error:
        raise LocalStoreError(
            LOCAL_FILESYSTEM_ERROR, f"cannot check whether {database} is in use: {error}"
        ) from error
    if in_use:
        raise _in_use(database, found)


@contextlib.contextmanager
def exclusively(database: str) -> Iterator[None]:
    """Lock the database against SQLite and Turso for the block, without changing it.

    Raises `LocalStoreError` if it is in use. Do not open it through SQLite inside the block, which
    would wait for this lock.
    """
    refuse_live(database)
    try:
        descriptor = os.open(database, os.O_RDWR | os.O_CLOEXEC)
    except OSError as error:
        raise LocalStoreError(
            LOCAL_FILESYSTEM_ERROR, f"{database} cannot be opened: {error.strerror}"
        ) from error
    try:
        if not guard.lock_whole(descriptor):
            raise _in_use(database, [])
        yield
    finally:
        os.close(descriptor)


def siblings(database: str) -> list[str]:
    """Return a database's companion files, such as `-wal` and `-shm`."""
    path = Path(database)
    names = path.parent.glob(f"{path.name}-*") if path.parent.is_dir() else ()
    return sorted(map(str, names))


def _holders(paths: Iterable[str]) -> list[int]:
    """Return the PIDs that have any of the files open. Other users' processes may be missed."""
    wanted = {key for path in paths if (key := registry.key_of(path)) is not None}
    found = set()
    for process in _PROCESSES.iterdir():
        if not process.name.isdigit():
            continue
        # Ignore processes that exit during the scan, or that we may not inspect.
        with contextlib.suppress(OSError):
            for descriptor in (process / "fd").iterdir():
                if registry.key_of(str(descriptor)) in wanted:
                    found.add(int(process.name))
    return sorted(found)


def _in_use(database: str, processes: list[int]) -> LocalStoreError:
    by = f" by process {', '.join(map(str, processes))}" if processes else ""
    return LocalStoreError(
        BINDING_SETUP_FAILED,
        f"{database} is in use{by}; this operation requires a stopped store",
        context={"file": database, "processes": processes},
        hint="stop everything that uses the store, containers included",
    )
