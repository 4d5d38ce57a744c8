"""Find the frames of threads and coroutines, and whose code they run."""

from __future__ import annotations

import functools
import gc
import sys
import sysconfig
from types import CoroutineType
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.support.native_threads import native

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import FrameType

LIBRARIES: Final = tuple({sysconfig.get_path(name) for name in ("stdlib", "purelib", "platlib")})
"""The directories of installed code."""

_gc_lock: Final = native("RLock")()


def module_of(frame: FrameType) -> str:
    """Return the name of the module whose code a frame runs."""
    return str(frame.f_globals.get("__name__"))


def package_of(function: Callable[..., Any]) -> str:
    """Return the top-level package that defines a function."""
    return str(getattr(functools.partial(function).func, "__module__", "")).partition(".")[0]


def top_frame(thread: int) -> FrameType | None:
    """Return the innermost frame of a thread."""
    # On Python 3.11, a garbage collection during this call can deadlock the process (gh-106883).
    with _gc_lock:
        if must_pause := sys.version_info < (3, 12) and gc.isenabled():
            gc.disable()
        try:
            return sys._current_frames().get(thread)  # noqa: SLF001 - documented.
        finally:
            if must_pause:
                gc.enable()


def waiting_frames(coroutine: Any) -> list[FrameType]:
    """Return the frames of a suspended coroutine and of those that it awaits, innermost first."""
    frames = []
    # Other awaitables are the application's objects, whose attributes can run any code.
    while type(coroutine) is CoroutineType and (frame := coroutine.cr_frame) is not None:
        frames.append(frame)
        coroutine = coroutine.cr_await
    return frames[::-1]
