"""Locks for synchronous code."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Self, final

from alkstore_core._store.locks import LockHandle

if TYPE_CHECKING:
    from datetime import timedelta
    from types import TracebackType

    from alkstore_core._blocking.bridge import Bridge
    from alkstore_core._store.locks import Lock


@final
class SyncLock(LockHandle):
    """The synchronous version of `Lock`. It expires silently unless it is renewed.

    A `with` block renews it, and releases it on exit. A thread cannot be interrupted, so a block
    that loses the lock all the same raises `LeadershipLost` only at its end.
    """

    __slots__ = ("_bridge", "_lock")

    def __init__(self, bridge: Bridge, lock: Lock) -> None:
        super().__init__(lock.name, lock.owner, lock.token)
        self._bridge = bridge.pinned()
        self._lock = lock

    def renew(self, ttl: int | timedelta) -> bool:
        """Set the lease to expire in `ttl` seconds. Return false if it is no longer held."""
        return self._bridge.call(self._lock.renew, ttl)

    def release(self) -> bool:
        """Release the lock. Return false if it was no longer held."""
        return self._bridge.finish(self._lock.release, self._lock.release)

    def __enter__(self) -> Self:
        lock = self._lock
        self._bridge.take(lock._enter, lambda _: lock._leave(), lambda _: None)  # noqa: SLF001 - its own lock
        return self

    def __exit__(
        self,
        exc_type: type[BaseException] | None,
        exc: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        leave = self._lock.__aexit__
        self._bridge.finish(
            functools.partial(leave, exc_type, exc, None),
            functools.partial(leave, None, None, None),
        )
