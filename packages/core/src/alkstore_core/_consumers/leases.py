"""The lock that lets one consumer handle events while others with the same name stand by."""

from __future__ import annotations

import asyncio
import logging
import math
import time
from typing import TYPE_CHECKING, Final

from alkstore_core._store.process.timers import Retrier
from alkstore_core._store.runtime.lifecycle import quietly
from alkstore_core._store.runtime.stand_in import ASK_S, STALL_S, STAND_IN, has_real_clock
from alkstore_core._worker.state import MARGIN_S
from alkstore_core.support.logs import event
from alkstore_core.support.names import own_id
from alkstore_core.support.outages import OutageLog, outages_of
from alkstore_core.support.spawning import as_future
from alkstore_core.support.transaction_hints import LeaseId

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._store.locks import Lock
    from alkstore_core._store.store import Store
    from alkstore_core.spi import Engine, Session

_log = logging.getLogger("alkstore_core.worker.streams")

LONGEST_DELAY_S: Final = 86_400
SLACK_S: Final = 2


class Lease:
    """A lock that is renewed until it is released or lost.

    On release, the holder notifies the standby consumers on a channel with the lock's name.
    """

    def __init__(self, store: Store, name: str, seconds: int, is_busy: Callable[[], bool]) -> None:
        self._is_busy = is_busy
        self.on_change: Callable[[], None] = lambda: None
        """Called after `held` has changed."""
        self._kept: Lock | None = None
        """The lock that the stand-in renews. After `leave`, it does so while `is_busy`."""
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

    @property
    def held(self) -> tuple[str, str, int, int] | None:
        """The name, owner, token and seconds of the lease, while it has to be renewed."""
        lock = None if self.is_done() else self._kept
        return None if lock is None else (self.name, self._owner, lock.token, self.seconds)

    def outlast(self, seconds: float) -> None:
        """Survive a write transaction of this length, even where the stand-in cannot help."""
        engine = self._store._runtime.engine  # noqa: SLF001 - internal to core.
        if engine.single_writer and (not has_real_clock(engine) or engine.twin() is None):
            delay = min(seconds, LONGEST_DELAY_S) + MARGIN_S + SLACK_S
            self.seconds = max(self.seconds, math.ceil(delay * 3 / 2))

    async def take(self) -> bool:
        """Try to acquire the lease for its full length, and return whether that succeeded."""
        lock = self._lock = await self._store.try_lock(self.name, self._owner, self.seconds)
        # Renew at once, because `try_lock` does not extend a lock that this owner already held.
        return lock is not None and await self._renew(lock)

    def protect(self) -> None:
        """Have the stand-in and any supervisor renew the lease whenever `keep` cannot."""
        self._kept = self._lock
        STAND_IN.serve(self, self._store._runtime.engine)  # noqa: SLF001 - internal to core.
        self.on_change()

    async def keep(self) -> str:
        """Keep renewing the lease, each time that a third of its duration has passed.

        If a renewal is refused or takes too long, stop and return the reason. A slow renewal is
        given up before the lease expires.
        """
        lock, store = self._lock, self._store
        engine = store._runtime.engine  # noqa: SLF001 - internal to core.
        while lock is not None:
            await store.sleep_until(due := self._renewed_at + self.seconds / 3)
            until = self._renewed_at + self.seconds - MARGIN_S
            if has_real_clock(engine) and store.mark() > due + STALL_S:
                until = max(until, store.mark() + ASK_S)
            renewing = as_future(self._renew_in_time(lock))
            deadline = as_future(store.sleep_until(until))
            try:
                await asyncio.wait((renewing, deadline), return_when=asyncio.FIRST_COMPLETED)
                if renewing.done():
                    if not renewing.result():
                        break
                elif not (self.live or (has_real_clock(engine) and store.mark() > until + STALL_S)):
                    return "it could not be renewed in time"
            finally:
                renewing.cancel()
                deadline.cancel()
        return "its renewal was refused"

    def is_done(self) -> bool:
        """Return whether the stand-in has nothing more to renew."""
        return self._kept is None or (self._lock is None and not self._is_busy())

    def is_late(self, now: float) -> bool:
        """Return whether less than half of the lease is left."""
        return now > self._renewed_at + self.seconds / 2

    def defer(self, engine: Engine) -> bool:
        """Renew the lease without waiting for the write lock, if the engine can."""
        sent_at, until, lock = time.monotonic(), self._renewed_at + self.seconds, self._kept
        if lock is None or not engine.defer_renewal((), [(lock.name, lock.token)], self.seconds):
            return False
        if time.monotonic() < until:  # Otherwise another consumer may have taken it first.
            self._renewed_at = max(self._renewed_at, sent_at)
        return True

    async def renew(self, session: Session) -> None:
        """Renew the lease from the stand-in's thread."""
        if (lock := self._kept) is not None and not self.is_done():
            sent_at = time.monotonic()
            if await session.renew_as(lock.name, lock.owner, lock.token, self.seconds):
                self._renewed_at = max(self._renewed_at, sent_at)
            elif self._kept is lock:
                self._kept = None

    def leave(self) -> None:
        """Leave the lease to the stand-in, so that no one takes over while a handler runs."""
        self._lock = None

    async def give_up(self) -> None:
        """Release the lease and notify the standby consumers.

        Errors are ignored: an unreleased lease expires by itself, so another consumer merely takes
        over later.
        """
        lock, self._lock = self._lock, None
        if lock is not None:
            self._kept = None
            self.on_change()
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
        self._renewed_at = max(self._renewed_at, sent_at) if renewed else -math.inf
        return renewed
