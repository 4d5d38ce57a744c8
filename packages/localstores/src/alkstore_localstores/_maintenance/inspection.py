"""Inspect a stopped store's file."""

from __future__ import annotations

import os
import sqlite3
from contextlib import closing
from typing import TYPE_CHECKING, Any

import attrs

from alkstore_localstores._maintenance.inspection_ops import COUNTS
from alkstore_localstores._storage.files import unix_milliseconds
from alkstore_localstores._storage.formats import COMPILER, KV, QUEUE
from alkstore_localstores._storage.holders import refuse_live, siblings
from alkstore_localstores._storage.opening import real_name
from alkstore_localstores._storage.probe import (
    WAL_HEADER,
    has_schema,
    read_marker,
    readable,
    refused,
)

if TYPE_CHECKING:
    from alkstore_localstores._storage.formats import Format

_FRAME_HEADER = 24


@attrs.frozen
class Inspection:
    """A stopped store's format, row counts and file status."""

    file: str
    format: str
    counts: dict[str, int]
    """Row counts by state.

    A key-value store has `total`, `live` and `expired`. A queue has `total`, `visible`, `inFlight`
    and `delayed`.
    """

    pages: int
    page_size: int
    wal_bytes: int
    wal_frames: int
    """The number of frames in the write-ahead log. Each frame holds one version of a page."""

    sidecars: dict[str, int]
    """The size in bytes of each companion file, such as `-wal` and `-shm`."""

    intact: bool
    """Whether `PRAGMA integrity_check` passed."""

    problems: list[str]

    def fields(self) -> dict[str, Any]:
        """Return the fields as a JSON object."""
        return {
            "file": self.file,
            "format": self.format,
            "counts": self.counts,
            "pages": self.pages,
            "pageSize": self.page_size,
            "walBytes": self.wal_bytes,
            "walFrames": self.wal_frames,
            "sidecars": self.sidecars,
            "intact": self.intact,
            "problems": self.problems,
        }


def inspect_file(path: str | os.PathLike[str]) -> Inspection:
    """Inspect a stopped store's file and write-ahead log without changing them. Blocking.

    Raises:
        LocalStoreError: `BINDING_SETUP_FAILED` if the file is in use or is not a local store.

    """
    file = real_name(os.path.abspath(os.fsdecode(path)))  # noqa: PTH100
    if not os.path.isfile(file):  # noqa: PTH113
        raise refused(
            file,
            f"{file} does not exist or is not a file",
            f"pass the path of {KV.file} or {QUEUE.file} in the store's directory",
        )
    refuse_live(file)
    sidecars = {name: os.stat(name).st_size for name in siblings(file)}  # noqa: PTH116
    try:
        with readable(file) as connection:
            return _inspect(file, connection, sidecars)
    except (sqlite3.Error, OSError) as error:
        raise refused(file, f"{file} cannot be read: {error}") from error


def _inspect(file: str, connection: sqlite3.Connection, sidecars: dict[str, int]) -> Inspection:
    format_ = _format_of(file, connection)
    has_schema(connection, file, format_)
    ((page_size,),) = connection.execute("PRAGMA page_size")
    ((pages,),) = connection.execute("PRAGMA page_count")
    problems = [str(row[0]) for row in connection.execute("PRAGMA integrity_check(20)")]
    statement = COUNTS[format_.marker]
    request = COMPILER.request(statement, {"now": unix_milliseconds()})
    with closing(connection.execute(request.sql, request.arguments)) as cursor:
        names = [column[0] for column in cursor.description]
        (row,) = cursor.fetchall()
    wal = sidecars.get(f"{file}-wal", 0)
    return Inspection(
        file=file,
        format=format_.marker,
        counts=dict(zip(names, row, strict=True)),
        pages=pages,
        page_size=page_size,
        wal_bytes=wal,
        wal_frames=max(0, wal - WAL_HEADER) // (_FRAME_HEADER + page_size),
        sidecars=sidecars,
        intact=problems == ["ok"],
        problems=[] if problems == ["ok"] else problems,
    )


def _format_of(file: str, connection: sqlite3.Connection) -> Format:
    try:
        marker = read_marker(connection)
    except sqlite3.OperationalError:
        marker = None
    for format_ in (KV, QUEUE):
        if marker == (format_.marker,):
            return format_
    found = "no format marker" if marker is None else f"the format {marker[0]!r}"
    raise refused(
        file, f"{file} has {found}; the supported formats are {KV.marker!r} and {QUEUE.marker!r}"
    )
