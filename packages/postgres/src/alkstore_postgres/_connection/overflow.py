"""Avoid opening overflow connections in the application's pool for short calls.

SQLAlchemy closes an overflow connection as soon as demand drops. A worker's calls come in bursts,
so it would connect and prepare its statements again many times a second.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections import deque
from typing import Final

from sqlalchemy.pool import Pool, QueuePool

WAIT_SECONDS: Final = 0.05
"""The longest wait for a connection to be returned.

It is about the time needed to open a new connection and prepare statements on it.
"""

CHURN: Final = 100
"""The store warns, once, if the pool opens this many connections within a minute."""

_log = logging.getLogger("alkstore_postgres")


class OverflowGuard:
    """Makes a call wait briefly for a busy connection, instead of overflowing the pool."""

    def __init__(self) -> None:
        self._in_use: set[object] = set()
        self._waiting: dict[asyncio.Future[None], None] = {}
        self._opened: deque[float] = deque(maxlen=CHURN)
        self._warned = False

    async def wait(self, pool: Pool) -> None:
        """If a checkout would open an overflow connection, first wait briefly for a free one."""
        if self._in_use and _would_overflow(pool):
            await self.wait_for_return()

    async def wait_for_return(self) -> None:
        """Wait briefly for a call to return its connection."""
        ticket = asyncio.get_running_loop().create_future()
        self._waiting[ticket] = None
        try:
            await asyncio.wait([ticket], timeout=WAIT_SECONDS)
        finally:
            self._waiting.pop(ticket, None)

    def opened(self, pool: Pool) -> None:
        """Count a newly opened connection, and warn if the pool opens too many per minute."""
        if self._warned or not isinstance(pool, QueuePool) or not 0 < pool.size() < CHURN / 2:
            return
        self._opened.append(now := time.monotonic())
        if len(self._opened) == CHURN and self._opened[0] > now - 60:
            self._warned = True
            _log.warning(
                "the application's engine opened %d connections within a minute, which slows the "
                "store down; raise its pool_size (now %d) above the number of concurrent "
                "transactions, or open the store by URL",
                CHURN,
                pool.size(),
            )

    def taken(self, connection: object) -> None:
        """Record that a call has checked out a connection."""
        self._in_use.add(connection)

    def returned(self, connection: object) -> None:
        """Record that a connection is back in the pool or closed, and wake the oldest waiter."""
        self._in_use.discard(connection)
        if self._waiting:
            ticket = next(iter(self._waiting))
            del self._waiting[ticket]
            ticket.set_result(None)


def is_exhausted(pool: Pool) -> bool:
    """Return whether a checkout would wait for a connection to be returned."""
    if not isinstance(pool, QueuePool) or pool.checkedin():
        return False
    return 0 <= pool._max_overflow <= pool.overflow()  # noqa: SLF001


def _would_overflow(pool: Pool) -> bool:
    if not isinstance(pool, QueuePool) or not pool.size() or pool.checkedin():
        return False
    # A pool that has reached `max_overflow` makes callers wait instead of opening a connection.
    # That limit has no public accessor.
    return 0 <= pool.overflow() != pool._max_overflow  # noqa: SLF001
