"""Log a mistake only once for each place in the application's code."""

from __future__ import annotations

import sys
from typing import Final

from alkstore_core.support.frames import module_of
from alkstore_core.support.logs import is_own

_reported: Final[set[tuple[str, ...]]] = set()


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
