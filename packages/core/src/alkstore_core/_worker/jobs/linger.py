"""Wait briefly for short handlers in threads, so that their outcomes share a commit."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._store.process.timers import Alarm
    from alkstore_core._worker.jobs.slots import Slots

LINGER_S: Final = 0.001
MAX_SKIPS: Final = 64

CLAIM_S: Final = 0.02
"""The most seconds that outcomes wait for the next claim, while prefetched jobs fill the slots."""


class Linger:
    """Waits briefly for running handlers to end, so that their outcomes share a commit.

    Waiting is pointless if the handlers are slow. So each time a wait times out, a growing number
    of the following `wait` calls return at once.
    """

    def __init__(self, slots: Slots, handler_ended: Alarm) -> None:
        self._slots = slots
        self._alarm = handler_ended
        self._skips = self._next_skips = 0
        self._expired = False

    async def wait(self) -> None:
        """Return when no handler is running, or after `LINGER_S` at the latest."""
        if not self._slots.running:
            return
        if self._skips:
            self._skips -= 1
            return
        await self.until(lambda: not self._slots.running, LINGER_S)
        if self._slots.running:
            self._skips = self._next_skips
            self._next_skips = min(2 * self._skips + 1, MAX_SKIPS)
        else:
            self._next_skips = 0

    async def until(self, is_done: Callable[[], object], seconds: float) -> None:
        """Wait up to `seconds` for `is_done()` to be true. Check it whenever a handler ends."""
        self._expired = False
        timer = asyncio.get_running_loop().call_later(seconds, self._expire)
        try:
            while not (self._expired or is_done()):
                await self._alarm.wait()
        finally:
            timer.cancel()

    def _expire(self) -> None:
        self._expired = True
        self._alarm.ring()
