"""Raise `JobInterrupted` in the thread of a plain function.

An exception that one thread raises in another can arrive between taking a lock and the `try` that
releases it. If that is a lock of `logging`, the worker's next log line blocks its event loop for
ever. So a thread is interrupted only while it is outside `logging`, or else as it creates its next
log record, which it does before it takes a handler's lock.
"""

from __future__ import annotations

import contextlib
import logging
import threading
import time
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._attempts.exceptions import JobInterrupted
from alkstore_core.support.frames import running_frames
from alkstore_core.support.native_threads import is_patched

if TYPE_CHECKING:
    from collections.abc import Callable

RETRY_S: Final = 0.005
"""Seconds between checks whether a thread has left `logging`."""

_waiting: dict[int, Interrupter] = {}
"""The interrupters that have yet to raise their exception, by the id of their function's thread."""


class Interrupter:
    """Raises `JobInterrupted` in a running function, at most once and never after it returns."""

    def __init__(self) -> None:
        # Reentrant, because the exception can also arrive just after this lock is taken. By then
        # no other thread needs it.
        self._lock = threading.RLock()
        self._thread: int | None = None
        """The thread to interrupt, until it has been interrupted or the function has returned."""
        self._requested = False

    def call(self, function: Callable[[], object]) -> object:
        """Call a function in this thread, or raise `JobInterrupted` if already interrupted."""
        returned: list[object] = []
        try:
            try:
                with self._lock:
                    if self._requested:
                        raise JobInterrupted
                    # Do not interrupt under monkey-patching: greenlets share a thread, so the
                    # exception could be raised in the wrong greenlet.
                    self._thread = None if is_patched() else threading.get_ident()
                returned.append(function())
            finally:
                self.disarm()
                _deliver_pending()
        except JobInterrupted:
            if not returned:
                raise
        return returned[0]

    def interrupt(self) -> bool:
        """Interrupt the call from another thread. Return whether the call was running."""
        if self._requested:
            return False
        with self._lock:
            thread, self._requested = self._thread, True
            if thread is None:
                return False
            _waiting[thread] = self
        if not self._try_to_raise(thread):
            name = "alkstore-interrupt"
            # Without a thread to spare, the function is interrupted at its next log record.
            with contextlib.suppress(RuntimeError):
                threading.Thread(target=self._retry, args=(thread,), name=name, daemon=True).start()
        return True

    def disarm(self) -> bool:
        """Prevent any later interruption. Return whether the thread could still be interrupted."""
        with self._lock:
            thread, self._thread = self._thread, None
            if thread is not None:
                _waiting.pop(thread, None)
        return thread is not None

    def _retry(self, thread: int) -> None:
        while not self._try_to_raise(thread):
            time.sleep(RETRY_S)

    def _try_to_raise(self, thread: int) -> bool:
        """Raise the exception unless the thread is logging. Return false to be called again."""
        import ctypes  # noqa: PLC0415 - few applications need it.

        # Install the record factory first, so that the thread cannot begin to log between the check
        # below and the exception.
        if not isinstance(factory := logging.getLogRecordFactory(), _RecordFactory):
            logging.setLogRecordFactory(factory := _RecordFactory(factory))
        with self._lock:
            if self._thread is not None and _is_logging(thread):
                return False
            if self.disarm():
                raise_in = ctypes.pythonapi.PyThreadState_SetAsyncExc
                raise_in(ctypes.c_ulong(thread), ctypes.py_object(JobInterrupted))
        if not _waiting and logging.getLogRecordFactory() is factory:
            logging.setLogRecordFactory(factory.original)
        return True


class _RecordFactory:
    """Creates log records, or raises `JobInterrupted` in a thread that is due to be interrupted."""

    def __init__(self, original: Callable[..., logging.LogRecord]) -> None:
        self.original = original

    def __call__(self, *args: Any, **kwargs: Any) -> logging.LogRecord:
        if (interrupter := _waiting.get(threading.get_ident())) and interrupter.disarm():
            raise JobInterrupted
        return self.original(*args, **kwargs)


def _is_logging(thread: int) -> bool:
    return any(frame.f_globals is vars(logging) for frame in running_frames(thread))


def _deliver_pending() -> None:
    """Do nothing. Calling any function makes Python raise a pending `JobInterrupted` here."""
