"""Let jobs of every kind log and hang in a real worker, and check their logs and stacks.

The argument says whether `KEEP_LOGS` is on. A second backend has the opposite option.
"""

import asyncio
import linecache
import logging
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module
from logging.handlers import BufferingHandler

import django
from django.conf import settings
from django.core.management import call_command

from alkstore_core import JobLogFilter, open_store
from alkstore_core.sync import SyncFleet, SyncStore

KEEPS = sys.argv[1] == "on"
settings.ALKSTORE = {"KEEP_LOGS": KEEPS}
settings.TASKS["retrying"]["OPTIONS"]["keep_logs"] = not KEEPS
django.setup()

from alkstore_core.django import app  # noqa: E402
from shop.api import tasks  # noqa: E402

log, heard, released = logging.getLogger("shop"), BufferingHandler(100), threading.Event()
heard.addFilter(JobLogFilter())
log.addHandler(heard)


@app.task(name="__main__.own", keep_result=60)
def own() -> None:
    """Hang in a task of the App."""
    log.info("own")
    released.wait()


@tasks.task
def plain():
    """Hang in a thread."""
    log.info("plain")
    released.wait()


@tasks.task
async def awaiting():
    """Hang in a coroutine."""
    log.info("awaiting")
    await asyncio.to_thread(released.wait)


@tasks.task(backend="retrying")
def opposite():
    """Hang in a task of the other backend."""
    log.info("opposite")
    released.wait()


def hanging_frames():
    """Wait until the worker reports every job's stack, and return the frames in this file."""
    deadline, jobs = time.monotonic() + 30, []
    try:
        while len(jobs) < len(refs) and time.monotonic() < deadline:
            time.sleep(0.05)
            jobs = [job for worker in fleet.workers() for job in worker.jobs if job.stacks]
        return [f for job in jobs for stack in job.stacks for f in stack if f.file == __file__]
    finally:
        released.set()


call_command("migrate", run_syncdb=True, verbosity=0)
refs = {each.name: each.enqueue().id for each in (plain, awaiting, opposite)}
refs["own"] = own.enqueue_sync().id
with SyncStore(open_store("sqlite:///a shop.db")) as store, ThreadPoolExecutor() as pool:
    fleet = SyncFleet(store)
    watching = pool.submit(hanging_frames)
    call_command("alkstore", "worker", "--burst")
    for name, ref in refs.items():
        lines = [
            each.message for run in fleet.logs(ref) for each in run.lines if each.logger == "shop"
        ]
        assert lines == [name] * (KEEPS != (name == "opposite")), (name, lines)

# If the sampled copy were declared, each run would wrap the function once more.
declared = import_module("alkstore_core.django._results").find_task("__main__.awaiting")
assert declared.func is awaiting.func

frames = watching.result()
assert sorted(frame.function for frame in frames) == sorted(refs), frames
assert all("released.wait" in linecache.getline(each.file, each.line) for each in frames), frames
fields = {record.msg: (record.task, record.task_id) for record in heard.buffer}
assert fields == {name: (f"__main__.{name}", ref) for name, ref in refs.items()}, fields
