"""Handlers that kill or fork their process, on Postgres and SQLite."""

import signal
import subprocess
import sys

import pytest

from alkstore_core import open_store
from alkstore_core.sync import SyncStore

pytestmark = pytest.mark.slow

# Forks a worker process after each crash, with the clock past the previous one's claims.
SUPERVISOR = """
import asyncio, os, signal, sys
from alkstore_core import Job, ManualClock, StopToken, open_store
from alkstore_core.worker import Worker, run

async def serve(store, first):
    started, stop = [], StopToken()
    async def handle(kind: str, job: Job):
        started.append(kind)
        if job.attempts < 3:
            if len(started) == 8:
                os.kill(os.getpid(), signal.SIGKILL)
            await asyncio.sleep(60)
        if kind == "poison":
            os.kill(os.getpid(), signal.SIGKILL)
        await asyncio.sleep(0.01)

    async with store:
        if first:
            await store.queue("a").enqueue_many(["ok", "ok", "poison", "ok"])
            await store.queue("b").enqueue_many(["ok"] * 4)
        task = asyncio.create_task(run(*(Worker(store, q, handle) for q in "ab"), stop=stop))
        while await store.queue("a").jobs() or await store.queue("b").jobs():
            await asyncio.sleep(0.02)
        stop.stop()
        await task

for start in range(4):
    store = open_store(sys.argv[1], clock=ManualClock(start=1000 * (start + 1)))
    if not os.fork():
        signal.alarm(30)
        asyncio.run(serve(store, start == 0))
        os._exit(0)
    print(os.waitstatus_to_exitcode(os.wait()[1]), flush=True)
"""

FORKING = """
import asyncio, multiprocessing, os, signal, sys, time
from alkstore_core import open_store
from alkstore_core.worker import Worker, run

def handle(_):
    context = multiprocessing.get_context("fork")
    for _ in range(5):
        child = context.Process(target=time.sleep, args=[3])
        child.start()
        child.terminate()
        child.join()
        print(child.exitcode, flush=True)
    with context.Pool(1) as pool:
        print(pool.apply(signal.getsignal, [signal.SIGINT]) is signal.default_int_handler)
    os.kill(os.getpid(), signal.SIGTERM)

async def serve():
    async with open_store(sys.argv[1]) as store:
        await store.queue("q").enqueue(1)
        await run(Worker(store, "q", handle))
        print(await store.queue("q").jobs())

signal.signal(signal.SIGINT, signal.default_int_handler)
asyncio.run(serve())
"""


def execute(program, url):
    """Run a program to its end."""
    command = [sys.executable, "-c", program, url]
    return subprocess.run(command, capture_output=True, text=True, timeout=55, check=True)


@pytest.mark.parametrize("engine", ["sqlite", "postgres"])
def test_only_the_crashing_job_is_dead_lettered(engine, tmp_path, postgres_url):
    """Jobs of two queues share two crashes with it and survive the third."""
    url = f"sqlite:///{tmp_path}/app.db" if engine == "sqlite" else postgres_url
    done = execute(SUPERVISOR, url)
    assert done.stdout.split() == [*[str(-signal.SIGKILL)] * 3, "0"], done.stderr
    with SyncStore(open_store(url)) as store:
        (dead,) = store.queue("a").dead_jobs() + store.queue("b").dead_jobs()
    assert (dead.payload_as(str), dead.attempts) == ("poison", 3)
    assert f"job {dead.id} runs in isolation" in done.stderr


def test_forked_children_can_be_terminated(tmp_path):
    """Even right after the fork. The worker itself still shuts down gracefully."""
    done = execute(FORKING, f"sqlite:///{tmp_path}/app.db")
    assert done.stdout.split() == [*[str(-signal.SIGTERM)] * 5, "True", "[]"], done.stderr
