"""Find the application's source lines in a call stack, for the message of a hold.

Whether a job is held never depends on the result.
"""

from __future__ import annotations

import functools
import itertools
from types import CodeType
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.support.frames import LIBRARIES, module_of, package_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from types import FrameType

_HOOKS: Final = ("asyncio.", "alkstore_core._execution.", "alkstore_core._workflows.")
_CALLERS: Final = 3
"""How many of the outermost lines are named, beside the innermost one."""


def place(frames: Iterable[FrameType], function: Callable[..., Any]) -> str:
    """Return the application's lines in a call of `function`, each as `FILE:LINE: `.

    `frames` start with the innermost one, and the result ends with it.
    """
    lines: list[str] = []
    for frame in frames:
        if module_of(frame) == "asyncio.events":
            break  # The remaining frames belong to the code that started the event loop.
        if _is_application(frame, function):
            lines.append(f"{frame.f_code.co_filename}:{frame.f_lineno}: ")
    outer = lines[:0:-1][:_CALLERS]
    return "".join(dict.fromkeys(outer + lines[:1])) or origin(function)


def is_called_by_application(frames: Iterable[FrameType], function: Callable[..., Any]) -> bool:
    """Return whether the application itself, and not a library, has called into asyncio."""
    callers = (each for each in frames if not module_of(each).startswith(_HOOKS))
    return any(_is_application(each, function) for each in itertools.islice(callers, 1))


def origin(function: Callable[..., Any]) -> str:
    """Return where a function is defined as `FILE:LINE: `, or "" if that is unknown."""
    code = getattr(functools.partial(function).func, "__code__", None)
    return f"{code.co_filename}:{code.co_firstlineno}: " if isinstance(code, CodeType) else ""


def _is_application(frame: FrameType, function: Callable[..., Any]) -> bool:
    module, file = module_of(frame), frame.f_code.co_filename
    is_own = module.partition(".")[0] == package_of(function) or not file.startswith(LIBRARIES)
    return is_own and not module.startswith("alkstore_")
