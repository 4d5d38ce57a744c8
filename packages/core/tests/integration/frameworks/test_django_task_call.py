"""The `django.tasks` backend runs every task through `Task.call`."""

import subprocess
import sys

import pytest
from test_django import environment_for

PROGRAM = """
from unittest import mock
import django
from django.conf import settings
from django.core.management import call_command

settings.ALKSTORE = {"EAGER": True}
django.setup()
call_command("migrate", verbosity=0)
from shop.api import tasks

@tasks.task
async def work():
    return "real"

with mock.patch.object(type(work), "call", autospec=True, return_value="patched") as call:
    result = work.enqueue()
result.refresh()
assert result.return_value == "patched", result.return_value
call.assert_called_once_with(work)
"""


@pytest.mark.slow
def test_a_patched_call_runs_for_an_async_task(tmp_path):
    """A test or a tracer replaces the method. It gets the task itself, and decides the result."""
    env = environment_for({"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"})
    subprocess.run([sys.executable, "-c", PROGRAM], cwd=tmp_path, env=env, check=True)


IN_WORKER = """
import asyncio, threading
from concurrent.futures import ThreadPoolExecutor
import django
from django.core.management import call_command

django.setup()
call_command("migrate", verbosity=0)
from alkstore_core import Retry
from shop.api import tasks

events, retried = [], threading.Event()

def slow():
    retried.wait(2)
    events.append("returned")

@tasks.task
async def work():
    events.append("started")
    if len(events) == 1:
        call = asyncio.get_running_loop().run_in_executor(ThreadPoolExecutor(), slow)
        await asyncio.wait([call], timeout=0.05)
        raise Retry(delay=0)
    retried.set()

work.enqueue()
call_command("alkstore", "worker", "--burst")
assert events == ["started", "returned", "started"], events
"""


@pytest.mark.slow
def test_the_retry_of_an_async_task_waits_for_its_executor_call(tmp_path):
    """`Task.call` runs the function on another event loop than the worker's."""
    env = environment_for({"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"})
    subprocess.run([sys.executable, "-c", IN_WORKER], cwd=tmp_path, env=env, check=True)


WAITING = """
import asyncio
import django
from django.core.management import call_command

django.setup()
call_command("migrate", verbosity=0)
from alkstore_core import Snooze, current_job
from shop.api import tasks

done, names = [], ["ada"]

@tasks.task
async def healthy():
    await current_job().step("first", int)
    await current_job().wait_for("go")
    done.append("healthy")

@tasks.task
async def awaiting():
    await asyncio.sleep(0.01)
    await current_job().wait_for("go")
    done.append("awaiting")

@tasks.task
def capturing():
    name = names[-1]

    def mail():
        return name

    current_job().step_sync("mail", mail)
    current_job().wait_for_sync("go")
    done.append("capturing")

@tasks.task
def changing(order):
    current_job().step_sync("cut", order.update, {"total": 80})
    current_job().wait_for_sync("go")
    done.append("changing")

@tasks.task
def returning():
    if len(names) == 1:
        current_job().step_sync("pay", int)
        current_job().wait_for_sync("go")

results = [each.enqueue() for each in (healthy, awaiting, capturing, returning)]
results.append(changing.enqueue({"total": 100}))
call_command("alkstore", "worker", "--burst")
results[0].refresh()
assert (results[0].status, results[0].errors) == ("READY", []), results[0]
names.append("bob")
for each in results:
    assert healthy.get_backend().app.ref(each.id).signal_sync("go")
call_command("alkstore", "worker", "--burst")
assert done == ["healthy"], done
results[3].refresh()
assert results[3].status == "READY", results[3]

# The result is saved, and the job runs again, as after a crash before its acknowledgement.
@tasks.task
def stepping():
    current_job().step_sync("pay", done.append, "paid")

def snooze(**_):
    if "snoozed" not in done:
        done.append("snoozed")
        current_job()._stored().workflow.end(Snooze(0))

tasks.signals.task_finished.connect(snooze)
result = stepping.enqueue()
call_command("alkstore", "worker", "--burst")
assert done[1:] == ["paid", "snoozed"], done
assert healthy.get_backend().app.ref(result.id).status_sync().state != "pending"
"""


@pytest.mark.slow
def test_checkpoints_follow_the_applications_function(tmp_path):
    """An async task may wait. It is held for another `await`, as a task is for other data."""
    env = environment_for({"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"})
    subprocess.run([sys.executable, "-c", WAITING], cwd=tmp_path, env=env, check=True)


STOPPING = """
import time

import django
from django.conf import settings
from django.core.management import call_command

settings.TASKS["default"]["OPTIONS"] = {"max_attempts": 2, "timeout": 2, "backoff": 0}
django.setup()
call_command("migrate", verbosity=0)
from alkstore_core import current_job
from shop.api import tasks

@tasks.task
def work(cancels):
    job = current_job()
    if cancels:
        work.get_backend().app.ref(job.id).cancel_sync()
    while job.job.attempts == 1:
        if job.cancelled:
            return "half"
        time.sleep(0.01)
    return "whole"

timed_out, cancelled = work.enqueue(False), work.enqueue(True)
call_command("alkstore", "worker", "--burst")
timed_out.refresh()
assert (timed_out.status, timed_out.return_value) == ("SUCCESSFUL", "whole"), timed_out
cancelled.refresh()
assert cancelled.status == "FAILED", cancelled
"""


@pytest.mark.slow
def test_a_task_that_was_told_to_stop_has_not_succeeded(tmp_path):
    """Its early return is not its result, and does not take the place of its retry."""
    env = environment_for({"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"})
    subprocess.run([sys.executable, "-c", STOPPING], cwd=tmp_path, env=env, check=True)
