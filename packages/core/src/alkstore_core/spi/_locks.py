"""The engine interface for named locks."""

# ruff: noqa: ARG002 - the defaults ignore some arguments.
from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.spi._signals import Topic
    from alkstore_core.values import (
        LockInfo,
    )


class LockSession(ABC):
    """The `Session` methods for locks."""

    @abstractmethod
    async def acquire(self, name: str, owner: str, ttl: int) -> int | None:
        """Take a free or lapsed lock; return its fencing token, or `None` when it is held.

        Tokens grow strictly through the whole database. The current owner gets the token it
        already holds and its lease is not refreshed.
        """

    @abstractmethod
    async def renew(self, name: str, token: int, ttl: int) -> bool:
        """Set a live lease's deadline to `ttl` seconds from now."""

    @abstractmethod
    async def release_lock(self, name: str, token: int, *, wake: Sequence[Topic] = ()) -> bool:
        """Release a lock if the lease with this token is still live. Return whether it was."""

    @abstractmethod
    async def holds(self, name: str, token: int) -> bool:
        """Check that the lease is live. In a transaction, prevent a takeover until it ends."""

    @abstractmethod
    async def list_locks(self) -> list[LockInfo]:
        """Return every live lease, ordered by name."""

    async def renew_as(self, name: str, owner: str, token: int, ttl: int) -> bool:
        """Like `renew`, but also given the lock's `owner`.

        An engine that can issue the same token twice after a failover must check `owner` too.
        """
        return await self.renew(name, token, ttl)

    async def release_lock_as(self, name: str, owner: str, token: int) -> bool:
        """Like `release_lock`, but an engine may also check `owner`; see `renew_as`."""
        return await self.release_lock(name, token)
