"""An application imports everything for tasks from `alkstore_core`."""

import subprocess
import sys

import pytest

import alkstore_core
from alkstore_core import worker

FOR_QUEUES_AND_STREAMS = {
    "Consumer",
    "ExternalWorker",
    "Handler",
    "OutboxWorker",
    "PoisonedEvent",
    "Runner",
    "Worker",
    "run",
}


def test_task_names_are_the_same_under_both_paths():
    """Each name of `alkstore_core.worker` that tasks use is also a name of `alkstore_core`."""
    assert set(worker.__all__) - set(alkstore_core.__all__) == FOR_QUEUES_AND_STREAMS
    for name in set(worker.__all__) - FOR_QUEUES_AND_STREAMS:
        assert getattr(alkstore_core, name) is getattr(worker, name)


def test_an_unknown_name_is_an_error():
    """A misspelled name raises `AttributeError`, which names the module that was asked."""
    with pytest.raises(AttributeError, match="'alkstore_core' has no attribute 'TaskReff'"):
        alkstore_core.TaskReff  # noqa: B018 - the access raises.


def test_task_names_load_only_what_the_app_loads():
    """`dir` lists the names without importing them, and after `App` they import nothing more."""
    code = """
import sys
import alkstore_core
print(set(alkstore_core.__all__) - set(dir(alkstore_core)), "alkstore_core.tasks" in sys.modules)
from alkstore_core import App
before = set(sys.modules)
from alkstore_core import *
print(set(sys.modules) - before, "alkstore_core.worker._loop" in sys.modules)
"""
    printed = subprocess.check_output([sys.executable, "-c", code], text=True)
    assert printed.splitlines() == ["set() False", "set() False"]
