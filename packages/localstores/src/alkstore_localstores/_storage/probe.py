"""Validate a database file before changing it.

A rejected file must stay unchanged, so SQLite never opens the original for writing. How the file is
read depends on its companion files. Without a write-ahead log, it is opened as immutable. If other
processes are using the log, it is opened read-only and shares their log index (`-shm`). If the log
has no index, as after Turso or a crash, the database and log are hard-linked into a temporary
directory, where SQLite can build an index. With a rollback journal, a copy is read.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import sqlite3
import stat
import tempfile
import time
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from alkstore_core.sql.drivers.dbapi import Fault, retry_pause
from alkstore_localstores._storage import guard
from alkstore_localstores._storage.drivers import BUSY_SECONDS, SqliteDbapi
from alkstore_localstores._storage.formats import COMPILER, FIND_MARKER, meta
from alkstore_localstores.errors import BINDING_SETUP_FAILED, LocalStoreError

if TYPE_CHECKING:
    from collections.abc import Iterator

    from sqlalchemy import Table

    from alkstore_core.sql.drivers.dbapi import Connection
    from alkstore_localstores._storage.formats import Format

WAL_HEADER = 32
"""The size of the write-ahead log's header, in bytes."""

_CHECKED_PAGES = 2048
"""Files of up to this many pages get a `quick_check` before they are opened."""


def probe(path: str, format_: Format) -> None:
    """Check that the file is missing, empty or in this format, without changing it.

    Raises `LocalStoreError` if it has another format or is damaged.
    """
    deadline = time.monotonic() + BUSY_SECONDS
    while True:
        before = _state(path)
        try:
            _probe(path, format_)
        except sqlite3.Error as error:
            # We read without locks, so a concurrent writer can make the file look damaged. Retry if
            # the files changed meanwhile or the database was busy.
            busy = SqliteDbapi().classify(error) is Fault.BUSY
            if not (busy or _state(path) != before) or time.monotonic() > deadline:
                raise _unreadable(path, error, busy=busy) from error
        except LocalStoreError:
            # `quick_check` reports the same false damage as a result instead of an error.
            if _state(path) == before or time.monotonic() > deadline:
                raise
        except FileNotFoundError:
            # Another process removed the log or journal while we were reading.
            if time.monotonic() > deadline:
                raise
        else:
            return
        time.sleep(retry_pause())


def _probe(path: str, format_: Format) -> None:
    try:
        found = os.stat(path)  # noqa: PTH116
    except FileNotFoundError:
        found = None
    if found is not None and not stat.S_ISREG(found.st_mode):
        kind = "a directory" if stat.S_ISDIR(found.st_mode) else "not a regular file"
        raise refused(path, f"{path} is {kind}", "move it away, or choose another directory")
    if found is None or not found.st_size:
        log = next((n for n in _logs(path) if _size(n) > WAL_HEADER), None)
        if log is not None:
            # The database is missing or empty, but its log has data. Refuse to open it, because
            # SQLite would silently delete the log.
            raise refused(
                path,
                f"the write-ahead log {log} contains transactions, but its database {path} is "
                "missing or empty",
                "restore the file from the backup that the log belongs to, or move the log away",
            )
        return
    with readable(path) as connection:
        has_schema(connection, path, format_)
        _check_pages(connection, path)


@contextlib.contextmanager
def readable(path: str) -> Iterator[sqlite3.Connection]:
    """Yield a connection that reads the database without changing any of its files.

    Raises:
        sqlite3.Error: SQLite cannot read the database.
        OSError: one of its files cannot be accessed or copied.

    """
    with _name(path) as (name, options):
        uri = f"file:{quote(name)}?{options}"
        connection = sqlite3.connect(uri, uri=True, timeout=0, isolation_level=None)
        with contextlib.closing(connection):
            connection.execute("BEGIN")
            yield connection


def has_schema(connection: Connection, path: str, format_: Format) -> bool:
    """Return whether the file has all of the format's tables and its format identifier.

    Raises `LocalStoreError` if the file's identifier, columns or settings do not fit the format.
    """
    encoding = _scalar(connection, "PRAGMA encoding")
    if encoding != "UTF-8":
        raise refused(
            path, f"{path} has the encoding {encoding}, but UTF-8 is required", "restore a backup"
        )
    if _scalar(connection, "PRAGMA auto_vacuum"):
        raise refused(
            path,
            f"{path} is in an auto_vacuum mode, which Turso cannot write",
            "stop every process that uses the file, then run PRAGMA auto_vacuum=0 and VACUUM on it",
        )
    kinds = dict(connection.execute("SELECT name, type FROM sqlite_master").fetchall())
    if meta.name in kinds:
        _check_shape(connection, path, meta, kinds)
        marker = read_marker(connection)
        if marker is not None and marker != (format_.marker,):
            raise refused(
                path,
                f"{path} has the format {marker[0]!r}; the supported format is {format_.marker!r}",
                "use a release that supports this format, or choose another directory",
            )
    else:
        marker = None
    if format_.table.name in kinds:
        _check_shape(connection, path, format_.table, kinds)
    return marker is not None and format_.names() <= kinds.keys()


