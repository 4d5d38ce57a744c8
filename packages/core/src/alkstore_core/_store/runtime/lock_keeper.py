"""Keep a lock for the length of its `with` block, and stop an async block that has lost it."""

from __future__ import annotations

import contextlib
import math
from contextvars import Context
from typing import TYPE_CHECKING, Final

from alkstore_core._store.runtime.stand_in import STAND_IN, TRY_AGAIN_S
from alkstore_core.errors import Closed, DatabaseError
from alkstore_core.support.spawning import call_on, start_task

if TYPE_CHECKING:
    import asyncio

    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.spi import Engine, Session

MIN_LEASE_S: Final = 5
"""The shortest lease of a block. A shorter one would leave too little time for a renewal."""

_LONGEST_TIMER_S: Final = 86_400


class LockKeeper:
    """Renews one lease on the store's event loop, or through the stand-in if that is late."""

    def __init__(self, runtime: Runtime, lease: tuple[str, str, int], seconds: int) -> None:
        """Prepare to renew a `lease`, which is a lock's name, owner and token."""
        self.seconds = seconds
        self._runtime = runtime
        self._lease = lease
        self._renewed = -math.inf
        self._expires = -math.inf
        self._is_done = False
        self._renewing: asyncio.Task[None] | None = None
        self._block: asyncio.Task[object] | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._earlier_cancels = 0
        self._interrupted: asyncio.Task[object] | None = None
        """The block's task, once it has been cancelled because the lock was lost."""

    def start(self) -> None:
        """Start to renew. Call it where the store's calls run."""
        # A joined connection belongs to the block's own code, so only the stand-in can renew.
        if not self._runtime.is_joined:
            self._renewing = start_task(self._keep_renewing(), context=Context())
            self._runtime.receivers.add(self)
        STAND_IN.serve(self, self._runtime.engine)

    def end(self) -> None:
        """Stop renewing. Any thread may call this."""
        self._is_done = True
        if self._renewing is not None:
            call_on(self._renewing.get_loop(), self._renewing.cancel)

    def note_renewal(self, began: float, seconds: int) -> None:
        """Record that a renewal for `seconds`, which began at the time `began`, has succeeded."""
        if self._is_done:
            return
        self.seconds = max(self.seconds, seconds)
        self._renewed = max(self._renewed, began)
        # In real time, leave the block a second to stop before another owner can begin.
        early = 1 if self._runtime.engine.clock is None else 0
        self._expires = max(self._expires, began + seconds - early)

    async def _keep_renewing(self) -> None:
        runtime = self._runtime
        with contextlib.suppress(Closed):
            while not self._is_done:
                await runtime.sleep_until(self._renewed + self.seconds / 3)
                try:
                    await self.renew(await runtime.writer("renew", urgent=True))
                except DatabaseError:
                    await runtime.sleep_until(runtime.monotonic() + TRY_AGAIN_S)

    # -- the stand-in's `Holder` ------------------------------------------------------------

    def is_done(self) -> bool:
        """Return whether the block has ended, or its lock was released or lost."""
        return self._is_done

    def is_late(self, now: float) -> bool:  # noqa: ARG002 - the store may have another clock
        """Return whether the stand-in must renew."""
        share = 1 / 3 if self._renewing is None else 1 / 2
        return self._runtime.monotonic() >= self._renewed + self.seconds * share

    def defer(self, engine: Engine) -> bool:
        """Leave a renewal for the next writer, unless the lease may have expired already."""
        name, _, token = self._lease
        began, seconds = self._runtime.monotonic(), self.seconds
        if began >= self._expires or not engine.defer_renewal((), [(name, token)], seconds):
            return False
        self.note_renewal(began, seconds)
        return True

    async def renew(self, session: Session) -> None:
        """Renew in the database, and stop the block if the lease is gone."""
        began, seconds = self._runtime.monotonic(), self.seconds
        if await session.renew_as(*self._lease, seconds):
            self.note_renewal(began, seconds)
        elif not self._is_done:
            self._is_done, self._expires = True, -math.inf
            if (block := self._block) is not None:
                call_on(block.get_loop(), self._check)

    # -- the task that runs an async block, on any event loop -------------------------------

    def watch(self, block: asyncio.Task[object]) -> None:
        """Cancel the current task, `block`, as soon as the lease may have ended."""
        self._block, self._earlier_cancels = block, block.cancelling()
        block.get_loop().call_soon(self._check)

    def stop_watching(self) -> None:
        """Leave the block's task alone from now on, because the lock is being released."""
        self._block = None

    def end_block(self) -> bool:
        """Withdraw our cancellation of the block's task. Return whether it had only that one."""
        self.stop_watching()
        if self._timer is not None:
            self._timer.cancel()
        task, self._interrupted = self._interrupted, None
        return task is not None and task.uncancel() <= self._earlier_cancels

    def _check(self) -> None:
        block = self._block
        if block is None:
            return
        if (left := self._expires - self._runtime.monotonic()) > 0:
            self._timer = block.get_loop().call_later(min(left, _LONGEST_TIMER_S), self._check)
        else:
            self._block, self._interrupted = None, block
            block.cancel()
