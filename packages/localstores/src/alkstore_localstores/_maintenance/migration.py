"""Move a stopped queue from an older release to the current directory layout."""

from __future__ import annotations

import errno
import hashlib
import os
import secrets
import stat
import time
from shutil import copytree, rmtree
from typing import TYPE_CHECKING

import attrs

from alkstore_localstores._storage.formats import QUEUE
from alkstore_localstores._storage.holders import exclusively, refuse_live
from alkstore_localstores._storage.opening import make_directory, sync_directory
from alkstore_localstores._storage.probe import probe
from alkstore_localstores.errors import (
    BINDING_SETUP_FAILED,
    LOCAL_FILESYSTEM_ERROR,
    LocalStoreError,
)
from alkstore_localstores.owner._state import OwnerLock, StateDirectory

if TYPE_CHECKING:
    from pathlib import Path

BACKUPS = "queue-backups"
"""The directory below the state directory that backups go to."""


@attrs.frozen
class Migration:
    """The result of a migration: the queue's old and new directories, and its backup."""

    source: Path
    destination: Path
    backup: Path
    """A copy of the original directory, synced to disk before the move."""


def migrate_legacy(state_dir: str | os.PathLike[str], resource: str) -> Migration:
    """Back up `queue/<resource>` and move it to `queue-owned/<resource>`. Blocking.

    The files' contents are unchanged. During the move, no server can start and no client can open
    the queue. Stop all clients and their supervisors first anyway, because clients in containers
    cannot always be detected.

    Raises:
        LocalStoreError: `INVALID_INPUT` if the resource id is invalid; `BINDING_SETUP_FAILED` if
            the queue is missing, has another format or is in use, or the destination exists;
            `LOCAL_FILESYSTEM_ERROR` if a file operation fails. The queue has not moved unless the
            message says so.

    """
    state = StateDirectory(state_dir)
    source, destination = state.legacy(resource), state.owned(resource)
    _check(state, source, destination)
    with OwnerLock(state):
        _check(state, source, destination)
        database = str(source / QUEUE.file)
        try:
            probe(database, QUEUE)
            with exclusively(database):
                return _move(state, source, destination)
        except OSError as error:
            raise LocalStoreError(
                LOCAL_FILESYSTEM_ERROR,
                f"{source} was not moved: {error}",
                context={"path": str(source)},
            ) from error


def _check(state: StateDirectory, source: Path, destination: Path) -> None:
    if source.is_symlink() or not source.is_dir():
        raise _refused(f"there is no queue to move: {source} is not a directory", source)
    if not (source / QUEUE.file).is_file():
        raise _refused(f"there is no queue to move: {source} does not contain {QUEUE.file}", source)
    if os.path.lexists(destination):
        raise _refused(
            f"{destination} already exists; nothing was moved",
            destination,
            "check which directory contains the current queue, and move the other one away",
        )
    refuse_live(str(source / QUEUE.file))
    odd = [p for p in source.rglob("*") if not stat.S_ISREG(p.lstat().st_mode) and not p.is_dir()]
    if odd:
        raise _refused(f"{odd[0]} is neither a file nor a directory", source)
    if source.stat().st_dev != state.path.stat().st_dev:
        raise _refused(f"{source} and {state.path} are on different file systems", source)


def _move(state: StateDirectory, source: Path, destination: Path) -> Migration:
    backup = _back_up(source, state.path / BACKUPS)
    make_directory(str(destination.parent))
    if os.path.lexists(destination):
        raise _refused(f"{destination} already exists; nothing was moved", destination)
    source.rename(destination)
    try:
        for directory in (destination.parent, source.parent, state.path):
            sync_directory(str(directory))
    except OSError as error:
        raise LocalStoreError(
            LOCAL_FILESYSTEM_ERROR,
            f"{source} was moved to {destination}, but it is unknown whether the move would "
            f"survive a power failure: {error}",
            context={"path": str(destination), "backup": str(backup)},
            hint=f"check the disk before starting the queue server; a backup is in {backup}",
            retryable=False,
        ) from error
    return Migration(source, destination, backup)


def _back_up(source: Path, home: Path) -> Path:
    """Copy a directory into `home`, sync and verify the copy, and return its path."""
    make_directory(str(home), 0o700)
    backup = home / f"{source.name}-{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())}"
    if os.path.lexists(backup):
        raise _refused(f"the backup {backup} already exists", backup, "try again")
    # Copy under a temporary name, so that a partial copy cannot be mistaken for a backup.
    draft = home / f".{backup.name}-{secrets.token_hex(8)}"
    try:
        _copy(source, draft)
        draft.rename(backup)
        sync_directory(str(home))
    except BaseException:
        rmtree(draft, ignore_errors=True)
        raise
    return backup


def _copy(source: Path, draft: Path) -> None:
    copytree(source, draft, symlinks=True)
    for copy in [*draft.rglob("*"), draft]:
        descriptor = os.open(copy, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
    if _digests(source) != _digests(draft):
        raise OSError(errno.EIO, f"the backup {draft} does not match the original")


def _digests(directory: Path) -> dict[str, str]:
    return {
        str(path.relative_to(directory)): hashlib.sha256(path.read_bytes()).hexdigest()
        for path in directory.rglob("*")
        if path.is_file()
    }


def _refused(message: str, path: Path, hint: str | None = None) -> LocalStoreError:
    return LocalStoreError(BINDING_SETUP_FAILED, message, context={"path": str(path)}, hint=hint)
