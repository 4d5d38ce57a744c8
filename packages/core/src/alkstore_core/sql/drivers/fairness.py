"""Decide when a busy writer yields the write lock to other processes."""

from __future__ import annotations

from typing import Final

from alkstore_core.sql.drivers.dbapi import RETRY_SECONDS
from alkstore_core.support.pacer import PERIOD_S

MAX_HOLD_SECONDS: Final = 0.05
"""After writing almost continuously for this long, a writer pauses to let others in."""

FREE_SHARE: Final = 0.25
"""A writer need not pause if it left the lock free for this fraction of the time.

A waiting process retries at random times, 20 or more per `MAX_HOLD_SECONDS`. The chance that every
retry finds the lock taken is then only one in a few hundred.
"""

PAUSE_SECONDS: Final = RETRY_SECONDS[1]
"""How long a writer leaves the lock free: enough for every waiting process to retry once."""

SHARED_PERIOD_SECONDS: Final = 4 * PERIOD_S
"""Two of these fit in an application's usual timeout. Each ends while bulk writes pause too."""

SHARED_PAUSE_SECONDS: Final = 0.2
CONTENDED_SECONDS: Final = 0.4
"""A writer joins the shared pause once it has waited this long for the lock in one period."""


class LockFairness:
    """Tracks how long a writer has been holding the lock with only short gaps.

    Threads may share an instance, so that no thread takes the lock while another pauses. All times
    are seconds on the same monotonic clock.
    """

    def __init__(self) -> None:
        self._began = 0.0
        self._released_at = 0.0
        self._free = 0.0
        self._until = 0.0

    def pause(self, now: float) -> float:
        """Return the seconds to wait before the next attempt to take the lock."""
        return max(self._until - now, 0.0)

    def acquired(self, now: float) -> None:
        """Record that the lock was acquired."""
        gap = now - self._released_at
        if gap > PAUSE_SECONDS:
            self._begin(now)
        else:
            self._free += gap

    def released(self, now: float) -> None:
        """Record that the lock was released. If it was held too long, start a pause for others."""
        self._released_at = now
        held_for = now - self._began
        if held_for > MAX_HOLD_SECONDS:
            if self._free < FREE_SHARE * held_for:
                self._until = now + PAUSE_SECONDS
            self._begin(now)

    def _begin(self, now: float) -> None:
        self._began = now
        self._free = 0.0


class SharedPause:
    """Makes the processes that compete for the lock pause together, by the host's clock.

    They fill each other's short pauses. An application's connection, which retries only every
    0.1 s, could then time out without ever finding the lock free.
    """

    def __init__(self) -> None:
        self._period = self._waited = 0.0

    def waited(self, seconds: float) -> None:
        """Count one wait for the lock. A single long transaction is no sign of competition."""
        self._waited += min(seconds, 2 * MAX_HOLD_SECONDS)

    def pause(self, now: float) -> float:
        """Return the seconds to wait before the next attempt to take the lock."""
        period, offset = divmod(now, SHARED_PERIOD_SECONDS)
        if period != self._period:
            self._period, self._waited = period, 0.0
        left = SHARED_PERIOD_SECONDS - offset
        return left if left <= SHARED_PAUSE_SECONDS and self._waited >= CONTENDED_SECONDS else 0.0
