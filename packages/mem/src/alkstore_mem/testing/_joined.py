"""Lets the test helpers see a transaction that the test will roll back."""

# ruff: noqa: SLF001 - the distributions are released together

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any, TypeVar, cast

from alkstore_core import JobHandle, Store
from alkstore_core.sql import JoinedSyncTx, JoinedTx
from alkstore_core.support.testing import Runtime
from alkstore_core.sync import SyncStore

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core.spi import Session

T = TypeVar("T")


def store_of(subject: object) -> Store:
    """Return the async store through which a helper reads and writes.

    Raises:
        TypeError: The subject is neither a store nor the result of `join`.

    """
    if isinstance(subject, SyncStore):
        subject = subject.wrapped
    if isinstance(subject, JoinedSyncTx):
        subject = subject._tx
    if isinstance(subject, JoinedTx):
        return JoinedStore(subject)
    if isinstance(subject, Store):
        return subject
    raise TypeError(
        "the test helpers take a Store, a SyncStore or the result of store.join(), not "
        f"{type(subject).__name__}"
    )


class JoinedStore(Store):
    """A view of a store whose reads and job handles use a joined connection."""

    def __init__(self, joined: JoinedTx) -> None:
        super().__init__(joined._runtime.engine)
        self._runtime = _JoinedRuntime(joined)
        self.original: Store = joined._store or self

    async def claim(self, queue: str, worker_id: str) -> JobHandle | None:
        """Claim one job. Unlike `claim_one`, this needs no event loop."""
        jobs = await self._runtime.session().claim(queue, worker_id, 1)
        return JobHandle(self._runtime, jobs[0]) if jobs else None

    def on_loop(self, work: Awaitable[T]) -> T:
        """Block until `work` has run on the store's event loop, which is in another thread."""

        async def run() -> T:
            return await work

        loop = cast("asyncio.AbstractEventLoop", self.original._runtime._home)
        return asyncio.run_coroutine_threadsafe(run(), loop).result()

    def is_on_loop(self) -> bool:
        """Return whether the store's event loop runs in this thread."""
        try:
            return asyncio.get_running_loop() is self.original._runtime._home
        except RuntimeError:
            return False


class _JoinedRuntime(Runtime):
    def __init__(self, joined: JoinedTx) -> None:
        super().__init__(joined._runtime.engine)
        self._auto = cast("Session", _JoinedSession(joined))

    def session(self) -> Session:
        return self._auto


class _JoinedSession:
    """Forwards each session method as one joined call."""

    def __init__(self, joined: JoinedTx) -> None:
        self._joined = joined

    def __getattr__(self, name: str) -> Callable[..., Awaitable[Any]]:
        async def forward(*args: Any, **kwargs: Any) -> Any:
            async with self._joined._turn() as session:
                return await getattr(session, name)(*args, **kwargs)

        return forward
