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


def test_worker_names_can_also_be_imported_from_the_top_package():
    """Public names of `alkstore_core.worker`, such as `App`, can also be imported from
    `alkstore_core`, and are the same objects there. Only a fixed list of lower-level names, such as
    `Worker` and `Consumer`, is not exported from `alkstore_core`.
    """
    assert set(worker.__all__) - set(alkstore_core.__all__) == FOR_QUEUES_AND_STREAMS
    for name in set(worker.__all__) - FOR_QUEUES_AND_STREAMS:
        assert getattr(alkstore_core, name) is getattr(worker, name)


def test_an_unknown_name_is_an_error():
    """Reading a misspelled name such as `alkstore_core.TaskReff` raises an `AttributeError` that
    names `alkstore_core` and the misspelling.
    """
    with pytest.raises(AttributeError, match="'alkstore_core' has no attribute 'TaskReff'"):
        alkstore_core.TaskReff  # noqa: B018 - the access raises.


@pytest.mark.slow
def test_listing_or_importing_public_names_loads_no_extra_modules():
    """`alkstore_core` imports some of its public names only on first use. `dir(alkstore_core)`
    lists them all without importing `alkstore_core._tasks`. In a program that has already imported
    `App`, `from alkstore_core import *` loads no further module.
    """
    code = """
import sys
import alkstore_core
print(set(alkstore_core.__all__) - set(dir(alkstore_core)), "alkstore_core._tasks" in sys.modules)
from alkstore_core import App
before = set(sys.modules)
from alkstore_core import *
print(set(sys.modules) - before, "alkstore_core._worker" in sys.modules)
"""
    printed = subprocess.check_output([sys.executable, "-c", code], text=True)
    assert printed.splitlines() == ["set() False", "set() False"]
