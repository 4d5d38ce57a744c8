"""Collect garbage less often, and not at exit, in the Python processes that tests start.

Collection takes about a quarter of the time of a process that only imports an engine and exits.
`wheelhouse.py` makes every process of a tox environment import this module, and `run_tests.py`
enables it for the suites that do not check how processes exit.

Some leaks are reported only by a finalizer. So `alkstore worker`, a process with warning options,
and their children keep Python's defaults, as does pytest itself (see `frozen_heap.py`).
"""

import atexit
import gc
import os
import sys

VARIABLE = "TESTS_LAZY_GC"
DEFAULTS = gc.get_threshold()


def undo() -> None:
    """Restore Python's defaults in this process only."""
    gc.set_threshold(*DEFAULTS)
    atexit.unregister(gc.freeze)


if sys.warnoptions or "worker" in sys.orig_argv:
    os.environ.pop(VARIABLE, None)
elif os.environ.get(VARIABLE):
    gc.set_threshold(50_000)
    atexit.register(gc.freeze)
