"""The lock that lets one consumer handle events while others with the same name stand by."""

from __future__ import annotations

import asyncio
import logging
import math
from typing import TYPE_CHECKING, Final

from alkstore_core._process.timers import Retrier
from alkstore_core._runtime.lifecycle import quietly
from alkstore_core.support.logs import event
from alkstore_core.support.names import own_id
from alkstore_core.support.outages import OutageLog, outages_of
from alkstore_core.support.spawning import as_future
from alkstore_core.support.transaction_hints import LeaseId
from alkstore_core.worker._loop.state import MARGIN_S

if TYPE_CHECKING:
    from alkstore_core.locks import Lock
    from alkstore_core.store import Store

_log = logging.getLogger("alkstore_core.worker.streams")

LONGEST_DELAY_S: Final = 86_400
SLACK_S: Final = 2


class Lease:
    """A lock that is renewed until it is released or lost.

    On release, the holder notifies the standby consumers on a channel with the lock's name.
    """

    def __init__(self, store: Store, name: str, seconds: int) -> None:
        self._store = store
        self.name = name
        self.seconds = seconds
        # The owner must be unique: two consumers with the same owner would both get the lock.
        self._owner = own_id()
        self._lock: Lock | None = None
        self._renewed_at = 0.0

    @property
    def live(self) -> bool:
        """Whether the lease is certain to last for at least another second."""
        return self._store.mark() < self._renewed_at + self.seconds - MARGIN_S

    @property
    def id(self) -> LeaseId | None:
        """The identity of the acquired lease, or `None` after `leave` or `give_up`."""
        return None if self._lock is None else LeaseId(self.name, self._owner, self._lock.token)

    def outlast(self, seconds: float) -> None:
        """Lengthen the lease, so that it survives when any renewal is delayed by this long."""
        delay = min(seconds, LONGEST_DELAY_S) + MARGIN_S + SLACK_S
        self.seconds = max(self.seconds, math.ceil(delay * 3 / 2))

    async def take(self) -> bool:
        """Try to acquire the lease for its full length, and return whether that succeeded."""
        lock = self._lock = await self._store.try_lock(self.name, self._owner, self.seconds)
        # Renew at once, because `try_lock` does not extend a lock that this owner already held.
        return lock is not None and await self._renew(lock)

    async def keep(self) -> str:
        """Keep renewing the lease, each time that a third of its duration has passed.

        If a renewal is refused or takes too long, stop and return the reason. A slow renewal is
        given up before the lease expires.
        """
        lock = self._lock
        while lock is not None:
            await self._store.sleep_until(self._renewed_at + self.seconds / 3)
            renewing = as_future(self._renew_in_time(lock))
            left = self._store.sleep_until(self._renewed_at + self.seconds - MARGIN_S)
            deadline = as_future(left)
            try:
                await asyncio.wait((renewing, deadline), return_when=asyncio.FIRST_COMPLETED)
                if not renewing.done():
                    return "it could not be renewed in time"
                if not renewing.result():
                    break
            finally:
                renewing.cancel()
                deadline.cancel()
        return "its renewal was refused"

    def leave(self) -> None:
        """Forget the lease without releasing it, so that no one takes over while a handler runs."""
        self._lock = None

    async def give_up(self) -> None:
        """Release the lease and notify the standby consumers.

        Errors are ignored: an unreleased lease expires by itself, so another consumer merely takes
        over later.
        """
        lock, self._lock = self._lock, None
        if lock is not None:
            await quietly(self._release(lock), outages_of(self._store))

    async def _release(self, lock: Lock) -> None:
        if await lock.release():
            await self._store.notify(self.name)

    async def _renew_in_time(self, lock: Lock) -> bool:
        text = "lock %r could not be renewed, trying again: %s"
        extra = event("lock.refused", lock=self.name)
        report = OutageLog(outages_of(self._store), _log, extra, text, self.name)
        return await Retrier(report).call(lambda: self._renew(lock))

    async def _renew(self, lock: Lock) -> bool:
        sent_at = self._store.mark()
        renewed = await lock.renew(self.seconds)
        self._renewed_at = sent_at if renewed else -math.inf
        return renewed
