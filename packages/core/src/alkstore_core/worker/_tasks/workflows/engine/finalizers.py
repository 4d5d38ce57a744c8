"""Detect whether the current code is a finalizer that the garbage collector has called.

A finalizer runs in the thread and context of whatever code the collector interrupted, although its
object may belong to another job.
"""

from __future__ import annotations

import gc
import threading

_collecting: set[int] = set()


def is_collecting() -> bool:
    """Return whether the garbage collector is running in this thread."""
    return bool(_collecting) and threading.get_ident() in _collecting


def _note(phase: str, _: object) -> None:
    if phase == "start":
        _collecting.add(threading.get_ident())
    else:
        _collecting.clear()


gc.callbacks.append(_note)
