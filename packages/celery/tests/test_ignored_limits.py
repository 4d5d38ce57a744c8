"""A worker on SQLite warns of the limits that its pool ignores."""

import re
import time

import pytest
from celery_rig import PATIENCE, start, until

pytestmark = [pytest.mark.slow, pytest.mark.preloaded("celery")]


def ignored(rig):
    """Return the limits that each warning in the worker's log names."""
    return re.findall(r"pool ignores (.*), and the prefork", (rig.home / "worker.log").read_text())


@pytest.mark.parametrize("pool", ["threads", "solo", "gevent"])
@pytest.mark.repeat_on("solo")
def test_a_worker_names_the_settings_that_its_pool_ignores(rigs, tmp_path, pool):
    """A worker has limits from its settings and its command line. A task outlives its time limits,
    and one warning names them all, except for the hard limit that gevent enforces.
    """
    rig = rigs(f"sqlite:///{tmp_path}/app.db", settings={"task_soft_time_limit": 0.1})
    hard = 60 if pool == "gevent" else 0.2
    start(rig, pool, f"--time-limit={hard}", "--max-tasks-per-child=1", "--max-memory-per-child=1")
    result = rig.send("hold", "slow")
    until(lambda: rig.runs("slow") and time.time() > rig.runs("slow")[0] + 0.5)
    rig.let_finish("slow")
    assert result.get(PATIENCE) == "slow"
    names = "worker_max_memory_per_child, worker_max_tasks_per_child, task_soft_time_limit"
    assert ignored(rig) == [names if pool == "gevent" else f"{names}, task_time_limit"]


def test_a_worker_warns_once_for_each_task_with_a_limit(rigs, tmp_path):
    """One task declares a limit, one is sent with a limit, and one has none. Each runs twice, and
    the first two get one warning each.
    """
    settings = {"task_annotations": {"add": {"soft_time_limit": 5}}}
    rig = rigs(f"sqlite:///{tmp_path}/app.db", settings=settings)
    start(rig, "threads")
    for _ in range(2):
        rig.app.send_task("add", (1, 2)).get(PATIENCE)
        rig.send("echo", 1, time_limit=5).get(PATIENCE)
        rig.send("note", "plain").get(PATIENCE)
    assert ignored(rig) == ["the soft_time_limit of task 'add'", "the time_limit of task 'echo'"]
