"""Let a write wait for another transaction's lock without occupying a connection.

An application can hold a unique key for as long as it likes. If each call for that key waited in
the database, those calls would fill the pool, and unrelated ones would fail.
"""

from __future__ import annotations

import asyncio
import math
from contextvars import ContextVar
from typing import TYPE_CHECKING, Final, TypeVar

from alkstore_core import DatabaseError
from alkstore_core.support.failed_writes import not_written

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

T = TypeVar("T")

LOCK_TIMEOUT_MS: Final[ContextVar[int | None]] = ContextVar("alkstore_lock_timeout", default=None)
"""The `lock_timeout` for the current call's transaction, or `None` to leave it as it is."""

FIRST_WAIT_S: Final = 0.1
"""How long the first try waits. It is enough for the commit of a concurrent call."""

LATER_WAIT_S: Final = 0.005
MAX_PAUSE_S: Final = 1.0

_LOCK_NOT_AVAILABLE: Final = "55P03"


def commit_sql() -> str:
    """Return the SQL that commits the current call's transaction."""
    # A commit can wait for the server's NOTIFY lock. A timeout there leaves the outcome unknown.
    return "COMMIT" if LOCK_TIMEOUT_MS.get() is None else "SET LOCAL lock_timeout = DEFAULT; COMMIT"


class LockWaits:
    """Repeats the writes that are blocked by a lock, with pauses.

    One of them at a time waits in the database instead. It resumes as soon as the lock is free, and
    keeps its place among other transactions that keep taking the lock.
    """

    def __init__(self, limit: float, pool_size: int) -> None:
        """A write waits at most `limit` seconds in all."""
        self._limit = limit
        self._may_wait_in_database = pool_size > 1

    async def run(self, write: Callable[[], Awaitable[T]]) -> T:
        """Call `write`, which commits at most once, until no lock blocks it.

        Raises:
            DatabaseError: It was still blocked after the time limit.

        """
        loop = asyncio.get_running_loop()
        deadline, wait, pause = loop.time() + self._limit, FIRST_WAIT_S, FIRST_WAIT_S
        in_database = False
        try:
            while True:
                try:
                    return await _with_lock_timeout(write, min(wait, deadline - loop.time()))
                except DatabaseError as error:
                    if not _was_blocked(error):
                        raise
                    if loop.time() >= deadline:
                        raise self._timed_out() from error.__cause__
                if in_database or self._may_wait_in_database:
                    in_database, self._may_wait_in_database, wait = True, False, math.inf
                else:
                    await asyncio.sleep(min(pause, deadline - loop.time()))
                    wait, pause = LATER_WAIT_S, min(2 * pause, MAX_PAUSE_S)
        finally:
            if in_database:
                self._may_wait_in_database = True

    def _timed_out(self) -> DatabaseError:
        return not_written(
            DatabaseError(
                f"timed out after waiting {self._limit:g} s for a lock of another transaction, "
                "such as one that has enqueued the same unique key; end that transaction sooner, "
                "or raise statement_timeout"
            )
        )


async def _with_lock_timeout(write: Callable[[], Awaitable[T]], seconds: float) -> T:
    token = LOCK_TIMEOUT_MS.set(max(math.ceil(seconds * 1000), 1))
    try:
        return await write()
    finally:
        LOCK_TIMEOUT_MS.reset(token)


def _was_blocked(error: DatabaseError) -> bool:
    return error.not_written and getattr(error.__cause__, "sqlstate", None) == _LOCK_NOT_AVAILABLE