def read_marker(connection: Connection) -> tuple[Any] | None:
    """Return the row that holds the format identifier, if there is one."""
    request = COMPILER.request(FIND_MARKER, {})
    rows = connection.execute(request.sql, request.arguments).fetchall()
    return tuple(rows[0]) if rows else None


def _check_shape(connection: Connection, path: str, table: Table, kinds: dict[str, str]) -> None:
    rows = connection.execute(f'PRAGMA table_info("{table.name}")').fetchall()
    found = {str(row[1]) for row in rows}
    wanted = {column.name for column in table.columns}
    if kinds[table.name] != "table" or found != wanted:
        raise refused(
            path,
            f"{kinds[table.name]} {table.name!r} in {path} has the columns {sorted(found)}; "
            f"expected {sorted(wanted)}",
            "the file belongs to another program: choose another directory",
        )


def _check_pages(connection: sqlite3.Connection, path: str) -> None:
    if _scalar(connection, "PRAGMA page_count") > _CHECKED_PAGES:
        return
    problem = _scalar(connection, "PRAGMA quick_check(1)")
    if problem != "ok":
        raise refused(path, f"{path} is damaged: {problem}", "restore a backup")


def _scalar(connection: Connection, sql: str) -> Any:
    return connection.execute(sql).fetchall()[0][0]


@contextlib.contextmanager
def _name(path: str) -> Iterator[tuple[str, str]]:
    """Yield a path and URI options that let SQLite read the database without changing its files."""
    wal, journal = _logs(path)
    if _size(journal):
        with _copied(path, journal) as name:
            yield name, "mode=rw"
    elif not _size(wal):
        yield path, "mode=ro&immutable=1"
    elif _is_indexed(path):
        yield path, "mode=ro"
    else:
        with _linked(path, wal) as name:
            yield name, "mode=ro"


def _is_indexed(path: str) -> bool:
    """Return whether another process is using the write-ahead log's `-shm` index.

    If so, we must read through the same index instead of building our own.
    """
    index = f"{path}-shm"
    return os.path.exists(index) and (guard.is_locked(index) or not guard.SUPPORTED)  # noqa: PTH110


@contextlib.contextmanager
def _linked(*files: str) -> Iterator[str]:
    """Hard-link the files into a temporary directory, and yield the first file's new path.

    SQLite then creates its `-shm` index there, not beside the original. The files are copied if
    linking fails.
    """
    home = os.path.dirname(files[0])  # noqa: PTH120
    try:
        place = tempfile.TemporaryDirectory(prefix=".probe-", dir=home)
    except OSError:
        with _copied(*files) as name:
            yield name
        return
    with place:
        names = [_under(place.name, file) for file in files]
        try:
            for file, name in zip(files, names, strict=True):
                os.link(os.path.realpath(file), name)
        except OSError:
            with _copied(*files) as name:
                yield name
        else:
            yield names[0]


@contextlib.contextmanager
def _copied(*files: str) -> Iterator[str]:
    with tempfile.TemporaryDirectory(prefix="alkstore-probe-") as place:
        for file in files:
            shutil.copyfile(file, _under(place, file))
        yield _under(place, files[0])


def _under(directory: str, file: str) -> str:
    return str(Path(directory) / Path(file).name)


def _logs(path: str) -> tuple[str, str]:
    return f"{path}-wal", f"{path}-journal"


def _size(path: str) -> int:
    try:
        return os.stat(path).st_size  # noqa: PTH116
    except FileNotFoundError:
        return 0


def _state(path: str) -> list[tuple[int, int] | None]:
    """Return the sizes and modification times of the files, to detect concurrent writes."""
    states: list[tuple[int, int] | None] = []
    for name in (path, *_logs(path)):
        try:
            found = os.stat(name)  # noqa: PTH116
        except OSError:
            states.append(None)
        else:
            states.append((found.st_size, found.st_mtime_ns))
    return states


def refused(path: str, message: str, hint: str | None = None) -> LocalStoreError:
    """Return the error for a file that cannot be opened as a store."""
    return LocalStoreError(BINDING_SETUP_FAILED, message, context={"file": path}, hint=hint)


def _unreadable(path: str, error: sqlite3.Error, *, busy: bool) -> LocalStoreError:
    if busy:
        return refused(
            path,
            f"{path} stayed locked by another process for {BUSY_SECONDS:g} s",
            "stop the process that holds the exclusive lock, such as Turso in single-process mode",
        )
    return refused(
        path, f"{path} cannot be read as a database: {error}", "restore a backup, or move it away"
    )
