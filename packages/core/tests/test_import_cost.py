"""What importing the package loads."""

import pickle
import subprocess
import sys

import pytest

from alkstore_core import ChildCounts, TaskStatus


def test_the_store_alone_does_not_load_the_worker():
    """`import alkstore_core` does not import `alkstore_core.worker`, so a program that uses only a
    store does not spend time loading it.
    """
    code = "import alkstore_core, sys; print('alkstore_core.worker' in sys.modules)"
    assert subprocess.check_output([sys.executable, "-c", code], text=True) == "False\n"


@pytest.mark.slow
def test_names_that_load_on_use_are_listed():
    """`alkstore_core.worker` imports some of its public names only on first use. `dir` still lists
    all of them, and `import *` still provides them.
    """
    code = (
        "import alkstore_core.worker as w; missing = set(w.__all__) - set(dir(w)); "
        "from alkstore_core.worker import *; print(missing, Worker.__name__, hasattr(w, 'Wroker'))"
    )
    assert (
        subprocess.check_output([sys.executable, "-c", code], text=True) == "set() Worker False\n"
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    [
        "alkstore_core.worker._exceptions.Retry",
        "alkstore_core.worker._tasks.refs.TaskFailed",
        "alkstore_core.worker._tasks.signature.InvalidCall",
        "alkstore_core.worker._flows.workflow.Suspended",
        "alkstore_core.worker._tasks.status.TaskStatus",
        "alkstore_core.worker._tasks.status.AttemptError",
        "alkstore_core.worker._tasks.hooks.DeadJob",
        "alkstore_core.worker._tasks.schedules.TaskSchedule",
        "alkstore_core.worker._outcomes.Outcome",
        "alkstore_core.worker._outcomes.Ending",
    ],
)
def test_stored_class_names_can_be_imported(name):
    """Stored results and pickles refer to alkstore's classes, such as `Retry`, by module path and
    name. A new process can load each class from that stored path, and the class still reports the
    same path.
    """
    module, _, short = name.rpartition(".")
    code = (
        f"import pickle; kind = pickle.loads(b'c{module}\\n{short}\\n.'); "
        "assert pickle.loads(pickle.dumps(kind)) is kind; "
        "print(f'{kind.__module__}.{kind.__qualname__}')"
    )
    assert subprocess.check_output([sys.executable, "-c", code], text=True) == f"{name}\n"


def test_a_cached_status_gets_the_defaults_of_newer_fields():
    """A `TaskStatus` that release 1.0 has pickled is complete, and so is a current one."""
    cached = (
        b"ccopy_reg\n_reconstructor\n(calkstore_core.worker._tasks.status\nTaskStatus\n"
        b"c__builtin__\nobject\nNtR(lVrunning\naI2\naF0.5\naNa(taNab."
    )
    assert pickle.loads(cached) == TaskStatus(state="running", attempts=2, progress=0.5)
    current = TaskStatus(state="pending", children=ChildCounts(total=1, pending=1))
    assert pickle.loads(pickle.dumps(current)) == current
