"""Modules whose import is postponed until their first use."""

import os
import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

FILES = {
    "__init__.py": """
import threading
from alkstore_core.support.lazy import lazy_modules
begun, go_on = threading.Event(), threading.Event()
__getattr__ = lazy_modules(__name__)
""",
    "first.py": "from ops import second\nVALUE = 1\ndef read(): return VALUE",
    "second.py": "",
    "third.py": "",
    "slow.py": "import ops\nops.begun.set()\nops.go_on.wait()\nVALUE = sum(range(2_000_000)) > 0",
}
START = """
import os, sys, threading, ops
from alkstore_core.support.lazy import import_postponed
def show(): print(*sorted(name[4:] for name in sys.modules if name.startswith("ops.")), flush=True)
"""


@pytest.fixture
def run(tmp_path):
    """Run a program beside the lazy package `ops`, and return the lines that it prints."""
    (tmp_path / "ops").mkdir()
    for name, text in FILES.items():
        (tmp_path / "ops" / name).write_text(text)

    def run(program):
        command = [sys.executable, "-c", START + program]
        return subprocess.check_output(command, cwd=tmp_path, text=True, timeout=60).splitlines()

    return run


def test_a_module_is_imported_on_first_use(run):
    """Reading an attribute imports only that module, and its functions see a later assignment."""
    program = """
from ops import first
show()
print("VALUE" in vars(first), hasattr(ops, "missing"), hasattr(ops, "first.read"))
show()
first.VALUE = 2
print(first.read())
"""
    assert run(program) == ["", "True False False", "first", "2"]


def test_nothing_is_postponed_after_import_postponed(run):
    """It imports the postponed modules and those that they name, and later ones load at once."""
    program = """
from ops import first
import_postponed()
show()
from ops import third
show()
"""
    assert run(program) == ["first second", "first second third"]


@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
def test_a_fork_waits_for_another_threads_import(run):
    """A child gets the whole of a module that another thread was importing, and all others too."""
    program = """
from ops import slow, third
threading.Thread(target=lambda: slow.VALUE).start()
ops.begun.wait()
os.register_at_fork(before=ops.go_on.set)
if os.fork() == 0:
    show()
    print(sys.modules["ops.slow"].VALUE, flush=True)
    os._exit(0)
os.wait()
"""
    assert run(program) == ["slow third", "True"]


def test_another_frameworks_worker_imports_everything(run):
    """Celery's worker imports `ExternalWorker` as it starts, which ends the postponement."""
    program = "from ops import third\nfrom alkstore_core.worker import ExternalWorker\nshow()"
    assert run(program) == ["third"]
