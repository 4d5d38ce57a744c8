"""The `alkstore` command with more than ten named queues, in a real process."""

import json
import subprocess
import sys

import pytest

from alkstore_core import App

pytestmark = [pytest.mark.slow, pytest.mark.preloaded]

QUEUES = [f"q{number}" for number in range(1, 13)]
MODULE = f"""
from alkstore_core import App

app = App(queues={QUEUES})


@app.task(name="show")
async def show(label: str) -> None:
    print(label)
"""


@pytest.fixture
def alkstore(tmp_path):
    """Enqueue a job in the task's own queue and two in each named queue. Return the command."""
    url = f"sqlite:///{tmp_path}/app.db"
    (tmp_path / "shop.py").write_text(MODULE)
    app = App(url, queues=QUEUES)
    show = app.task(lambda label: label, name="show")
    calls = [show.using(queue=queue).bind(queue) for queue in sorted(QUEUES) * 2]
    app.enqueue_many_sync([show.bind("own"), *calls])
    app.close_sync()

    def run(line):
        main = "from alkstore_core.cli import main; main()"
        command = [sys.executable, "-c", main, "--url", url, *line.split()]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout

    return run


@pytest.mark.parametrize(
    ("flags", "queues", "last"),
    [
        ("--exclude-queue q1 --exclude-queue q11", [*QUEUES[1:10], "q12"], ["own"]),
        ("--queue q2 --queue q10 --queue q1", ["q2", "q10", "q1"], []),
    ],
)
def test_worker_flags_select_and_order_queues(alkstore, flags, queues, last):
    """Jobs wait in several named queues. `alkstore worker --in-order` finishes the jobs of one
    queue before it starts on the next. With `--queue` flags, it serves the given queues in the
    given order. With `--exclude-queue` flags, it serves the remaining queues in the order in which
    the App declares them.
    """
    printed = alkstore(f"worker shop:app --burst --concurrency 1 --in-order {flags}")
    assert printed.split() == [queue for queue in queues for _ in range(2)] + last


def test_jobs_lists_a_tasks_jobs_from_every_named_queue(alkstore):
    """A task has jobs in several named queues. `alkstore jobs TASK` lists them together, oldest
    first.
    """
    jobs = json.loads(alkstore("jobs show --limit 14 --json"))["jobs"]
    assert [job["queue"] for job in jobs] == [
        "show",
        *(f"show@{q}" for q in sorted(QUEUES)),
        "show@q1",
    ]
