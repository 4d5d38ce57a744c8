"""Named locks with a lease."""

from __future__ import annotations

from typing import TYPE_CHECKING, Self, final

from alkstore_core._runtime.lifecycle import quietly
from alkstore_core.integers import check_duration

if TYPE_CHECKING:
    from datetime import timedelta
    from types import TracebackType

    from alkstore_core._runtime.lifecycle import Runtime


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
    `async with` releases the lock at the end of the block.
    """

    __slots__ = ("_runtime",)

    def __init__(self, runtime: Runtime, name: str, owner: str, token: int) -> None:
        super().__init__(name, owner, token)
        self._runtime = runtime

    async def renew(self, ttl: int | timedelta) -> bool:
        """Set the lease to expire `ttl` seconds from now. Return `False` if it is no longer held.

        Raises:
            DatabaseError: the database operation failed.
            InvalidArgument: `ttl` is not a positive duration.
            Closed: the store is not open.

        """
        seconds = check_duration("ttl", ttl)
        session = await self._runtime.writer("renew", urgent=True)
        return await session.renew_as(self._name, self._owner, self._token, seconds)

    async def release(self) -> bool:
        """Release the lock. Return `False` if it was no longer held.

        Raises:
            DatabaseError: the database operation failed.
            Closed: the store is not open.

        """
        session = await self._runtime.writer("release")
        return await session.release_lock_as(self._name, self._owner, self._token)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self,
        exc_type: type[BaseException] | None,
        exc: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        if exc is None:
            await self._leave()
        else:
            await quietly(self._leave())

    async def _leave(self) -> None:
        # Check for a deadlock with this task's own open transaction now. The release runs in a
        # separate task, where the check would not see that transaction.
        self._runtime.slot.check(
            "releasing the lock at the end of its block",
            "end the transaction before leaving the block",
        )
        await self._runtime.finish(self.release())
