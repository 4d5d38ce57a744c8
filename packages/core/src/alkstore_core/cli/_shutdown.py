"""Stop long-running commands on Ctrl-C or SIGTERM."""

from __future__ import annotations

import asyncio
import contextlib
from typing import TYPE_CHECKING, Any, Final

from alkstore_core import StopToken
from alkstore_core._store.process.os_signals import StopRequests, on_signals
from alkstore_core.support.spawning import as_future

if TYPE_CHECKING:
    import signal
    from collections.abc import Callable, Coroutine

WAKE_S: Final = 0.5


def run_until_stopped(work: Callable[[StopToken], Coroutine[Any, Any, None]]) -> None:
    """Run `work` until it returns, the `StopToken` passed to it is stopped, or a signal arrives.

    The first signal cancels `work`, waits for its cleanup and returns normally. A second signal
    interrupts the cleanup with `KeyboardInterrupt`.
    """
    stop, requests = StopToken(), StopRequests()

    def on_signal(_: signal.Signals) -> None:
        if not requests.is_new():
            return
        if stop.stopped:
            raise KeyboardInterrupt
        stop.stop()

    with on_signals(on_signal):
        asyncio.run(_race(work(stop), stop))
        requests.wait_for_duplicate()


def interrupted_at_once() -> contextlib.AbstractContextManager[None]:
    """Make Ctrl-C and SIGTERM raise `KeyboardInterrupt` immediately during the block.

    asyncio's Ctrl-C handler only cancels a task, which has no effect while the loop is blocked on
    standard input. The default SIGTERM action would exit without reporting what was done.
    """

    def interrupt(_: signal.Signals) -> None:
        raise KeyboardInterrupt

    return on_signals(interrupt)


def _keep_waking() -> None:
    """Wake the event loop regularly, because Python runs a signal's handler only when it is awake.

    A signal does not wake the loop if it arrives just before the loop waits, or in another thread.
    """
    asyncio.get_running_loop().call_later(WAKE_S, _keep_waking)


async def _race(work: Coroutine[Any, Any, None], stop: StopToken) -> None:
    _keep_waking()
    working = as_future(work)
    stopped = as_future(stop.wait())
    await asyncio.wait((working, stopped), return_when=asyncio.FIRST_COMPLETED)
    stopped.cancel()
    working.cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await working
