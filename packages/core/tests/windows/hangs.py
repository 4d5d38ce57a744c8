"""Describe a hung test in a few lines, so that they fit in the summary of a failed run."""

import asyncio
import gc
import sys
import threading
import traceback
from pathlib import Path

DEPTH = 8


def describe():
    """Return where each other thread and each task waits, and what each event loop has to do.

    A loop that waits for I/O although it has ready callbacks has missed its wake-up.
    """
    lines = [
        _line("thread", [frame for frame, _ in traceback.walk_stack(top)])
        for ident, top in sys._current_frames().items()
        if ident != threading.get_ident()
    ]
    for each in gc.get_objects():
        if type(each) is asyncio.Task and not each.done():
            lines.append(_line("task", [*_awaiting(each.get_coro())][::-1]))
        elif issubclass(type(each), asyncio.BaseEventLoop) and each.is_running():
            lines.append(f"loop: {len(each._ready)} ready, {len(each._scheduled)} timers")
    return lines


def _awaiting(coroutine):
    while frame := getattr(coroutine, "cr_frame", None):
        yield frame
        coroutine = coroutine.cr_await


def _line(kind, frames):
    places = (f"{Path(each.f_code.co_filename).name}:{each.f_lineno}" for each in frames[:DEPTH])
    return f"{kind}: {' < '.join(places)}"
