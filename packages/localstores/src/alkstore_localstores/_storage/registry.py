"""Track the database files that this process has open.

`probe` must not reopen such a file, because closing any descriptor of a file drops all of the
process's locks on it. A forked child must not use such a file either, because it does not inherit
the parent's locks.
"""

from __future__ import annotations

import os
import threading

import attrs

from alkstore_core.support.platforms import register_at_fork
from alkstore_localstores.errors import BINDING_SETUP_FAILED, LocalStoreError

Key = tuple[int, int]

OPENING = threading.Lock()
"""Held while a thread checks, validates and registers a file, so that only one thread does so."""


@attrs.define
class _Opened:
    marker: str
    driver: str
    count: int = 0


_open: dict[Key, _Opened] = {}
_inherited: set[Key] = set()


def key_of(path: str) -> Key | None:
    """Return the device and inode of a path, or `None` if it does not exist."""
    try:
        found = os.stat(path)  # noqa: PTH116 - runs on every commit, and Path is slower
    except (OSError, ValueError):
        return None
    return found.st_dev, found.st_ino


def is_open(path: str, marker: str, driver: str) -> bool:
    """Return whether this process has the file open. The caller holds `OPENING`.

    Raises `LocalStoreError` if it is open with another format or driver, or was open at a fork.
    """
    key = key_of(path)
    if key in _inherited:
        raise LocalStoreError(
            BINDING_SETUP_FAILED,
            f"{path} was open when this process was forked, and its file locks do not survive a "
            "fork",
            context={"file": path},
            hint="start processes by spawn or exec, or fork before the file is opened",
        )
    opened = _open.get(key) if key is not None else None
    if opened is None:
        return False
    if (opened.marker, opened.driver) != (marker, driver):
        raise LocalStoreError(
            BINDING_SETUP_FAILED,
            f"cannot open {path} as {marker} with driver {driver!r}: this process already has it "
            f"open as {opened.marker} with driver {opened.driver!r}",
            context={"file": path},
            hint="close that store first, or use its driver",
        )
    return True


def is_noted(path: str) -> bool:
    """Return whether this process has the file open in any format. Call with `OPENING` held."""
    return key_of(path) in _open


def opened(path: str, marker: str, driver: str) -> Key:
    """Register a connection to an existing file. The caller holds `OPENING`."""
    found = os.stat(path)  # noqa: PTH116
    key = (found.st_dev, found.st_ino)
    _open.setdefault(key, _Opened(marker, driver)).count += 1
    return key


def closed(key: Key) -> None:
    """Unregister a connection after it has been closed."""
    with OPENING:
        entry = _open.get(key)
        if entry is not None:
            entry.count -= 1
            if not entry.count:
                del _open[key]


def _after_fork() -> None:
    global OPENING  # noqa: PLW0603 - a thread of the parent may have held it
    OPENING = threading.Lock()
    _inherited.update(_open)
    _open.clear()


register_at_fork(after_in_child=_after_fork)
