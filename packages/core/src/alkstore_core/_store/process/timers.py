"""Interruptible waits, and retries during database outages."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core.errors import DatabaseError
from alkstore_core.support.outages import OutageLog
from alkstore_core.support.spawning import as_future, start_task

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Coroutine

    from alkstore_core._store.store import Store
    from alkstore_core.stop import StopToken

T = TypeVar("T")


class Alarm:
    """Lets one task sleep until `ring` is called. An early `ring` ends the next wait."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._rung = False
        self._bell: asyncio.Future[None] | None = None

    def ring(self) -> None:
        """End the current wait, or else the next one."""
        self._rung = True
        if self._bell is not None and not self._bell.done():
            self._bell.set_result(None)

    async def wait(self, until: float | None = None) -> None:
        """Wait for `ring`, or until `Store.mark()` reaches `until`."""
        if not self._rung:
            loop = asyncio.get_running_loop()
            bell = self._bell = loop.create_future()
            sleeper = None
            if until is not None:
                sleeper = start_task(self._store.sleep_until(until))
                sleeper.add_done_callback(self._wake)
            try:
                await bell
            finally:
                self._bell = None
                if sleeper is not None:
                    sleeper.remove_done_callback(self._wake)
                    sleeper.cancel()
            if sleeper is not None and sleeper.done() and not sleeper.cancelled():
                # Raise the clock's error, if any. Otherwise the caller would loop without waiting.
                sleeper.result()
        self._rung = False

    def _wake(self, _: asyncio.Task[Any]) -> None:
        if self._bell is not None and not self._bell.done():
            self._bell.set_result(None)


async def until_stopped_or(stop: StopToken, what: Coroutine[Any, Any, None]) -> None:
    """Await `what`, but cancel it and return if `stop` is set first."""
    waiting = as_future(what)
    stopping = as_future(stop.wait())
    try:
        await asyncio.wait((waiting, stopping), return_when=asyncio.FIRST_COMPLETED)
        if waiting.done():
            # Raise the error of `what`, if any. Otherwise the caller would loop without waiting.
            waiting.result()
    finally:
        waiting.cancel()
        stopping.cancel()


class Backoff:
    """The delay before a retry while the database is unavailable, in real seconds.

    It doubles with each retry, up to `LONGEST`. Work must resume within five seconds of an outage's
    end, which allows for two delays: the first retry may fail on a connection that has died.
    """

    FIRST = 0.1
    LONGEST = 2.0

    def __init__(self) -> None:
        self.delay: float = self.FIRST

    def take(self) -> float:
        """Return the current delay and double the next one."""
        pause, self.delay = self.delay, min(self.delay * 2, self.LONGEST)
        return pause

    def reset(self) -> None:
        """Return to the shortest delay, after a success."""
        self.delay = self.FIRST


class Retrier(Backoff):
    """Makes a loop survive database errors: `while True: async with retrier: ...`.

    If the block raises, this reports the error, suppresses it and waits for the backoff. A block
    that ends normally resets the backoff.

    Args:
        report: Called with each error, before the wait. It can raise to give up.
        errors: The errors to retry.
        fatal: Subclasses of `errors` that are not retried.
        sleep: Waits for a number of seconds. Replace it to end the wait early.

    """

    def __init__(
        self,
        report: Callable[[Any], object] = lambda _: None,
        *,
        errors: type[Exception] = DatabaseError,
        fatal: tuple[type[Exception], ...] = (),
        sleep: Callable[[float], Awaitable[object]] = asyncio.sleep,
    ) -> None:
        super().__init__()
        self._report = report
        self._errors = errors
        self._fatal = fatal
        self._sleep = sleep

    def recovered(self) -> None:
        """Note a success for the log. A block that goes on waiting for work calls this itself."""
        if isinstance(self._report, OutageLog):
            self._report.recovered()

    async def __aenter__(self) -> None:
        pass

    async def __aexit__(self, _: object, error: BaseException | None, __: object) -> bool:
        if error is None:
            self.reset()
            self.recovered()
        if not isinstance(error, self._errors) or isinstance(error, self._fatal):
            if isinstance(self._report, OutageLog):
                self._report.stopped()
            return False
        self._report(error)
        try:
            await self._sleep(self.take())
        except asyncio.CancelledError as cancelled:
            await self.__aexit__(None, cancelled, None)
            raise
        return True

    async def call(self, work: Callable[[], Awaitable[T]]) -> T:
        """Await `work()` until it succeeds, and return its result."""
        while True:
            async with self:
                return await work()
