"""Tell a process that is paused in a debugger from one that is hung."""

from __future__ import annotations

import sys
import traceback


def is_debugged() -> bool:
    """Return whether debugpy or PyCharm is loaded, or a thread is at the prompt of a `pdb`."""
    # pydevd pauses all threads, so that none could answer later.
    return "pydevd" in sys.modules or any(
        frame.f_globals.get("__name__") in {"bdb", "pdb"}
        for top in sys._current_frames().values()  # noqa: SLF001 - documented.
        for frame, _ in traceback.walk_stack(top)
    )
