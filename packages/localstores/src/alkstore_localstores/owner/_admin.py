"""The queue server's control protocol: JSON lines over `owner.sock` (mode 0600).

A request is `{"command": …, "resource": …}` and the response is `{"ok": …}` or `{"error": …}`. The
socket's file mode is the only access control.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import os
import socket
import sys
from typing import TYPE_CHECKING, Any, Final, Self

import attrs

from alkstore_localstores.errors import (
    INVALID_INPUT,
    LOCAL_FILESYSTEM_ERROR,
    LOCAL_QUEUE_OWNER_NOT_READY,
    QUEUE_OPERATION_FAILED,
    LocalStoreError,
    shown,
)
from alkstore_localstores.owner._state import StateDirectory

if TYPE_CHECKING:
    from collections.abc import Iterator

    from alkstore_localstores.owner.owner import QueueOwner

_log = logging.getLogger("alkstore_localstores.owner")

_LINE_LIMIT = 1 << 20

# The longest socket path, in bytes, that all systems accept. Linux allows 107.
_NAME_LIMIT = 100

# Stop Python 3.13+ from unlinking the socket on close. It would use the name passed to `bind`,
# which may be a `/proc/self/fd` path from `_reachable` that is no longer valid.
_KEPT: dict[str, Any] = {"cleanup_socket": False} if sys.version_info >= (3, 13) else {}

ASK_SECONDS: Final = 60.0
"""Seconds that the CLI waits for a reply. Deleting a queue waits for its running operations."""


async def carry_out(owner: QueueOwner, address: str | None, request: Any) -> Any:
    """Run one control command. Raise `LocalStoreError` if it is unknown or fails."""
    match request:
        case {"command": "create", "resource": str(resource)}:
            token = await owner.create(resource)
            endpoint = None if address is None else f"{address}/queues/{resource}"
            return {"resource": resource, "endpoint": endpoint, "token": token}
        case {"command": "delete", "resource": str(resource)}:
            await owner.delete(resource)
            return {"resource": resource}
        case {"command": "stats", "resource": str(resource)}:
            return [{"resource": resource, **attrs.asdict(await owner.stats(resource))}]
        case {"command": "stats"}:
            return [await _stats_or_error(owner, resource) for resource in owner.resources]
    raise LocalStoreError(INVALID_INPUT, "the queue server does not support this command")


async def _stats_or_error(owner: QueueOwner, resource: str) -> dict[str, Any]:
    try:
        return {"resource": resource, **attrs.asdict(await owner.stats(resource))}
    except LocalStoreError as error:
        return {"resource": resource, "error": error.message}


class AdminServer:
    """Serves control commands on the socket `owner.sock` during an `async with` block."""

    def __init__(self, owner: QueueOwner, address: str) -> None:
        self._owner = owner
        self._address = address
        self._path = owner.state.socket

    async def __aenter__(self) -> Self:
        try:
            self._server = await asyncio.start_unix_server(
                self._talk, sock=_bound(str(self._path)), limit=_LINE_LIMIT, **_KEPT
            )
        except OSError as error:
            raise LocalStoreError(
                LOCAL_FILESYSTEM_ERROR, f"cannot listen on {self._path}: {error}"
            ) from error
        return self

    async def __aexit__(self, *_: object) -> None:
        self._server.close()
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self._path)  # noqa: PTH108 - no Path in a coroutine

    async def _talk(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            with contextlib.suppress(ConnectionError):
                writer.write(json.dumps(await self._answer(reader)).encode() + b"\n")
                await writer.drain()
        finally:
            writer.close()

    async def _answer(self, reader: asyncio.StreamReader) -> dict[str, Any]:
        try:
            request = json.loads(await reader.readline())
        except (ValueError, RecursionError):
            return {"error": LocalStoreError(INVALID_INPUT, "invalid request").envelope()}
        try:
            return {"ok": await carry_out(self._owner, self._address, request)}
        except LocalStoreError as error:
            return {"error": error.envelope()}
        except Exception as error:  # noqa: BLE001 - the client must get a response
            _log.exception("a command failed")
            failed = LocalStoreError(
                QUEUE_OPERATION_FAILED,
                f"the queue server failed: {shown(error)}. Whether the command took effect is "
                "unknown; see the server's log",
                internal=True,
                retryable=False,
            )
            return {"error": failed.envelope()}


def ask(state_dir: str | os.PathLike[str], request: dict[str, Any]) -> Any:
    """Send a command to the running server, or run it in this process if there is none.

    Raises:
        LocalStoreError: the error that the command raised, or `LOCAL_QUEUE_OWNER_NOT_READY` if the
            running server does not respond.

    """
    state = StateDirectory(state_dir)
    try:
        with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as connection:
            connection.settimeout(ASK_SECONDS)
            with _reachable(str(state.socket)) as path:
                connection.connect(path)
            connection.sendall(json.dumps(request).encode() + b"\n")
            with connection.makefile("rb") as file:
                line = file.readline()
    except (FileNotFoundError, ConnectionRefusedError):
        return asyncio.run(_as_owner(state, request))
    except OSError as error:
        raise _unanswered(state, str(error)) from error
    try:
        answer = json.loads(line)
    except ValueError as error:
        raise _unanswered(state, "it closed the connection") from error
    if "error" in answer:
        raise LocalStoreError.from_envelope(answer["error"])
    return answer["ok"]


async def _as_owner(state: StateDirectory, request: dict[str, Any]) -> Any:
    from alkstore_localstores.owner.owner import QueueOwner  # noqa: PLC0415 - slow, often unneeded

    if not state.path.is_dir() and request["command"] != "create":
        raise LocalStoreError(INVALID_INPUT, f"{state.path} is not a state directory")
    async with QueueOwner(state.path) as owner:
        return await carry_out(owner, None, request)


def _bound(path: str) -> socket.socket:
    """Return a bound socket with mode 0600 that is not listening yet."""
    with contextlib.suppress(FileNotFoundError):
        # This process holds the state directory's lock, so no other server is running. An existing
        # socket was left by a server that was killed.
        os.unlink(path)  # noqa: PTH108
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    try:
        with _reachable(path) as name:
            listener.bind(name)
            # Setting the mode after `bind` is safe, because nothing can connect before `listen`.
            os.chmod(name, 0o600)  # noqa: PTH101
    except BaseException:
        listener.close()
        raise
    return listener


@contextlib.contextmanager
def _reachable(path: str) -> Iterator[str]:
    """Yield a path to the socket that fits the system's length limit for socket paths.

    If `path` is too long, yield an alias of it under `/proc/self/fd`.
    """
    if len(os.fsencode(path)) <= _NAME_LIMIT or not hasattr(os, "O_PATH"):
        yield path
        return
    directory, name = os.path.split(path)
    descriptor = os.open(directory, os.O_PATH | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        yield f"/proc/self/fd/{descriptor}/{name}"
    finally:
        os.close(descriptor)


def _unanswered(state: StateDirectory, reason: str) -> LocalStoreError:
    return LocalStoreError(
        LOCAL_QUEUE_OWNER_NOT_READY,
        f"the queue server for {state.path} did not respond: {reason}. Whether the command took "
        "effect is unknown",
    )
