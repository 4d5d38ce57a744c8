"""Adapt Python to Wine. `.ci/windows` installs this module.

Each `stat` is a series of requests to Wine's server, and imports make thousands of them. Installed
files do not change during the tests, so one listing of their folder can answer instead. That halves
the time that Python takes to start.

Wine 8 can refuse a non-blocking `send` while another thread is sending on the same socket. asyncio
ignores that error when it wakes an event loop, which may then sleep for ever. So threads take turns
to wake a loop.
"""

import functools
import gc
import os
import sys
import threading
from collections.abc import Callable

machinery = vars(sys.modules["_frozen_importlib_external"])
uncached: Callable[[str], os.stat_result] = machinery["_path_stat"]


@functools.cache
def listing(folder: str) -> dict[str, os.stat_result]:
    """Return the status of each entry of a folder."""
    return {entry.name: entry.stat() for entry in os.scandir(folder)}


def stat(path: str) -> os.stat_result:
    """Return the status of a file that an import looks for."""
    if not path.startswith((sys.prefix, sys.base_prefix)):
        return uncached(path)
    folder, name = os.path.split(path)
    return listing(folder).get(name) or uncached(path)


def take_turns_to_wake() -> None:
    """Hold a lock around each write to an event loop's wake-up socket."""
    # Imported here, so that the faster `stat` applies.
    from asyncio import proactor_events, selector_events  # noqa: PLC0415

    # Reentrant, because a signal handler or a finalizer may wake a loop too.
    lock = threading.RLock()

    def locked(write: Callable[[object], None]) -> Callable[[object], None]:
        def write_in_turn(loop: object) -> None:
            with lock:
                write(loop)

        return write_in_turn

    for kind in (proactor_events.BaseProactorEventLoop, selector_events.BaseSelectorEventLoop):
        kind._write_to_self = locked(vars(kind)["_write_to_self"])  # type: ignore[union-attr]  # noqa: SLF001


machinery["_path_stat"] = stat
gc.set_threshold(50_000)
take_turns_to_wake()
