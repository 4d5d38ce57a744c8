"""A token that stops long-running calls."""

from __future__ import annotations

import asyncio

from alkstore_core.support.spawning import call_on, set_done


class StopToken:
    """A stop signal that tasks, event loops and threads can share. It cannot be reset.

    It uses no locks, so `stop` is safe to call from a signal handler.
    """

    def __init__(self) -> None:
        self._stopped = False
        self._waiters: dict[asyncio.Future[None], asyncio.AbstractEventLoop] = {}

    @property
    def stopped(self) -> bool:
        """Whether `stop` was called."""
        return self._stopped

    def stop(self) -> None:
        """Wake every `wait` call. Idempotent, and safe in any thread or signal handler."""
        # Set the flag first, so that a waiter that registers after the copy below sees it.
        self._stopped = True
        for waiter, loop in self._waiters.copy().items():
            call_on(loop, set_done, waiter)

    async def wait(self) -> None:
        """Wait until `stop` is called. Safe to cancel."""
        loop = asyncio.get_running_loop()
        waiter = loop.create_future()
        self._waiters[waiter] = loop
        try:
            if not self._stopped:
                await waiter
        finally:
            del self._waiters[waiter]
