"""Check, lock and connect to a store's file, creating it if it is missing."""

from __future__ import annotations

import contextlib
import errno
import os
import sqlite3
import uuid
from typing import TYPE_CHECKING

from alkstore_core.sql.drivers.sqlite_mounts import mount_problem
from alkstore_core.sql.drivers.sqlite_wal import Checkpointer, check_version
from alkstore_localstores._storage import guard, registry
from alkstore_localstores._storage.driver_lookup import find
from alkstore_localstores._storage.drivers import BUSY_SECONDS, retry_while_busy
from alkstore_localstores._storage.formats import COMPILER, SET_MARKER
from alkstore_localstores._storage.probe import has_schema, probe, refused
from alkstore_localstores._storage.process_locks import opening_lock
from alkstore_localstores.errors import (
    BINDING_SETUP_FAILED,
    LOCAL_FILESYSTEM_ERROR,
    LocalStoreError,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from alkstore_core.sql.drivers.dbapi import Connection
    from alkstore_localstores._storage.drivers import Dbapi, DriverName
    from alkstore_localstores._storage.formats import Format

_NO_LINKS = frozenset({errno.EPERM, errno.ENOSYS, errno.ENOTSUP, errno.EOPNOTSUPP, errno.EMLINK})
"""Errors from file systems that do not support hard links."""

_WAL_VERSIONS = 18
"""The offset of the two header bytes that select the journal mode. Both are 2 for WAL."""


class Opener:
    """Opens and reopens blocking connections to one store's file."""

    def __init__(self, path: str, format_: Format, driver: DriverName) -> None:
        """Prepare to open the file at `path`, which must be absolute."""
        self.dbapi: Dbapi = find(driver)
        # Turso's single-process and multi-process modes ignore each other's locks. Give the two
        # modes different driver names, so that the registry of open files refuses to open one file
        # in both.
        exclusive = self.dbapi.is_turso and not format_.multiprocess
        self._mode = f"{driver} (single-process)" if exclusive else driver
        self._given = path
        self._path = path
        self._format = format_
        self._key: registry.Key | None = None
        self._checkpointer = Checkpointer(path)

    def forget(self) -> None:
        """Forget which inode was open, so that the next `connect` may create or use a new file."""
        self._key = None

    def check(self) -> None:
        """Raise `LocalStoreError` if the file was deleted or replaced since it was opened.

        Further commits would go to the old, unlinked file and be lost.
        """
        if self._key is not None and registry.key_of(self._given) != self._key:
            raise LocalStoreError(
                self._format.failure,
                f"the database file {self._given} was deleted or replaced while the store was open",
                context={"file": self._given},
                hint="close this store and open another one",
                retryable=False,
            )

    def checkpoint(self) -> None:
        """Checkpoint SQLite's write-ahead log if that is due. Turso checkpoints automatically."""
        if not self.dbapi.is_turso:
            self._checkpointer.run_if_due()

    def connect(self) -> Connection:
        """Connect. The first call creates the directory, file and tables if they are missing.

        Raises:
            LocalStoreError: see `StoreFile.open`.

        """
        with _as_setup_errors(self._path):
            if not self.dbapi.is_turso:
                check_version()
            if self._key is None:
                self._path = real_name(self._given)
                if problem := mount_problem(self._path):
                    context = {"file": self._path}
                    raise LocalStoreError(BINDING_SETUP_FAILED, problem, context=context)
                make_directory(os.path.dirname(self._path))  # noqa: PTH120
            with opening_lock(os.path.dirname(self._path), BUSY_SECONDS):  # noqa: PTH120
                release = self._acquire()
                try:
                    self.check()
                    connection = self.dbapi.connect(
                        self._path, release, multiprocess=self._format.multiprocess
                    )
                except BaseException:
                    release()
                    raise
            try:
                self._complete(connection)
            except BaseException:
                connection.close()
                raise
            return connection

    def _acquire(self) -> Callable[[], None]:
        """Validate and lock the file, and register it as open. Return a function to undo this."""
        format_, dbapi, path = self._format, self.dbapi, self._path
        with registry.OPENING:
            if not registry.is_open(path, format_.marker, self._mode):
                self._look()
            held = None if dbapi.is_turso else guard.Guard(path, timeout=5)
            try:
                if self._key is None:
                    create_file(path, format_)
                key = registry.opened(path, format_.marker, self._mode)
            except BaseException:
                if held is not None:
                    held.release()
                raise
        if self._key is None:
            self._key = key

        def release() -> None:
            registry.closed(key)
            if held is not None:
                held.release()

        return release

    def _look(self) -> None:
        path = self._path
        if guard.is_live(path):
            # Multi-process Turso has the file open. Skip the format check `probe`, which does not
            # take Turso's locks and could see a partial write. The other processes have already
            # checked the file, and `_complete` checks the schema after we connect.
            if not (self.dbapi.is_turso and self._format.multiprocess):
                raise guard.turso_is_live(path)
            return
        probe(path, self._format)
        if _exists(path) and not os.access(path, os.W_OK):
            raise refused(path, f"{path} is read-only for this process", "make it writable")
        if self.dbapi.is_turso:
            # Turso would not notice the locks of SQLite, or of Turso in a different mode, so check
            # for them here.
            if guard.is_locked(path) or guard.is_locked(path + guard.SUFFIX):
                # A Turso process that is closing drops its lock briefly, then takes it again.
                if self._format.multiprocess and guard.is_live(path):
                    return
                raise guard.others_are_live(path)
            if _exists(f"{path}-journal"):
                _settle(path)
            guard.forget_stale(path)

    def _complete(self, connection: Connection) -> None:
        """Create the tables and the format identifier row, unless the file already has them."""
        if retry_while_busy(lambda: has_schema(connection, self._path, self._format), self.dbapi):
            return
        retry_while_busy(lambda: connection.execute("BEGIN IMMEDIATE"), self.dbapi)
        try:
            if not has_schema(connection, self._path, self._format):
                make_tables(connection, self._format)
            connection.execute("COMMIT")
        except BaseException:
            if connection.in_transaction:
                connection.execute("ROLLBACK")
            raise


def real_name(path: str) -> str:
    """Resolve a database path that is a symbolic link.

    Files such as `-wal` and `-tshm` are named after the database's path. Without this, processes
    that open the database under different names would lock different files.
    """
    return os.path.realpath(path) if os.path.islink(path) else path  # noqa: PTH114


def make_tables(connection: Connection, format_: Format) -> None:
    """Create a format's missing tables, and the row that identifies the format."""
    for statement in format_.ddl():
        connection.execute(statement)
    request = COMPILER.request(SET_MARKER, {"marker": format_.marker})
    connection.execute(request.sql, request.arguments)


def create_file(path: str, format_: Format) -> None:
    """Create the database file if it is missing, atomically and durably.

    A concurrent process sees either no file or a complete one.
    """
    if _exists(path):
        return
    directory = os.path.dirname(path)  # noqa: PTH120
    name = os.path.join(directory, f".{format_.file}-{uuid.uuid4().hex}")  # noqa: PTH118
    descriptor = os.open(name, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o666)
    try:
        with open(descriptor, "wb") as file:  # noqa: PTH123
            with contextlib.closing(sqlite3.connect(name, isolation_level=None)) as draft:
                # An incomplete file never gets its final name, so it needs no journal.
                draft.executescript("PRAGMA journal_mode=OFF; PRAGMA synchronous=OFF")
                make_tables(draft, format_)
            file.seek(_WAL_VERSIONS)
            file.write(b"\x02\x02")
            file.flush()
            os.fsync(descriptor)
        _give_name(name, path)
    except sqlite3.OperationalError as error:
        raise OSError(str(error)) from error  # A full or failing disk.
    finally:
        os.unlink(name)  # noqa: PTH108
    sync_directory(directory)


def _give_name(file: str, name: str) -> None:
    """Hard-link `file` to `name`, unless another process has created `name` first."""
    try:
        os.link(file, name)
    except FileExistsError:
        pass
    except OSError as error:
        if error.errno not in _NO_LINKS:
            raise
        # This file system has no hard links, so create an empty file instead. `Opener._complete`
        # then adds the tables in one transaction.
        os.close(os.open(name, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o666))


def make_directory(directory: str, mode: int = 0o777) -> None:
    """Durably create an absolute directory and its missing parents.

    `mode` applies only to the last component.
    """
    missing: list[str] = []
    while not os.path.isdir(directory):  # noqa: PTH112
        missing.append(directory)
        directory = os.path.dirname(directory)  # noqa: PTH120
    while missing:
        made = missing.pop()
        try:
            os.mkdir(made, 0o777 if missing else mode)  # noqa: PTH102
        except FileExistsError:
            if not os.path.isdir(made):  # noqa: PTH112
                raise
        # Sync the parent even if another process created the directory, because that process may
        # not have synced it yet.
        sync_directory(os.path.dirname(made))  # noqa: PTH120


def sync_directory(directory: str) -> None:
    """Make the directory's entries durable."""
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _settle(path: str) -> None:
    """If a crash left a rollback journal, let SQLite apply it, because Turso would ignore it."""
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as connection:
        connection.execute("PRAGMA journal_mode=WAL").fetchall()


def _exists(path: str) -> bool:
    return os.path.exists(path)  # noqa: PTH110


@contextlib.contextmanager
def _as_setup_errors(path: str) -> Iterator[None]:
    """Convert operating system and driver errors to `LocalStoreError`."""
    try:
        yield
    except LocalStoreError:
        raise
    except (OSError, ValueError) as error:
        raise LocalStoreError(
            LOCAL_FILESYSTEM_ERROR,
            f"{path} cannot be opened: {error}",
            context={"file": path},
            hint="use a writable directory on a local disk with free space",
        ) from error
    except Exception as error:
        raise refused(path, f"{path} cannot be opened: {error}") from error
