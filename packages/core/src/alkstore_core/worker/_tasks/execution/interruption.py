"""Raise `JobInterrupted` in the thread of a plain function."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING

from alkstore_core.support.exceptions import JobInterrupted
from alkstore_core.support.native_threads import is_patched

if TYPE_CHECKING:
    from collections.abc import Callable


class Interrupter:
    """Raises `JobInterrupted` in a running function, at most once and never after it returns."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._thread: int | None = None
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
                with self._lock:
                    self._thread = None
                _deliver_pending()
        except JobInterrupted:
            if not returned:
                raise
        return returned[0]

    def interrupt(self) -> bool:
        """Interrupt the call from another thread. Return whether the call was running."""
        import ctypes  # noqa: PLC0415 - few applications need it.

        with self._lock:
            thread, self._thread, self._requested = self._thread, None, True
            if thread is not None:
                raise_in = ctypes.pythonapi.PyThreadState_SetAsyncExc
                raise_in(ctypes.c_ulong(thread), ctypes.py_object(JobInterrupted))
        return thread is not None


def _deliver_pending() -> None:
    """Do nothing. Calling any function makes Python raise a pending `JobInterrupted` here."""
