"""Keep a SQLite database marked as in use when other code in this process closes its files.

Closing any descriptor of a file drops all of the process's POSIX locks on it. The next process to
close the database would then take itself for the last one, and delete the log. So the two locks
that mean "in use" are repeated as open file description locks, which only Linux has.

They are set on SQLite's own descriptors, because closing one of ours would drop the locks of the
application's connections.
"""

from __future__ import annotations

import contextlib
import os
import struct
import sys
import threading
import weakref
from typing import TYPE_CHECKING, Final

from alkstore_core.support.platforms import register_at_fork

if sys.platform == "linux":
    import fcntl

if TYPE_CHECKING:
    from collections.abc import Mapping

_File = tuple[int, int]
"""A device and an inode."""

_Range = tuple[int, int]
"""The first byte of a lock, and its length."""

_IN_USE: Final = {"": (0x4000_0002, 510), "-shm": (128, 1)}
"""By each file's suffix, the bytes on which every connection in WAL mode has a read lock."""

# struct flock: type, whence, start, length, pid.
_FLOCK: Final = struct.Struct("@hhqqi4x")

_mutex = threading.Lock()
_marks: weakref.WeakSet[InUse] = weakref.WeakSet()


class InUse:
    """Marks a database as in use for one connection.

    Create it after the connection's first read, and release it before the connection closes.
    """

    def __init__(self, path: str) -> None:
        path = os.path.realpath(path)
        self.files: dict[_File, _Range] = {
            file: span for end, span in _IN_USE.items() if (file := _file(path + end))
        }
        with _mutex:
            _marks.add(self)
            _set_locks(self.files, held=True)

    def release(self) -> None:
        """Let the last connection that closes delete the log. Idempotent."""
        with _mutex:
            if self in _marks:
                _marks.remove(self)
                used = {file for mark in _marks for file in mark.files}
                unused = {file: span for file, span in self.files.items() if file not in used}
                _set_locks(unused, held=False)


def _set_locks(files: Mapping[_File, _Range], *, held: bool) -> None:
    """Set or clear the locks through each of this process's descriptors of the files."""
    if sys.platform != "linux" or not files or not hasattr(fcntl, "F_OFD_SETLK"):
        return
    for descriptor in _descriptors():
        if (file := _file(descriptor)) is None or file not in files:
            continue
        lock = _FLOCK.pack(fcntl.F_RDLCK, os.SEEK_SET, *files[file], 0)
        unlock = _FLOCK.pack(fcntl.F_UNLCK, os.SEEK_SET, *files[file], 0)
        # SQLite's own lock may have been dropped. Restore it for the connections that stay open.
        with contextlib.suppress(OSError):
            fcntl.fcntl(descriptor, fcntl.F_SETLK, lock)
        with contextlib.suppress(OSError):  # Some sandboxes and filesystems lack these locks.
            fcntl.fcntl(descriptor, fcntl.F_OFD_SETLK, lock if held else unlock)


def _descriptors() -> list[int]:
    try:
        return [int(name) for name in os.listdir("/proc/self/fd")]  # noqa: PTH208 - only the names
    except OSError:
        return []


def _file(path_or_descriptor: str | int) -> _File | None:
    try:
        found = os.stat(path_or_descriptor)  # noqa: PTH116 - Path takes no descriptor
    except OSError:
        return None
    return found.st_dev, found.st_ino


def _after_fork() -> None:
    """Forget the parent's marks. A child shares their locks, and must never clear them."""
    global _mutex  # noqa: PLW0603 - a thread of the parent may have held it
    _mutex = threading.Lock()
    _marks.clear()


register_at_fork(after_in_child=_after_fork)
