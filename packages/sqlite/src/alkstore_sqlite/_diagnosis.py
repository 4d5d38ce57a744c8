"""Diagnose problems with the database file and the SQLite library."""

from __future__ import annotations

import sqlite3
from pathlib import Path
from typing import TYPE_CHECKING, Final

from alkstore_core import Finding
from alkstore_core.sql.drivers.sqlite_wal import Checkpointer, has_reset_bug

if TYPE_CHECKING:
    from collections.abc import Iterator

    from alkstore_sqlite._connections import FileIdentity

LARGE_WAL: Final = 64 * 1024 * 1024
"""The WAL size in bytes above which a long-running reader is suspected.

SQLite normally checkpoints at about 4 MB.
"""


async def diagnose(file: FileIdentity) -> list[Finding]:
    """Return findings about the file; none when it is healthy."""
    return [*_hard_links(file.path), *await _large_log(file)]


def advisories() -> list[Finding]:
    """Return the known risks of the SQLite library that this process uses."""
    if not has_reset_bug():
        return []
    message = (
        f"SQLite {sqlite3.sqlite_version} has the WAL-reset bug, a rare race in which a checkpoint "
        "loses commits. Stores and engines passed to prepare_engine avoid it, but other "
        "connections that write to this file can still trigger it; upgrade SQLite to 3.51.3 or "
        "later (3.50.7 and 3.44.6 also have the fix)"
    )
    return [Finding(code="sqlite.wal_reset", severity="info", message=message)]


def _hard_links(path: str) -> Iterator[Finding]:
    names = _stat(path, "st_nlink")
    if names > 1:
        yield Finding(
            code="sqlite.file.names",
            severity="warning",
            message=(
                f"{path} is one of {names} hard links to the same file: SQLite keeps a separate "
                "write-ahead log for each, so using more than one corrupts the database; remove "
                "the other links, and make backups with VACUUM INTO or SQLite's backup API"
            ),
        )


async def _large_log(file: FileIdentity) -> list[Finding]:
    checkpointer = Checkpointer(file.path)
    if not file.names(file.path) or not checkpointer.log_exceeds(LARGE_WAL):
        return []
    # One large write also leaves a large log. Only an attempt to checkpoint shows whether a reader
    # keeps the log from being reused.
    copied = await checkpointer.run_in_thread()
    if copied:
        return []
    cause = (
        "a checkpoint could not run; check for a long write transaction or a full disk"
        if copied is None
        else "a connection keeps a read transaction open, so SQLite cannot reuse the log"
    )
    size = _stat(str(checkpointer.log), "st_size")
    message = f"the write-ahead log of {file.path} has {size} bytes: {cause}"
    return [Finding(code="sqlite.wal.large", severity="warning", message=message)]


def _stat(path: str, what: str) -> int:
    try:
        found: int = getattr(Path(path).stat(), what)
    except FileNotFoundError:
        return 0
    return found
