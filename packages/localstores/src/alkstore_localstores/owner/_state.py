"""The layout and locking of a state directory."""

from __future__ import annotations

import contextlib
import os
import re
import secrets
import shutil
from pathlib import Path
from typing import Any, Final, Self

from alkstore_localstores._storage.opening import make_directory, sync_directory
from alkstore_localstores._storage.process_locks import check_platform
from alkstore_localstores.errors import (
    BINDING_SETUP_FAILED,
    INVALID_INPUT,
    LOCAL_FILESYSTEM_ERROR,
    LocalStoreError,
    shown,
)

with contextlib.suppress(ImportError):  # `check_platform` reports it.
    import fcntl

OWNED: Final = "queue-owned"
LEGACY: Final = "queue"
TOKENS: Final = "queue-tokens"
LOCK: Final = "owner.lock"
SOCKET: Final = "owner.sock"

_RESOURCE = re.compile(r"[A-Za-z0-9_-]{1,64}")
_DELETED = ".deleted-"


def check_resource(resource: Any) -> str:
    """Return a resource id if it is safe in file names and URLs, or raise `INVALID_INPUT`."""
    if not isinstance(resource, str) or not _RESOURCE.fullmatch(resource):
        raise LocalStoreError(
            INVALID_INPUT,
            f"{shown(resource)} is not a valid resource id (queue name): use 1 to 64 ASCII "
            "letters, digits, '_' and '-'",
        )
    return resource


class StateDirectory:
    """The paths in a queue server's state directory: queues, tokens and the control socket."""

    def __init__(self, path: str | os.PathLike[str]) -> None:
        """Store `path` as an absolute path. Raise `INVALID_INPUT` if it is not a valid path."""
        check_platform()
        try:
            name = os.fsdecode(path)
        except TypeError as error:
            kind = type(path).__name__
            raise LocalStoreError(
                INVALID_INPUT, f"the state directory must be a path, not {kind}"
            ) from error
        if "\0" in name:
            raise LocalStoreError(
                INVALID_INPUT, f"{name!r} is not a valid path: it contains a NUL character"
            )
        self.path = Path(name).absolute()
        self.tokens = self.path / TOKENS
        self.socket = self.path / SOCKET

    def owned(self, resource: str) -> Path:
        """Return a queue's directory."""
        return self.path / OWNED / check_resource(resource)

    def legacy(self, resource: str) -> Path:
        """Return the directory in which older releases keep a queue."""
        return self.path / LEGACY / check_resource(resource)

    def check_legacy(self, resource: str) -> None:
        """Raise `BINDING_SETUP_FAILED` if the queue also has a directory from an older release.

        Clients of that release may still be using the directory.
        """
        legacy = self.legacy(resource)
        if os.path.lexists(legacy):
            raise LocalStoreError(
                BINDING_SETUP_FAILED,
                f"cannot open queue {resource!r}: the legacy directory {legacy} exists, and "
                "clients of older releases may be using it",
                context={"resource": resource, "directory": str(legacy)},
                hint="stop them all and move it with: alkstore-localstores migrate-legacy "
                f"--state-dir {self.path} {resource}",
            )

    def resources(self) -> list[str]:
        """Return the sorted names of the existing queues.

        Raises:
            LocalStoreError: `LOCAL_FILESYSTEM_ERROR` if the `queue-owned` directory is unreadable.

        """
        found = self._entries()
        try:
            return sorted(p.name for p in found if _RESOURCE.fullmatch(p.name) and p.is_dir())
        except OSError as error:
            raise _unusable(self.path, error) from error

    def set_aside(self, resource: str) -> Path:
        """Rename a queue's directory for deletion, and return its new path.

        This keeps a half-deleted directory from being opened as a queue. Raises
        `LOCAL_FILESYSTEM_ERROR` if the rename failed or may not be durable.
        """
        owned = self.owned(resource)
        doomed = owned.with_name(f"{_DELETED}{resource}-{secrets.token_hex(8)}")
        try:
            with contextlib.suppress(FileNotFoundError):
                owned.rename(doomed)
                sync_directory(str(owned.parent))
        except OSError as error:
            raise _not_deleted(owned, error) from error
        return doomed

    def set_aside_before(self) -> list[tuple[str, Path]]:
        """Return the queue name and path of each directory that still awaits deletion.

        Raises:
            LocalStoreError: `LOCAL_FILESYSTEM_ERROR` if the `queue-owned` directory is unreadable.

        """
        found = (path for path in self._entries() if path.name.startswith(_DELETED))
        named = ((path.name.removeprefix(_DELETED).rpartition("-")[0], path) for path in found)
        return [(resource, path) for resource, path in named if resource]

    def _entries(self) -> list[Path]:
        try:
            return list((self.path / OWNED).iterdir())
        except FileNotFoundError:
            return []
        except OSError as error:
            raise _unusable(self.path, error) from error

    def delete(self, doomed: Path) -> None:
        """Delete a directory that `set_aside` returned, if it still exists.

        Raises:
            LocalStoreError: `LOCAL_FILESYSTEM_ERROR` if the directory was not completely deleted.

        """
        try:
            if doomed.is_symlink():
                # Remove only the link, not its target.
                doomed.unlink()
            elif doomed.exists():
                shutil.rmtree(doomed)
        except OSError as error:
            raise _not_deleted(doomed, error) from error


class OwnerLock:
    """An exclusive lock that lets one process open the queues of a state directory.

    The operating system releases it when the process exits, even after a crash.
    """

    def __init__(self, state: StateDirectory) -> None:
        """Take the lock without waiting, creating the directory if it is missing.

        Raises:
            LocalStoreError: `BINDING_SETUP_FAILED` if another process holds the lock;
                `LOCAL_FILESYSTEM_ERROR` if the directory cannot be used.

        """
        path = state.path / LOCK
        try:
            make_directory(str(state.path))
            self._descriptor = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        except OSError as error:
            raise _unusable(state.path, error) from error
        try:
            fcntl.flock(self._descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            holder = os.pread(self._descriptor, 32, 0).decode(errors="replace").strip()
            self.release()
            raise LocalStoreError(
                BINDING_SETUP_FAILED,
                f"the state directory {state.path} is already owned by process {holder or '?'}",
                context={"directory": str(state.path)},
                hint=(
                    "stop that process first; create-queue, delete-queue and stats also work "
                    "while it runs"
                ),
            ) from error
        except OSError as error:
            self.release()
            raise _unusable(state.path, error) from error
        # Write our PID for other processes to show in their error messages. Ignore a failed write,
        # so that the server still starts on a full disk and its queues can be drained.
        with contextlib.suppress(OSError):
            os.ftruncate(self._descriptor, 0)
            os.pwrite(self._descriptor, f"{os.getpid()}\n".encode(), 0)

    def release(self) -> None:
        """Release the lock. Idempotent."""
        descriptor, self._descriptor = self._descriptor, -1
        if descriptor >= 0:
            os.close(descriptor)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.release()


def _unusable(path: Path, error: OSError) -> LocalStoreError:
    return LocalStoreError(
        LOCAL_FILESYSTEM_ERROR,
        f"the state directory {path} cannot be used: {error}",
        context={"directory": str(path)},
    )


def _not_deleted(path: Path, error: OSError) -> LocalStoreError:
    return LocalStoreError(
        LOCAL_FILESYSTEM_ERROR,
        f"{error.filename or path} cannot be deleted: {error.strerror}",
        context={"directory": str(path)},
    )
