"""Replace this process's sources of time and randomness, so that a seed fixes a whole run.

The changes are permanent, which is why the simulator has a process of its own.
"""

import contextlib
import functools
import gc
import importlib
import os
import pkgutil
import random
import sys
import threading
import time
from unittest import mock

from alkstore_core._blocking import calls
from alkstore_core._worker.jobs import isolation
from alkstore_core._worker.reporting import watchdog
from alkstore_core._workflows import versions
from alkstore_core._workflows.engine import batch_calls
from alkstore_core.support.frames import WORKER_PACKAGES
from alkstore_core.support.policy import backoff

from . import stand_in, threads
from .loop import PROCESS

real_time = time.monotonic
_real_sleep = time.sleep
_numbers = {}


def _number(instance):
    """Hash an object by when it was first hashed, instead of by its address."""
    return _numbers.setdefault(id(instance), (len(_numbers), instance))[0]


class _PerProcess(dict):
    """Replaces a dict with an entry for each event loop, which all simulated processes share."""

    def setdefault(self, _loop, value):
        return super().setdefault(PROCESS.get(), value)

    def __delitem__(self, _loop):
        self.pop(PROCESS.get(), None)


def _sleep(seconds):
    thread = threads.current()
    (_real_sleep if thread is None else thread.sleep)(seconds)


@functools.cache
def _install():
    time.sleep = _sleep
    # These are the locks on which a plain function waits for the event loop.
    calls.Lock = threading._allocate_lock = threads.new_lock
    stand_in.install()
    batch_calls.PAGE_CALLS = 2
    isolation._lines = _PerProcess()
    watchdog._Watchdog._run = lambda _: None  # It would wake the loop at real times.
    versions._process_version = lambda _pid: f"{versions.PROCESS_PREFIX}{PROCESS.get().number}"
    paths = {name: importlib.import_module(name[:-1]).__path__ for name in WORKER_PACKAGES}
    for found in (each for name in paths for each in pkgutil.walk_packages(paths[name], name)):
        for kind in vars(importlib.import_module(found.name)).values():
            is_own = isinstance(kind, type) and kind.__module__ == found.name
            if is_own and kind.__hash__ is object.__hash__:
                kind.__hash__ = _number
    # The coroutines of killed processes complain when they are collected.
    sys.unraisablehook = lambda _: None
    # A collection runs finalizers, so it must not happen at an arbitrary point of a run.
    gc.disable()


@contextlib.contextmanager
def deterministic(loop, seed):
    """Take the time from `loop` and all random numbers from `seed`."""
    _install()
    _numbers.clear()
    gc.collect()
    gc.freeze()
    random.seed(seed)
    backoff._jitter.seed(seed)
    clocks = {"monotonic": loop.time, "time": loop.wall, "time_ns": lambda: int(loop.wall() * 1e9)}
    with (
        mock.patch.multiple(time, **clocks),
        mock.patch.object(os, "urandom", random.Random(seed).randbytes),
    ):
        yield
