"""Watch an application's source files."""

from __future__ import annotations

import asyncio
import contextlib
import importlib.util
import sys
import threading
from pathlib import Path
from typing import TYPE_CHECKING

from alkstore_core.support.native_threads import start_native_thread

if TYPE_CHECKING:
    from collections.abc import Callable


async def watch_sources(spec: str, on_change: Callable[[str], None]) -> None:
    """Call `on_change` when a Python file changes in the working directory or the App's package."""
    import watchfiles  # noqa: PLC0415 - an optional dependency.

    roots = [Path.cwd()]
    package = sys.modules[spec.partition(":")[0].partition(".")[0]]
    if package.__file__ and not Path(package.__file__).is_relative_to(roots[0]):
        roots.append(Path(package.__file__).parent)
    loop, stop = asyncio.get_running_loop(), threading.Event()
    found: asyncio.Queue[list[str] | Exception] = asyncio.Queue()

    def watch() -> None:
        try:
            # Keep `debounce` short: a busy SQLite file in the directory changes constantly, so
            # every reload is delayed by the full `debounce`.
            for changes in watchfiles.watch(
                *roots,
                watch_filter=watchfiles.PythonFilter(),
                debounce=400,
                stop_event=stop,
                ignore_permission_denied=True,
            ):
                loop.call_soon_threadsafe(found.put_nowait, [path for _, path in changes])
        except Exception as error:  # noqa: BLE001 - raised below.
            loop.call_soon_threadsafe(found.put_nowait, error)

    # Under gevent, the thread of `watchfiles.awatch` would be a greenlet that blocks the loop.
    join = start_native_thread(watch, "alkstore-reload")
    try:
        while True:
            if isinstance(paths := await found.get(), Exception):
                raise paths
            for path in paths:
                _discard_bytecode(path)
            on_change(min(paths))
    finally:
        stop.set()
        join(None)


def _discard_bytecode(path: str) -> None:
    """Delete a file's cached bytecode.

    Python detects changes by size and modification second, so it could reuse stale bytecode after a
    quick edit that keeps the file's size.
    """
    with contextlib.suppress(OSError):
        Path(importlib.util.cache_from_source(path)).unlink()
