"""Find the application's lines in a call. Whether a job is held never depends on this."""

from __future__ import annotations

import functools
import itertools
import sysconfig
from types import CodeType
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from types import FrameType

_LIBRARIES: Final = tuple({sysconfig.get_path(name) for name in ("stdlib", "purelib", "platlib")})
_HOOKS: Final = ("asyncio.", "alkstore_core.worker._tasks.workflows.")
_CALLERS: Final = 3
"""How many of the outermost lines are named, beside the innermost one."""


def place(frames: Iterable[FrameType], function: Callable[..., Any]) -> str:
    """Return the application's lines in a call of `function`, each as `FILE:LINE: `.

    `frames` start with the innermost one, and the result ends with it.
    """
    lines: list[str] = []
    for frame in frames:
        if _module(frame) == "asyncio.events":
            break  # The next frames are those that have started the event loop.
        if _is_application(frame, function):
            lines.append(f"{frame.f_code.co_filename}:{frame.f_lineno}: ")
    outer = lines[:0:-1][:_CALLERS]
    return "".join(dict.fromkeys(outer + lines[:1])) or origin(function)


def is_called_by_application(frames: Iterable[FrameType], function: Callable[..., Any]) -> bool:
    """Return whether the application itself, and not a library, has called into asyncio."""
    callers = (each for each in frames if not _module(each).startswith(_HOOKS))
    return any(_is_application(each, function) for each in itertools.islice(callers, 1))


def origin(function: Callable[..., Any]) -> str:
    """Return where a function is defined as `FILE:LINE: `, or "" if that is unknown."""
    code = getattr(functools.partial(function).func, "__code__", None)
    return f"{code.co_filename}:{code.co_firstlineno}: " if isinstance(code, CodeType) else ""


def waiting_frames(coroutine: Any) -> list[FrameType]:
    """Return the frames of a suspended coroutine and of those that it awaits, innermost first."""
    frames = []
    while (frame := getattr(coroutine, "cr_frame", None)) is not None:
        frames.append(frame)
        coroutine = coroutine.cr_await
    return frames[::-1]


def _is_application(frame: FrameType, function: Callable[..., Any]) -> bool:
    package = str(getattr(functools.partial(function).func, "__module__", "")).partition(".")[0]
    module, file = _module(frame), frame.f_code.co_filename
    is_own = module.partition(".")[0] == package or not file.startswith(_LIBRARIES)
    return is_own and not module.startswith("alkstore_")


def _module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))
