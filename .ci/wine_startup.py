"""Halve the time that Python takes to start under Wine. `.ci/windows` installs this module.

Each `stat` is a series of requests to Wine's server, and imports make thousands of them. Installed
files do not change during the tests, so one listing of their folder can answer instead.
"""

import functools
import gc
import os
import sys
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


machinery["_path_stat"] = stat
gc.set_threshold(50_000)
