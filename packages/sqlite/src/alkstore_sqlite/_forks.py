"""Detect database files that a forked child must not open.

SQLite tracks its POSIX locks in process memory. A forked child inherits that record but not the
locks, so other processes may delete a write-ahead log that holds the child's commits. The child
therefore rejects any file that a store or a prepared engine had open at the time of the fork.
"""

from __future__ import annotations

import os
from collections import Counter

from alkstore_core import DatabaseError
from alkstore_core.support.platforms import register_at_fork

Key = tuple[int, int]

_open: Counter[Key] = Counter()
_inherited: set[Key] = set()


def refuse_inherited(path: str) -> None:
    """Raise `DatabaseError` if the file was open when this process was forked."""
    key = _key(path)
    if key in _inherited:
        raise DatabaseError(
            f"{path} was open when this process was forked, and SQLite's locks do not survive a "
            "fork: start processes by spawn or exec, or fork before the file is opened; under "
            "gunicorn, close it before the import ends or remove --preload"
        )


def opened(path: str) -> Key | None:
    """Record that the file is open, and return the key to pass to `closed`."""
    key = _key(path)
    if key is not None:
        _open[key] += 1
    return key


def closed(key: Key | None) -> None:
    """Record that a file was closed. `key` is the value that `opened` returned."""
    if key is not None and _open[key] > 0:
        _open[key] -= 1


def check_unchanged(path: str, key: Key | None) -> None:
    """Raise `DatabaseError` if the file was deleted or replaced, because a commit would be lost."""
    if key is not None and _key(path) != key:
        raise DatabaseError(
            f"{path} was deleted or replaced during the transaction; nothing was committed"
        )


def _key(path: str) -> Key | None:
    try:
        found = os.stat(path)  # noqa: PTH116 - faster than Path.stat
    except (OSError, ValueError):
        return None
    return found.st_dev, found.st_ino


def _after_fork() -> None:
    _inherited.update(key for key, count in _open.items() if count)
    _open.clear()


register_at_fork(after_in_child=_after_fork)
