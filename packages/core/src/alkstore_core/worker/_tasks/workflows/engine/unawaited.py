"""Detect a plain function that has called an async function without awaiting it."""

from __future__ import annotations

import contextlib
import threading
import warnings
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.worker._tasks.workflows.engine.finalizers import is_collecting

if TYPE_CHECKING:
    from collections.abc import Generator

_UNAWAITED: Final = "was never awaited"


@contextlib.contextmanager
def dropped_coroutines() -> Generator[list[str]]:
    """Collect Python's warnings about the coroutines that a synchronous block has dropped.

    The block must not await, because the filters of warnings belong to the whole process.
    """
    dropped: list[str] = []
    thread, show = threading.get_ident(), warnings.showwarning

    def note(message: Warning | str, *details: Any, **options: Any) -> None:
        if threading.get_ident() == thread and _UNAWAITED in str(message) and not is_collecting():
            dropped.append(str(message).splitlines()[0])
        else:
            show(message, *details, **options)

    with warnings.catch_warnings():
        warnings.filterwarnings("always", f"coroutine .* {_UNAWAITED}", RuntimeWarning)
        warnings.showwarning = note
        try:
            yield dropped
        finally:
            thread = 0  # Disable `note`, because another thread's `catch_warnings` may restore it.
