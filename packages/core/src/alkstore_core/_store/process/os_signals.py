"""Handle the operating system signals that request a shutdown."""

from __future__ import annotations

import asyncio
import contextlib
import math
import os
import signal
import threading
import time
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.support.platforms import ENDS, register_at_fork, woken_by_signals

if TYPE_CHECKING:
    from collections.abc import Callable, Generator, Iterable
    from types import FrameType

DUPLICATE_S: Final = 1.0
"""Signals within this many seconds count as one stop request.

A service manager and a launcher script may each send one for the same shutdown.
"""

LINGER_S: Final = 0.25
"""Seconds that our handlers stay after a signal, so that a duplicate cannot kill the process."""

_used: set[signal.Signals] = set()
_forking = threading.local()


class StopRequests:
    """Distinguishes a new stop request from a duplicate of the previous one."""

    def __init__(self) -> None:
        self._last = -math.inf

    def is_new(self) -> bool:
        """Record a signal, and return whether it is a new request rather than a duplicate."""
        if (now := time.monotonic()) - self._last < DUPLICATE_S:
            return False
        self._last = now
        return True

    def wait_for_duplicate(self) -> None:
        """Sleep until `LINGER_S` after the last request. Call this before removing the handlers."""
        if (left := self._last + LINGER_S - time.monotonic()) > 0:
            time.sleep(left)


def pass_to(handler: Any, number: signal.Signals) -> None:
    """Handle a signal as `handler`, a result of `signal.getsignal`, would."""
    if callable(handler):
        handler(number, None)
        return
    signal.signal(number, signal.SIG_DFL)
    signal.raise_signal(number)
    # Still alive: the kernel does not apply a signal's default action to process 1.
    os._exit(128 + number)


@contextlib.contextmanager
def on_signals(
    act: Callable[[signal.Signals], None], numbers: Iterable[signal.Signals] = ENDS
) -> Generator[None]:
    """Call `act` on each of these signals during the block, then restore the previous handlers.

    `act` interrupts the main thread at an arbitrary point, so it may raise but must not block. In
    other threads this does nothing, because Python delivers signals only to the main thread.

    A handler that other code installs during the block is left in place. A forked child gets the
    previous handlers back, so that `multiprocessing` can terminate it.
    """
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    ours = [_Handler(number, act) for number in numbers]
    try:
        with woken_by_signals():
            yield
    finally:
        for handler in ours:
            handler.end()


class _Handler:
    """A signal handler that restores the previous one when it ends.

    Nested handlers may end in any order. If a newer handler has replaced this one, `end` only marks
    this one as ended. When the newer handler ends, it skips the handlers so marked.
    """

    def __init__(self, number: signal.Signals, act: Callable[[signal.Signals], None]) -> None:
        self._number = number
        self._act = act
        self.ended = False
        self.before: Any = None
        _used.add(number)
        self.before = signal.signal(number, self)

    def __call__(self, number: int, _: FrameType | None) -> None:
        self._act(signal.Signals(number))

    def end(self) -> None:
        self.ended = True
        while isinstance(self.before, _Handler) and self.before.ended:
            self.before = self.before.before
        stands = signal.getsignal(self._number) is self
        # `None` means that the previous handler was installed outside Python and cannot be
        # restored.
        if stands and self.before is not None:
            signal.signal(self._number, self.before)


def _handled() -> set[signal.Signals]:
    return {number for number in tuple(_used) if isinstance(signal.getsignal(number), _Handler)}


def _before_fork() -> None:
    # Block our signals during the fork. Python would discard a signal that reached the child before
    # `_restore_in_child` has run.
    ours = _handled()
    _forking.blocked = ours - signal.pthread_sigmask(signal.SIG_BLOCK, ours)


def _unblock() -> None:
    signal.pthread_sigmask(signal.SIG_UNBLOCK, getattr(_forking, "blocked", ()))


def _restore_in_child() -> None:
    try:
        for number in _handled():
            handler: Any = signal.getsignal(number)
            while isinstance(handler, _Handler):
                handler = handler.before
            # Do not restore the SIGINT handler of `asyncio.run`: it cancels a task that runs only
            # in the parent.
            owner = getattr(getattr(handler, "func", None), "__self__", None)
            if isinstance(owner, asyncio.Runner):
                handler = signal.default_int_handler
            signal.signal(number, signal.SIG_DFL if handler is None else handler)
    finally:
        _unblock()


register_at_fork(before=_before_fork, after_in_parent=_unblock, after_in_child=_restore_in_child)
