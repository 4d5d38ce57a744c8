"""Receive a stream's events on another event loop than the store's."""

from __future__ import annotations

import asyncio
import contextlib
from collections import deque
from typing import TYPE_CHECKING, Self, final

from alkstore_core._tasks.stores.stores import call
from alkstore_core.errors import Closed

if TYPE_CHECKING:
    from alkstore_core._store.store import Store
    from alkstore_core._store.streams import EventReceiver
    from alkstore_core.values import StreamEvent


@final
class AppEventReceiver:
    """An async iterator over a stream's events; see `AsyncAppStore.subscribe`."""

    def __init__(self, store: Store, receiver: EventReceiver) -> None:
        self._store: Store = store
        self._receiver: EventReceiver = receiver
        self._store_loop: asyncio.AbstractEventLoop = asyncio.get_running_loop()
        self._fetching: asyncio.Lock = asyncio.Lock()
        # An event waits here, because a return value between two loops is lost to a cancellation.
        self._fetched: deque[StreamEvent] = deque()
        self._ended: bool = False

    async def recv(self) -> StreamEvent | None:
        """Wait for the next event, or return `None` if the receiver is closed. Safe to cancel.

        Raises:
            DatabaseError: The read failed. Call again to resume from the same position.

        """
        while not self._ended:
            if self._fetched:
                return self._fetched.popleft()
            try:
                await call(self._store, lambda _: self._fetch())
            except Closed:
                self._ended = True
        return None

    async def close(self) -> None:
        """Close the receiver, so that `recv` returns `None`. Closing twice is safe."""
        self._ended = True
        # Do not wait: once a client has disconnected, Starlette cancels every further `await`.
        with contextlib.suppress(RuntimeError):  # The loop has ended with its store.
            self._store_loop.call_soon_threadsafe(self._receiver.end)

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> StreamEvent:
        event = await self.recv()
        if event is None:
            raise StopAsyncIteration
        return event

    async def _fetch(self) -> None:
        async with self._fetching:
            if self._fetched:
                return
            if (event := await self._receiver.recv()) is None:
                self._ended = True
            else:
                self._fetched.append(event)
