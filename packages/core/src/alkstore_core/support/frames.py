"""Find the frames of threads and coroutines, whose code they run, and where that called us."""

from __future__ import annotations

import contextlib
import functools
import gc
import sys
import sysconfig
import traceback
from types import CoroutineType
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.support.logs import is_own
from alkstore_core.support.native_threads import native

if TYPE_CHECKING:
    from collections.abc import Callable, Generator
    from types import FrameType

LIBRARIES: Final = tuple({sysconfig.get_path(name) for name in ("stdlib", "purelib", "platlib")})
"""The directories of installed code."""

_gc_lock: Final = native("RLock")()

_reported: Final[set[tuple[str, ...]]] = set()

WORKER_PACKAGES: Final = tuple(
    f"alkstore_core.{name}." for name in ("_consumers", "_execution", "_worker", "_workflows")
)
"""The prefixes of the modules that only a worker runs."""


def module_of(frame: FrameType) -> str:
    """Return the name of the module whose code a frame runs."""
    return str(frame.f_globals.get("__name__"))


def package_of(function: Callable[..., Any]) -> str:
    """Return the top-level package that defines a function."""
    return str(getattr(functools.partial(function).func, "__module__", "")).partition(".")[0]


def running_frames(thread: Any) -> list[FrameType]:
    """Return the frames of the thread with an id, or of a greenlet, innermost first."""
    with _without_collections():
        top = sys._current_frames().get(thread) if isinstance(thread, int) else thread.gr_frame  # noqa: SLF001 - documented.
        return [frame for frame, _ in traceback.walk_stack(top)] if top else []


def waiting_frames(coroutine: Any) -> list[FrameType]:
    """Return the frames of a coroutine and of those that it awaits, innermost first."""
    frames = []
    with _without_collections():
        # Other awaitables are the application's objects, whose attributes can run any code.
        while type(coroutine) is CoroutineType and (frame := coroutine.cr_frame) is not None:
            frames.append(frame)
            # Python 3.11 can crash on `cr_await` of a running coroutine. Without a call between
            # the two reads, no other thread can resume it there.
            coroutine = None if coroutine.cr_running else coroutine.cr_await
    return frames[::-1]


@contextlib.contextmanager
def _without_collections() -> Generator[None]:
    """Keep Python 3.11 from collecting garbage while it creates another thread's frame objects.

    That can deadlock the process; see CPython's issue 106883.
    """
    with _gc_lock:
        if must_pause := sys.version_info < (3, 12) and gc.isenabled():
            gc.disable()
        try:
            yield
        finally:
            if must_pause:
                gc.enable()


def caller_place() -> str:
    """Return the file and line of the nearest caller outside alkstore."""
    frame = sys._getframe(1)  # noqa: SLF001 - documented.
    while frame.f_back is not None and is_own(module_of(frame)):
        frame = frame.f_back
    return f"{frame.f_code.co_filename}:{frame.f_lineno}"


def is_first_at(place: str, *mistake: str) -> bool:
    """Return true the first time that this process asks about a mistake at a place."""
    is_first = (place, *mistake) not in _reported
    _reported.add((place, *mistake))
    return is_first
