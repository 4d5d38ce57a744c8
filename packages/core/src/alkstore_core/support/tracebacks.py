"""Format tracebacks so that they begin in the application's code."""

from __future__ import annotations

import os
import traceback
from pathlib import Path
from typing import Final

_CORE: Final = f"{Path(__file__).parents[1]}{os.sep}"


def trimmed_traceback(error: BaseException) -> str:
    """Format an exception and its causes without the frames of core that each begins with.

    A traceback that has only core's frames stays complete. The exceptions are not modified, so
    hooks and error trackers still get every frame.
    """
    summary = traceback.TracebackException.from_exception(error, compact=True)
    pending = [summary]
    while pending:
        each = pending.pop()
        others = (n for n, frame in enumerate(each.stack) if not frame.filename.startswith(_CORE))
        del each.stack[: next(others, 0)]
        linked = (each.__cause__, each.__context__, *(each.exceptions or ()))
        pending.extend(other for other in linked if other is not None)
    return "".join(summary.format())
