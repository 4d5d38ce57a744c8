"""Notice that a coroutine has waited for the event loop, without wrapping the coroutine."""

from __future__ import annotations

import asyncio


class Ticker:
    """Counts iterations of one event loop, with at most one callback for all its jobs."""

    def __init__(self) -> None:
        self.ticks: int = 0
        self._is_ticking = False

    def tick(self) -> int:
        """Return `ticks`, which grows before the caller's next blocking `await` returns."""
        if not self._is_ticking:
            self._is_ticking = True
            asyncio.get_running_loop().call_soon(self._advance)
        return self.ticks

    def _advance(self) -> None:
        self.ticks, self._is_ticking = self.ticks + 1, False
