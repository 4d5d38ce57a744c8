"""Deliver the wakes that any connection has committed."""

from __future__ import annotations

import asyncio
import contextlib
from typing import TYPE_CHECKING

from alkstore_core import DatabaseError
from alkstore_core.hub import Hub

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core.spi import Subscription, Topic


class PollingHub(Hub):
    """Fires each topic whose stored number has changed."""

    def __init__(self, read: Callable[[], Awaitable[dict[Topic, int]]]) -> None:
        super().__init__()
        self._read = read
        self._seen: dict[Topic, int] = {}
        self._polling = asyncio.Lock()

    async def subscribe(self, topic: Topic) -> Subscription:
        """Deliver earlier wakes first, so that the new subscriber does not get them."""
        await self._poll()
        return await super().subscribe(topic)

    async def watch(self) -> None:
        """Poll until cancelled. Wakes stay stored, so an outage only delays them."""
        while True:
            await asyncio.sleep(0.02)
            with contextlib.suppress(DatabaseError):
                await self._poll()

    async def _poll(self) -> None:
        async with self._polling:
            before, self._seen = self._seen, await self._read()
            for topic, _ in self._seen.items() - before.items():
                self.fire(topic)
