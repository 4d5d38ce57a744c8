"""Let a write wait for another transaction's lock without occupying a connection.

An application can hold a unique key for as long as it likes. If each call for that key waited in
the database, those calls would fill the pool, and unrelated ones would fail.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
import time
from contextvars import ContextVar
from typing import TYPE_CHECKING, Final, TypeVar

from sqlalchemy import Numeric, QueuePool, literal_column, select

from alkstore_core import DatabaseError
from alkstore_core.support.failed_writes import not_written

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from sqlalchemy import Pool

    from alkstore_core.sql.op import Op
    from alkstore_postgres.opts import PostgresOpts

T = TypeVar("T")

LOCK_TIMEOUT_MS: Final[ContextVar[int | None]] = ContextVar("alkstore_lock_timeout", default=None)
"""The `lock_timeout` for the current call's transaction, or `None` to leave it as it is."""

FIRST_WAIT_S: Final = 0.1
"""The lock timeout of the first try, which is long enough for a concurrent call to commit."""

LATER_WAIT_S: Final = 0.005
MAX_PAUSE_S: Final = 1.0

DIRECT_TURN_S: Final = 1.0
"""How long a blocked write first waits in the database on a direct connection.

The time doubles after each such wait that times out.
"""

FIRST_RATION_S: Final = 0.25
LONGEST_RATION_S: Final = 2.0

_LOCK_NOT_AVAILABLE: Final = "55P03"
_QUERY_CANCELED: Final = "57014"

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


class _BlockedError(Exception):
    pass


class _Turns:
    """Limits lock waits in the database when no connection can be spared for long.

    That is the case behind a pooler, whose connections many processes share, in a pool of one
    connection, and while transactions hold the whole pool. After a wait times out, the next one is
    longer, so that it can outlast a queue of short transactions.
    """

    def __init__(self, pool_timeout: float) -> None:
        self.length = FIRST_RATION_S
        self.next_at = -math.inf
        self.have_succeeded = False
        """Whether the latest wait got its lock. If so, several writes may wait at once."""
        self._longest = max(min(LONGEST_RATION_S, pool_timeout / 4), FIRST_RATION_S)

    def failed(self, length: float, now: float) -> None:
        """Record that a wait of `length` seconds timed out, and pause for four times as long."""
        self.length = min(2 * length, self._longest)
        self.next_at = now + 4 * length
        self.have_succeeded = False


class LockWaits:
    """Retries the writes that are blocked by a lock.

    Blocked writes form a queue in this process. The first few wait in the database, so that they
    keep their place in the lock's own queue while other transactions keep taking the lock. The rest
    retry at intervals with a very short timeout, because they may need a different lock that is
    free by now. For the same reason, a write whose wait times out moves to the back of the queue.
    """

    def __init__(
        self,
        opts: PostgresOpts,
        pool: Pool | None,
        lock_timeout: Callable[[], Awaitable[float]],
        can_spare: Callable[[], bool],
    ) -> None:
        """Configure the retries. `pool` is the application's pool, if the store uses one.

        `lock_timeout` runs `read_lock_timeout`. A write fails after that time or after
        `statement_timeout`, whichever is shorter. `can_spare` returns whether a write may keep a
        connection for a long wait.
        """
        self._opts = opts
        self._lock_timeout = lock_timeout
        self._can_spare = can_spare
        self._spare = ((isinstance(pool, QueuePool) and pool.size()) or opts.pool_size) // 2
        """How many connections may wait for a lock."""
        self._line: list[asyncio.Event] = []
        self._turns = _Turns(opts.pool_timeout)

    async def run(self, write: Callable[[], Awaitable[T]]) -> T:
        """Call `write`, which commits at most once, until no lock blocks it.

        Raises:
            DatabaseError: It was still blocked after the time limit.

        """
        began = asyncio.get_running_loop().time()
        try:
            return await self._try(write, min(FIRST_WAIT_S, self._opts.statement_timeout))
        except _BlockedError as blocked:
            cause = blocked.__cause__
        self._line.append(moved_up := asyncio.Event())
        try:
            return await self._repeat(write, moved_up, began, cause)
        finally:
            self._leave(moved_up)
            if not self._line:
                self._turns = _Turns(self._opts.pool_timeout)

    async def _repeat(
        self,
        write: Callable[[], Awaitable[T]],
        moved_up: asyncio.Event,
        began: float,
        cause: BaseException | None,
    ) -> T:
        now, limit = asyncio.get_running_loop().time, await self._limit()
        pause, turn = 0.0, DIRECT_TURN_S
        while (left := began + limit - now()) > 0:
            if (wait := self._allowed_wait(moved_up, turn)) is None:
                pause = min(2 * pause or FIRST_WAIT_S, MAX_PAUSE_S)
                await _wait(moved_up, min(pause, left))
                wait = self._allowed_wait(moved_up, turn)
            try:
                value = await self._try(write, min(wait or LATER_WAIT_S, began + limit - now()))
            except _BlockedError as blocked:
                cause = blocked.__cause__
                if wait is not None:
                    turn *= 2
                    self._turns.failed(min(wait, limit), now())
                    self._leave(moved_up)
                    self._line.append(moved_up)
            else:
                self._turns.have_succeeded |= wait is not None
                return value
        raise _timed_out(limit) from cause

    def _leave(self, moved_up: asyncio.Event) -> None:
        self._line.remove(moved_up)
        for each in self._line[: max(self._spare, 1)]:
            each.set()

    def _allowed_wait(self, moved_up: asyncio.Event, turn: float) -> float | None:
        """Return how long a write may wait in the database, or `None` if it is not its turn."""
        position = self._line.index(moved_up)
        if self._spare and self._can_spare():
            is_alone = len(self._line) == 1 < self._spare
            return None if position >= self._spare else math.inf if is_alone else turn
        is_at_front = position == 0 or (self._turns.have_succeeded and position < self._spare)
        is_due = asyncio.get_running_loop().time() >= self._turns.next_at
        return self._turns.length if is_at_front and is_due else None

    async def _try(self, write: Callable[[], Awaitable[T]], seconds: float) -> T:
        """Call `write` with a lock timeout. Raise `_BlockedError` if the timeout rolls it back."""
        token = LOCK_TIMEOUT_MS.set(max(math.ceil(seconds * 1000), 1))
        began = time.monotonic()
        try:
            return await write()
        except DatabaseError as error:
            state = getattr(error.__cause__, "sqlstate", None)
            # Postgres reports a cancellation if the lock is granted just as the timeout fires.
            elapsed = time.monotonic() - began
            is_late = state == _QUERY_CANCELED and seconds <= elapsed < self._opts.statement_timeout
            if error.not_written and (state == _LOCK_NOT_AVAILABLE or is_late):
                raise _BlockedError from error.__cause__
            raise
        finally:
            LOCK_TIMEOUT_MS.reset(token)

    async def _limit(self) -> float:
        try:
            return min(self._opts.statement_timeout, await self._lock_timeout())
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


async def _wait(event: asyncio.Event, seconds: float) -> None:
    event.clear()
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await event.wait()
