"""Tell the finalizers that the garbage collector calls from the code that it has interrupted.

They run in that code's thread and context, although the garbage may come from any other job.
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
