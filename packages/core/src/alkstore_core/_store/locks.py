"""Named locks with a lease."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Self, final

from alkstore_core._store.runtime.lifecycle import quietly
from alkstore_core._store.runtime.lock_keeper import MIN_LEASE_S, LockKeeper
from alkstore_core.errors import LeadershipLost
from alkstore_core.integers import check_duration

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine
    from datetime import timedelta
    from types import TracebackType

    from alkstore_core._store.runtime.lifecycle import Runtime

    _Leave = Callable[[], Coroutine[object, object, bool]]


class LockHandle:
    """The identity of an acquired lock, which `Lock`, `SyncLock` and `AppLock` share."""

    __slots__ = ("_name", "_owner", "_token")

    def __init__(self, name: str, owner: str, token: int) -> None:
        self._name = name
        self._owner = owner
        self._token = token

    @property
    def name(self) -> str:
        """The lock's name."""
        return self._name

    @property
    def owner(self) -> str:
        """The name of the lock's holder."""
        return self._owner

    @property
    def token(self) -> int:
        """The fencing token. Tokens increase strictly across all locks in the database."""
        return self._token


@final
class Lock(LockHandle):
    """A named lock whose lease expires silently unless it is renewed.

    After the lease expires, `renew` and `release` return `False` and change nothing. Fencing tokens
    only increase, so pass `token` to the protected resource to let it reject a former holder.

    `async with` renews the lock until the end of the block, and then releases it. If the lock is
    lost all the same, the block is cancelled and raises `LeadershipLost`.
    """

    __slots__ = ("_is_released", "_keeper", "_runtime", "_ttl")

    def __init__(self, runtime: Runtime, name: str, owner: str, token: int, ttl: int) -> None:
        super().__init__(name, owner, token)
        self._runtime = runtime
        self._ttl = ttl
        self._keeper: LockKeeper | None = None
        self._is_released = False

    async def renew(self, ttl: int | timedelta) -> bool:
        """Set the lease to expire `ttl` seconds from now. Return `False` if it is no longer held.

        Inside the lock's block, this never shortens the lease.

        Raises:
            DatabaseError: the database operation failed.
            InvalidArgument: `ttl` is not a positive duration.
            Closed: the store is not open.

        """
        return await self._renew(check_duration("ttl", ttl), "renew")

    async def release(self) -> bool:
        """Release the lock. Return `False` if it was no longer held.

        Raises:
            DatabaseError: the database operation failed.
            Closed: the store is not open.

        """
        session = await self._runtime.writer("release")
        self._is_released = True
        self._stop_keeping()
        return await session.release_lock_as(self._name, self._owner, self._token)

    async def __aenter__(self) -> Self:
        await self._enter()
        self._watch()
        return self

    async def __aexit__(
        self,
        exc_type: type[BaseException] | None,
        exc: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        await self._exit(exc, self._leave)

    async def _renew(self, seconds: int, call: str) -> bool:
        keeper, began = self._keeper, self._runtime.monotonic()
        if keeper is not None:
            seconds = max(seconds, keeper.seconds)
        session = await self._runtime.writer(call, urgent=True)
        if not await session.renew_as(self._name, self._owner, self._token, seconds):
            return False
        self._ttl = seconds
        if keeper is not None:
            keeper.note_renewal(began, seconds)
        return True

    async def _enter(self) -> None:
        """Begin a block, where the store's calls run."""
        self._stop_keeping()
        seconds = max(self._ttl, MIN_LEASE_S)
        lease = (self._name, self._owner, self._token)
        keeper = self._keeper = LockKeeper(self._runtime, lease, seconds)
        try:
            is_held = await self._renew(seconds, "entering a lock's block")
        except BaseException:
            self._keeper = None
            await quietly(self._leave())
            raise
        if not is_held:
            self._keeper = None
            raise self._lost("before its block began")
        if self._runtime.in_joined_transaction:
            # That transaction has now written the lease, so no other can until it ends.
            self._keeper = None
        else:
            keeper.start()

    def _watch(self) -> None:
        """Let a loss of the lock cancel the current task, which has entered the block."""
        if self._keeper is not None and (block := _current_task()) is not None:
            self._keeper.watch(block)

    async def _exit(self, error: BaseException | None, leave: _Leave) -> None:
        """End a block, in its own task. `leave` calls `_leave` where the store's calls run."""
        keeper, self._keeper = self._keeper, None
        is_interrupted = False
        if keeper is not None:
            keeper.end()
            is_interrupted = keeper.end_block()
        if is_interrupted and (error is None or isinstance(error, asyncio.CancelledError)):
            await quietly(leave())
            raise self._lost("during its block") from error
        if error is not None:
            await quietly(leave())
            return
        must_be_held = keeper is not None and not self._is_released
        if not await leave() and must_be_held:
            raise self._lost("during its block")

    async def _leave(self) -> bool:
        self._stop_keeping()
        # Check for a deadlock with this task's own open transaction now. The release runs in a
        # separate task, where the check would not see that transaction.
        self._runtime.slot.check(
            "releasing the lock at the end of its block",
            "end the transaction before leaving the block",
        )
        return await self._runtime.finish(self.release())

    def _stop_keeping(self) -> None:
        if self._keeper is not None:
            self._keeper.end()
            self._keeper.stop_watching()

    def _lost(self, when: str) -> LeadershipLost:
        return LeadershipLost(
            f"the lock {self._name!r} was lost {when}: it was released, or could not be renewed in "
            "time, and another owner may have it; acquire it again before you repeat the work"
        )


def _current_task() -> asyncio.Task[object] | None:
    try:
        return asyncio.current_task()
    except RuntimeError:  # A call on a joined synchronous connection runs without an event loop.
        return None
