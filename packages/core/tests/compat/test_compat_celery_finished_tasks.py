"""The Celery tasks that a killed worker of an earlier release kept are read and run again."""

import asyncio
import json
import subprocess
import sys
from pathlib import Path

import pytest
from celery_kept_project import SUCCEEDED, read, tasks
from releases import each_recording, newest
from sample_data import DECADES, START, known_fields
from sample_flows import eventually

from alkstore_celery._attempts import describe
from alkstore_core import ManualClock, open_store
from alkstore_core.fleet import Fleet
from alkstore_core.worker import ExternalWorker

pytestmark = each_recording("kept")

RESULTS = {
    "failed": ["failed:new", "naïve ☃"],
    "after failed": ["after failed:new", ["failed:new", "naïve ☃"]],
    "lost": ["lost:new", 4712, ""],
    "redriven": "redriven:new",
    "running": "running:new",
    "hurried": "hurried:new",
}


async def keep_the_lost_task(url):
    """Report as a worker does until it finds the lost task, which takes 40 s on a real clock."""
    clock = ManualClock(START)
    async with open_store(url, clock=clock) as store, asyncio.TaskGroup() as group:

        async def dead():
            return sorted(await tasks(Fleet(store), state="failed"))

        worker = ExternalWorker(
            store, "new", status=lambda: ([], 1, False), describe=describe, keep_finished=DECADES
        )
        reporting = group.create_task(worker.run())
        await eventually(clock, dead, ["failed", "lost"])
        reporting.cancel()


async def test_old_celery_history_reads_the_same(release, engine, restored):
    """An earlier release stored the history of its Celery tasks. The current code reads the same
    states, arguments, errors, timelines and counts from it as that release did.
    """
    expected = release.recorded(f"{engine}_kept")
    async with open_store(restored("kept"), clock=ManualClock(START)) as store:
        assert expected == known_fields(await read(store), expected)


@pytest.mark.slow
@pytest.mark.repeat_on(f"postgres-{newest('kept')}")
async def test_old_celery_tasks_can_be_redriven_and_rerun(restored):
    """An earlier release stored Celery tasks that had failed, succeeded or been cancelled. The
    current code redrives the failed tasks and reruns a successful one. A current worker runs them
    with their original arguments, and does not run the cancelled tasks.
    """
    await keep_the_lost_task(url := restored("kept"))
    async with open_store(url) as store:
        before = await tasks(fleet := Fleet(store))
        assert 2 == (await fleet.redrive_matching(queue="celery")).done
        assert await fleet.rerun(before[SUCCEEDED].ref)
        (copy,) = (await tasks(fleet)).keys() - before.keys()
        results = RESULTS | {copy: [f"{copy}:new", 4711, "4242 4242"]}
        states = dict.fromkeys([SUCCEEDED, *results], "succeeded")
        states |= dict.fromkeys(["cancelled", "expired"], "cancelled")

        project = Path(__file__).with_name("celery_kept_project.py")
        command = [sys.executable, project, url, str(len(states))]
        calls = json.loads(await asyncio.to_thread(subprocess.check_output, command, timeout=110))
        assert sorted(results.items()) == sorted(map(tuple, calls))
        after = await tasks(fleet)
    assert states == {task_id: job.state for task_id, job in after.items()}
    # A task that is kept again must replace its earlier entry.
    assert before["failed"].ref == after["failed"].ref
