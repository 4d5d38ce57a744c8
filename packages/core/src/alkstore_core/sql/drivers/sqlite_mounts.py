"""Detect a SQLite file that is mounted into a container without its directory."""

from __future__ import annotations

import os
import re
from pathlib import Path
from typing import Final, NamedTuple

MOUNTS: Final = Path("/proc/self/mountinfo")
"""Linux's list of mounts. `os.path.ismount` misses those that stay within one filesystem."""


class _Mount(NamedTuple):
    parent: str
    """The id of the mount that contains `point`."""
    device: str
    source: Path
    """What is mounted, as a path from the root of its filesystem."""
    point: Path


def mount_problem(path: str) -> str | None:
    """Describe the danger if a database file is mounted, and its write-ahead log is not."""
    file, mounts = os.path.realpath(path), _read_mounts()
    mounted = {str(mount.point): mount for mount in mounts.values()}
    if file not in mounted or {f"{file}-wal", f"{file}-shm"} <= mounted.keys():
        return None
    if _is_mounted_onto_itself(mounted[file], mounts):
        return None
    return (
        f"{path} is mounted as a single file, so its write-ahead log would stay in this container "
        "and commits could be lost; stop the processes that use the file cleanly, which copies "
        "their logs into it, and mount the directory that contains it instead"
    )


def _is_mounted_onto_itself(mount: _Mount, mounts: dict[str, _Mount]) -> bool:
    """Return whether a file's mount shows the file that its directory contains anyway."""
    parent = mounts.get(mount.parent)
    while parent is not None and parent.point == mount.point:
        parent = mounts.get(parent.parent)
    if parent is None or parent.device != mount.device:
        return False
    return mount.source == parent.source / os.path.relpath(mount.point, parent.point)


def _read_mounts() -> dict[str, _Mount]:
    """Return the mounts by id. Of several at one path, the last hides the others."""
    try:
        lines = os.fsdecode(MOUNTS.read_bytes()).split("\n")
    except OSError:
        return {}
    rows = (line.split(" ") for line in lines if line)
    return {
        number: _Mount(parent, device, _unescape(source), _unescape(point))
        for number, parent, device, source, point, *_ in rows
    }


def _unescape(field: str) -> Path:
    return Path(re.sub(r"\\([0-3][0-7]{2})", lambda match: chr(int(match[1], 8)), field))
