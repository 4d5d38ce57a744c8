"""Where in a workflow the current code runs."""

from __future__ import annotations

import asyncio
import gc
import itertools
import threading
from contextvars import ContextVar
from typing import Any, Final

inside: Final[ContextVar[Any]] = ContextVar("alkstore_checkpoint", default=None)
"""The `Checkpoint` or `ForkBranch` in which the current code runs, or `None` outside both."""
tick: Final = itertools.count(1).__next__
"""Returns a larger number on each call, to compare the order of events in this process."""

_collecting: set[int] = set()


def caller() -> Any:
    """Return the running asyncio task, or else the thread."""
    loop = asyncio._get_running_loop()  # noqa: SLF001 - documented, and does not raise.
    return (loop and asyncio.current_task(loop)) or threading.current_thread()


def is_collecting() -> bool:
    """Return whether the garbage collector is running in this thread, and so may run finalizers.

    A finalizer runs in the thread and context of whatever code the collector interrupted, although
    its object may belong to another job.
    """
    return bool(_collecting) and threading.get_ident() in _collecting


def _note_collection(phase: str, _: object) -> None:
    if phase == "start":
        _collecting.add(threading.get_ident())
    else:
        _collecting.clear()


gc.callbacks.append(_note_collection)
