"""Turn signals into a shutdown, from the start-up of a worker to its clean-up."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import logging
import signal
import time
from typing import TYPE_CHECKING, Any, Final, Protocol

from alkstore_core._store.process.os_signals import StopRequests, on_signals, pass_to
from alkstore_core.stop import StopToken
from alkstore_core.support.logs import event
from alkstore_core.support.native_threads import native
from alkstore_core.support.platforms import ENDS, signal_main_thread
from alkstore_core.support.spawning import call_on, start_task

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable, Generator, Iterable


STARTUP_S: Final = 5.0
"""Seconds that a start-up gets to stop after a signal, before we resend it to force an exit."""

_log = logging.getLogger("alkstore_core.worker")


class _HasGrace(Protocol):
    @property
    def grace(self) -> float: ...


class Shutdown:
    """Turns the signals that a worker process receives into a graceful or forced shutdown.

    The first signal sets `stop`. A second signal sets `abort` if jobs are running. During start-up
    and clean-up, it goes instead to the previous signal handler, which by default ends the process.

    Args:
        stop: The token that the first signal sets.
        abort: The token that ends the grace period.
        ending: A token that is set when the runners shut down for another reason.
        supervised: Leave logging and forced shutdowns to the supervisor.

    """

    def __init__(
        self,
        stop: StopToken | None = None,
        abort: StopToken | None = None,
        ending: StopToken | None = None,
        *,
        supervised: bool = False,
    ) -> None:
        self.stop: StopToken = stop or StopToken()
        self.abort: StopToken = abort or StopToken()
        self._ending = ending or self.stop
        self._supervised = supervised
        self._requests = StopRequests()
        self._received: set[str] = set()
        self._previous: dict[signal.Signals, Any] = {}
        self._loop: asyncio.AbstractEventLoop | None = None
        self._starting = True
        self._grace: float | None = None

    @contextlib.contextmanager
    def listening(self, loop: asyncio.AbstractEventLoop, *, signals: bool) -> Generator[None]:
        """Handle SIGTERM and SIGINT, if `signals` is true. Log them on `loop`."""
        self._loop = loop
        self._previous = {number: signal.getsignal(number) for number in ENDS if signals}
        with on_signals(self._on_signal, self._previous):
            try:
                yield
            finally:
                self._starting = False
                self._requests.wait_for_duplicate()
                if self._received and not self._supervised:
                    _log.info("ended", extra=event("run.ended"))

    @contextlib.contextmanager
    def running(self, runners: Iterable[_HasGrace]) -> Generator[None]:
        """Mark the block as the phase in which jobs run, between start-up and clean-up."""
        self._starting = False
        self._grace = max((runner.grace for runner in runners), default=0)
        try:
            # Install our signal handlers again, because the lifespan may have replaced them.
            with on_signals(self._on_signal, self._previous):
                yield
        finally:
            self._grace = None

    def _on_signal(self, number: signal.Signals) -> None:
        if not self._requests.is_new():
            return
        name, grace, earlier = number.name, self._grace, set(self._received)
        self._received.add(name)
        if grace is None and earlier and (self._starting or not self._supervised):
            pass_to(self._previous[number], number)
        elif grace is None or self._supervised:
            self._log_soon(functools.partial(_log_ending, name, None))
            self.stop.stop()
            if self._starting:
                # Start a raw thread: `threading` takes locks, which a signal handler must not do.
                native("start_new_thread")(self._enforce, (number,))
        elif earlier or self.stop.stopped or self._ending.stopped:
            self._log_soon(functools.partial(_log_abort, name, again=name in earlier))
            self.abort.stop()
        else:
            self._log_soon(functools.partial(_log_ending, name, grace))
            self.stop.stop()

    def _enforce(self, number: signal.Signals) -> None:
        time.sleep(STARTUP_S)
        if self._starting:
            signal_main_thread(number)

    def _log_soon(self, log: Callable[[], None]) -> None:
        # Log on the event loop, because logging takes a lock and a signal handler must not. The
        # loop may belong to another thread and may have closed already.
        if self._loop is not None and not self._supervised:
            call_on(self._loop, log)


@contextlib.asynccontextmanager
async def cancelled_at(*tokens: StopToken) -> AsyncGenerator[None]:
    """Cancel the `async with` block once all the tokens are stopped, without raising an error."""

    async def cancel() -> None:
        for token in tokens:
            await token.wait()
        limit.reschedule(asyncio.get_running_loop().time())

    limit = asyncio.timeout(None)
    try:
        async with limit:
            waiting = start_task(cancel())
            try:
                yield
            finally:
                waiting.cancel()
    except TimeoutError:
        if not limit.expired():
            raise


def _log_ending(name: str, grace: float | None) -> None:
    jobs = "no job is running" if grace is None else f"running jobs have {grace:g} s"
    _log.info(
        "%s: shutting down; %s; send the signal again to force shutdown",
        *(name, jobs),
        extra=event("run.ending", signal=name, grace_s=grace or 0),
    )


def _log_abort(name: str, *, again: bool) -> None:
    _log.info(
        "%s: cancelling and releasing running jobs",
        f"{name} again" if again else name,
        extra=event("run.aborting", signal=name),
    )
