"""`QueueOwner`: opens, serves and deletes the queues of a state directory."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from typing import TYPE_CHECKING, Self

from alkstore_core.completion import to_the_end
from alkstore_core.support.spawning import start_task
from alkstore_localstores._queue.local import LocalQueue
from alkstore_localstores.errors import (
    INVALID_INPUT,
    LOCAL_QUEUE_OWNER_NOT_READY,
    LocalStoreError,
)
from alkstore_localstores.owner._state import OwnerLock, StateDirectory, check_resource
from alkstore_localstores.owner._tokens import Tokens

if TYPE_CHECKING:
    import os
    from collections.abc import Callable
    from types import TracebackType

    from alkstore_localstores._queue.messages import QueueStats
    from alkstore_localstores._storage.drivers import DriverName

_log = logging.getLogger(__name__)


class _Served:
    """A queue and the number of operations that are using it."""

    def __init__(self, queue: LocalQueue) -> None:
        self.queue = queue
        self.opening = asyncio.Lock()
        self.is_open = False
        self.running = 0
        self.idle = asyncio.Event()


class QueueOwner:
    """The exclusive owner of the queues in a state directory.

    `start` locks the directory and opens its queues. A queue that fails to open does not affect the
    others, and is retried when it is next used. Closing waits for running operations.

    `create`, `delete` and `close` always finish before a cancellation takes effect.
    """

    def __init__(
        self,
        state_dir: str | os.PathLike[str],
        *,
        driver: DriverName = "sqlite3",
        clock: Callable[[], int] | None = None,
    ) -> None:
        self.state = StateDirectory(state_dir)
        self.tokens = Tokens(self.state.tokens)
        self._driver: DriverName = driver
        self._clock = clock
        self._held: OwnerLock | None = None
        self._is_started = False
        self._served: dict[str, _Served] = {}
        # Serializes the creation and deletion of queues.
        self._changing = asyncio.Lock()

    @property
    def resources(self) -> list[str]:
        """The names of the queues, sorted."""
        return sorted(self._served)

    async def start(self) -> None:
        """Lock the state directory, creating it if it is missing, and open its queues.

        Raises:
            LocalStoreError: `BINDING_SETUP_FAILED` if another process owns the directory;
                `LOCAL_FILESYSTEM_ERROR` if the directory cannot be used.

        """
        # Take the lock synchronously. If `start` were cancelled, a worker thread could still take
        # the lock afterwards, and nothing would release it.
        self._held = OwnerLock(self.state)
        try:
            found = await asyncio.to_thread(self.state.resources)
            await asyncio.to_thread(self._finish_deletions, found)
            self._is_started = True
            for resource in found:
                await self._serve(resource)
            for resource in found:
                with contextlib.suppress(LocalStoreError):
                    async with self.use(resource):
                        pass
        except BaseException:
            await self.close()
            raise

    async def close(self) -> None:
        """Wait for running operations, close the queues and unlock the directory. Idempotent."""
        self._is_started = False
        await to_the_end(start_task(self._close()))

    async def _close(self) -> None:
        async with self._changing:
            for resource in list(self._served):
                await self._retire(self._served[resource])
                del self._served[resource]
            held, self._held = self._held, None
            if held is not None:
                held.release()

    async def __aenter__(self) -> Self:
        await self.start()
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        await self.close()

    async def create(self, resource: str) -> str:
        """Create a queue if it is missing and return its token, which is the same on every call.

        Raises:
            LocalStoreError: `INVALID_INPUT` if the resource id is invalid; `BINDING_SETUP_FAILED`
                if a legacy directory exists or the file is not a queue; `LOCAL_FILESYSTEM_ERROR` if
                a file operation fails.

        """
        check_resource(resource)
        return await to_the_end(start_task(self._create(resource)))

    async def _create(self, resource: str) -> str:
        async with self._changing:
            self._check_started()
            await asyncio.to_thread(self.state.check_legacy, resource)
            served = self._served.get(resource)
            if served is None:
                await asyncio.to_thread(self._revoke_deleted, resource)
                served = self._make(resource)
            try:
                await self._open(resource, served)
                token = await asyncio.to_thread(self.tokens.issue, resource)
            except BaseException:
                if resource not in self._served:
                    await served.queue.close()
                raise
            self._served[resource] = served
            return token

    async def delete(self, resource: str) -> None:
        """Delete a queue and all its messages.

        New operations are rejected and running ones finish. The token and all handles are then
        revoked, and the directory is removed.

        Raises:
            LocalStoreError: `INVALID_INPUT` if there is no such queue; `LOCAL_FILESYSTEM_ERROR` if
                a file operation fails. Remaining files are deleted at the next start.

        """
        check_resource(resource)
        await to_the_end(start_task(self._delete(resource)))

    async def _delete(self, resource: str) -> None:
        async with self._changing:
            self._check_started()
            # From here on, requests for this queue are rejected as if it did not exist.
            self.tokens.forget(resource)
            served = self._served.pop(resource, None)
            if served is None and resource not in await asyncio.to_thread(self.state.resources):
                raise LocalStoreError(INVALID_INPUT, f"there is no queue {resource!r}")
            if served is not None:
                await self._retire(served)
            doomed = await asyncio.to_thread(self.state.set_aside, resource)
            await asyncio.to_thread(self.tokens.revoke, resource)
            await asyncio.to_thread(self.state.delete, doomed)

    async def stats(self, resource: str) -> QueueStats:
        """Count a queue's messages.

        Raises:
            LocalStoreError: the errors of `use` and of `LocalQueue.stats`.

        """
        async with self.use(resource) as queue:
            return await queue.stats()

    def use(self, resource: str) -> Use:
        """Return a context manager that provides the queue and delays its deletion until exit.

        Entering it raises:
            LocalStoreError: `INVALID_INPUT` if the queue does not exist or is being deleted;
                `LOCAL_QUEUE_OWNER_NOT_READY` if the queue cannot be opened.
        """
        return Use(self, resource)

    def _found(self, resource: str) -> _Served:
        self._check_started()
        served = self._served.get(resource)
        if served is None:
            raise LocalStoreError(INVALID_INPUT, f"there is no queue {resource!r}")
        return served

    def _finish_deletions(self, found: list[str]) -> None:
        """Complete the queue deletions that a crash interrupted. `found` lists existing queues.

        Revoke a token only if its queue's directory was renamed for deletion. A queue that is
        merely missing keeps its token, because its disk may just be unmounted.
        """
        for resource, doomed in self.state.set_aside_before():
            if resource not in found:
                self.tokens.revoke(resource)
            try:
                self.state.delete(doomed)
            except LocalStoreError as error:
                _log.warning("cannot remove the files of a deleted queue: %s", error)

    def _revoke_deleted(self, resource: str) -> None:
        """Revoke the token left by a failed deletion, so that a new queue cannot inherit it.

        Call this before creating the new queue's directory. Otherwise, after a crash in between,
        the server would accept the old token for the new queue.
        """
        if any(resource == deleted for deleted, _ in self.state.set_aside_before()):
            self.tokens.revoke(resource)

    def _check_started(self) -> None:
        if not self._is_started:
            raise LocalStoreError(
                LOCAL_QUEUE_OWNER_NOT_READY,
                f"the queue server for {self.state.path} is starting, stopping or not started",
                hint="try again in a moment",
            )

    def _make(self, resource: str) -> _Served:
        directory = self.state.owned(resource)
        return _Served(LocalQueue(directory, driver=self._driver, clock=self._clock))

    async def _serve(self, resource: str) -> None:
        try:
            # Load the token, or create one for a queue that has none, such as a migrated queue.
            await asyncio.to_thread(self.tokens.issue, resource)
        except LocalStoreError as error:
            # The queue is still listed, but without a token every HTTP request is rejected.
            _log.error("queue %r is not served over HTTP: %s", resource, error)
        self._served[resource] = self._make(resource)

    async def _open(self, resource: str, served: _Served) -> None:
        async with served.opening:
            if not served.is_open:
                await asyncio.to_thread(self.state.check_legacy, resource)
                await served.queue.open()
                served.is_open = True

    async def _open_again(self, resource: str, served: _Served) -> None:
        try:
            await self._open(resource, served)
        except LocalStoreError as error:
            _log.warning("queue %r cannot be opened: %s", resource, error)
            raise LocalStoreError(
                LOCAL_QUEUE_OWNER_NOT_READY,
                f"queue {resource!r} cannot be opened: {error.message}",
                hint=error.hint,
                source=error,
            ) from error

    async def _retire(self, served: _Served) -> None:
        """Wait for a queue's running operations, then close it.

        The caller must already have stopped new operations from starting.
        """
        while served.running:
            served.idle.clear()
            await served.idle.wait()
        await served.queue.close()


class Use:
    """The context manager that `QueueOwner.use` returns."""

    __slots__ = ("_owner", "_resource", "_served")

    def __init__(self, owner: QueueOwner, resource: str) -> None:
        self._owner = owner
        self._resource = resource

    async def __aenter__(self) -> LocalQueue:
        served = self._served = self._owner._found(self._resource)  # noqa: SLF001
        served.running += 1
        if not served.is_open:
            try:
                await self._owner._open_again(self._resource, served)  # noqa: SLF001
            except BaseException:
                self._leave()
                raise
        return served.queue

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._leave()

    def _leave(self) -> None:
        served = self._served
        served.running -= 1
        if not served.running:
            served.idle.set()
