"""Detect a SQLite file that is mounted into a container without its directory."""

from __future__ import annotations

import logging
import os
import re
from pathlib import Path
from typing import Final

from alkstore_core.support.logs import event

MOUNTS: Final = Path("/proc/self/mountinfo")
"""Linux's list of mounts. `os.path.ismount` misses those that stay within one filesystem."""

_log = logging.getLogger("alkstore.sqlite")


def mount_problem(path: str) -> str | None:
    """Describe the danger if a database file is mounted, and its write-ahead log is not."""
    file, mounted = os.fsencode(os.path.realpath(path)), _mount_points()
    if file not in mounted or {file + b"-wal", file + b"-shm"} <= mounted:
        return None
    return (
        f"{path} is mounted as a single file, so its write-ahead log stays in this container: "
        "commits are lost if anything outside opens the file, or if the container is removed after "
        "a crash; mount the directory that contains it instead"
    )


def log_mount_problem(path: str) -> None:
    """Log `mount_problem`. Opening goes on, because one such container works by itself."""
    if problem := mount_problem(path):
        _log.error("%s", problem, extra=event("sqlite.file_mounted"))


def _mount_points() -> set[bytes]:
    try:
        lines = MOUNTS.read_bytes().split(b"\n")
    except OSError:
        return set()
    points = (point for line in lines for point in line.split(b" ")[4:5])
    return {re.sub(rb"\\([0-3][0-7]{2})", lambda m: bytes([int(m[1], 8)]), each) for each in points}
