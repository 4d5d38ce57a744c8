"""Interruptible waits, and the backoff for database outages."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Coroutine

    from alkstore_core.stop import StopToken
    from alkstore_core.store import Store


class Alarm:
    """Lets one task sleep until `ring` is called. An early `ring` ends the next wait."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._rung = False
        self._bell: asyncio.Future[None] | None = None

    def ring(self) -> None:
        """End the current wait, or else the next one."""
        self._rung = True
        if self._bell is not None and not self._bell.done():
            self._bell.set_result(None)

    async def wait(self, until: float | None = None) -> None:
        """Wait for `ring`, or until `Store.mark()` reaches `until`."""
        if not self._rung:
            loop = asyncio.get_running_loop()
            bell = self._bell = loop.create_future()
            sleeper = None
            if until is not None:
                sleeper = loop.create_task(self._store.sleep_until(until))
                sleeper.add_done_callback(self._wake)
            try:
                await bell
            finally:
                self._bell = None
                if sleeper is not None:
                    sleeper.remove_done_callback(self._wake)
                    sleeper.cancel()
            if sleeper is not None and sleeper.done() and not sleeper.cancelled():
                # Raise the clock's error, if any. Otherwise the caller would loop without waiting.
                sleeper.result()
        self._rung = False

    def _wake(self, _: asyncio.Task[Any]) -> None:
        if self._bell is not None and not self._bell.done():
            self._bell.set_result(None)


async def until_stopped_or(stop: StopToken, what: Coroutine[Any, Any, None]) -> None:
    """Await `what`, but cancel it and return if `stop` is set first."""
    waiting = asyncio.ensure_future(what)
    stopping = asyncio.ensure_future(stop.wait())
    try:
        await asyncio.wait((waiting, stopping), return_when=asyncio.FIRST_COMPLETED)
        if waiting.done():
            # Raise the error of `what`, if any. Otherwise the caller would loop without waiting.
            waiting.result()
    finally:
        waiting.cancel()
        stopping.cancel()


class Backoff:
    """The delay before a retry while the database is unavailable, in real seconds.

    It doubles with each retry, up to `LONGEST`.
    """

    FIRST = 0.1
    LONGEST = 5.0

    def __init__(self) -> None:
        self._next = self.FIRST

    def take(self) -> float:
        """Return the current delay and double the next one."""
        pause, self._next = self._next, min(self._next * 2, self.LONGEST)
        return pause

    def reset(self) -> None:
        """Return to the shortest delay, after a success."""
        self._next = self.FIRST
