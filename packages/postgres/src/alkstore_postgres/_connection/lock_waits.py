"""Let a write wait for another transaction's lock without occupying a connection.

An application can hold a unique key for as long as it likes. If each call for that key waited in
the database, those calls would fill the pool, and unrelated ones would fail.
"""

from __future__ import annotations

import asyncio
import math
from contextvars import ContextVar
from typing import TYPE_CHECKING, Final, TypeVar

from sqlalchemy import Numeric, literal_column, select

from alkstore_core import DatabaseError
from alkstore_core.support.failed_writes import not_written

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core.sql.op import Op
    from alkstore_postgres.opts import PostgresOpts

T = TypeVar("T")

LOCK_TIMEOUT_MS: Final[ContextVar[int | None]] = ContextVar("alkstore_lock_timeout", default=None)
"""The `lock_timeout` for the current call's transaction, or `None` to leave it as it is."""

FIRST_WAIT_S: Final = 0.1
"""How long the first try waits. It is enough for the commit of a concurrent call."""

LATER_WAIT_S: Final = 0.005
MAX_PAUSE_S: Final = 1.0

_LOCK_NOT_AVAILABLE: Final = "55P03"

LOCK_TIMEOUT = select(
    literal_column("extract(epoch FROM current_setting('lock_timeout')::interval)", Numeric)
)


def commit_sql() -> str:
    """Return the SQL that commits the current call's transaction."""
    # A commit can wait for the server's NOTIFY lock. A timeout there leaves the outcome unknown.
    return "COMMIT" if LOCK_TIMEOUT_MS.get() is None else "SET LOCAL lock_timeout = DEFAULT; COMMIT"


def read_lock_timeout() -> Op[float]:
    """Return the `lock_timeout` of the role or database in seconds, or infinity if it has none."""
    return float((yield LOCK_TIMEOUT, {}).rows[0][0]) or math.inf


class LockWaits:
    """Repeats the writes that are blocked by a lock, with pauses.

    One of them at a time waits in the database instead. It resumes as soon as the lock is free, and
    keeps its place among other transactions that keep taking the lock. A pooler's connections are
    shared by many processes, so behind one, that write only waits longer than the others.
    """

    def __init__(
        self,
        opts: PostgresOpts,
        lock_timeout: Callable[[], Awaitable[float]],
        is_direct: Callable[[], bool],
    ) -> None:
        """`lock_timeout` runs `read_lock_timeout`. That or `statement_timeout` limits a write."""
        self._statement_timeout = opts.statement_timeout
        self._lock_timeout = lock_timeout
        self._is_direct = is_direct
        self._may_wait_in_database = opts.pool_size > 1

    async def run(self, write: Callable[[], Awaitable[T]]) -> T:
        """Call `write`, which commits at most once, until no lock blocks it.

        Raises:
            DatabaseError: It was still blocked after the time limit.

        """
        loop = asyncio.get_running_loop()
        began, limit = loop.time(), self._statement_timeout
        wait, pause, in_database = FIRST_WAIT_S, 0.0, False
        try:
            while True:
                try:
                    return await _with_lock_timeout(write, min(wait, began + limit - loop.time()))
                except DatabaseError as error:
                    if not _was_blocked(error):
                        raise
                    cause = error.__cause__
                if not pause:
                    limit = await self._limit()
                if (left := began + limit - loop.time()) <= 0:
                    raise _timed_out(limit) from cause
                pause = min(2 * pause or FIRST_WAIT_S, MAX_PAUSE_S)
                if self._may_wait_in_database:
                    in_database, self._may_wait_in_database = True, False
                if in_database and self._is_direct():
                    wait = math.inf
                else:
                    await asyncio.sleep(min(pause, left))
                    wait = pause / 4 if in_database else LATER_WAIT_S
        finally:
            if in_database:
                self._may_wait_in_database = True

    async def _limit(self) -> float:
        try:
            return min(self._statement_timeout, await self._lock_timeout())
        except DatabaseError as error:
            raise not_written(error) from error.__cause__


def _timed_out(limit: float) -> DatabaseError:
    return not_written(
        DatabaseError(
            f"timed out after waiting {limit:g} s for a lock of another transaction, such as one "
            "that has enqueued the same unique key; end that transaction sooner, or raise "
            "statement_timeout and any lock_timeout"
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
