"""Jobs that kill or fork their process, and the isolation of jobs after a crash."""

import asyncio
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from task_rig import OnEveryEngine, counts, running
from waiting import until

from alkstore_core import App, Snooze, current_job, open_store
from alkstore_core.fleet import Fleet
from alkstore_core.sync import SyncStore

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


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["sqlite", "postgres"])
@pytest.mark.repeat_on("postgres")
def test_only_the_crashing_job_is_dead_lettered(engine, tmp_path, postgres_url):
    """A worker process crashes twice while it runs the same eight jobs, so the next worker runs
    those jobs one at a time. One of the eight kills the process again. Only that job becomes dead,
    and the other seven succeed.
    """
    url = f"sqlite:///{tmp_path}/app.db" if engine == "sqlite" else postgres_url
    done = execute(SUPERVISOR, url)
    assert done.stdout.split() == [*[str(-signal.SIGKILL)] * 3, "0"], done.stderr
    with SyncStore(open_store(url)) as store:
        (dead,) = store.queue("a").dead_jobs() + store.queue("b").dead_jobs()
    assert (dead.payload_as(str), dead.attempts) == ("poison", 3)
    assert f"job {dead.id} runs in isolation" in done.stderr


@pytest.mark.slow
def test_forked_children_can_be_terminated(tmp_path):
    """A handler forks child processes and sends each of them SIGTERM at once. The children die of
    that signal, instead of inheriting the worker's way of handling it. The worker itself still
    shuts down gracefully on SIGTERM.
    """
    done = execute(FORKING, f"sqlite:///{tmp_path}/app.db")
    assert done.stdout.split() == [*[str(-signal.SIGTERM)] * 5, "True", "[]"], done.stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    ("url", "name", "timeout", "error"),
    [
        ("postgres", "crash", None, "worker process died: killed by SIGKILL"),
        ("sqlite", "hang", 0.2, "timed out after 0.2 s"),
    ],
    indirect=["url"],
)
async def test_job_that_dies_with_its_process_is_reported_once(url, name, timeout, error):  # noqa: ASYNC109
    """A job with `max_attempts=1` ends its worker process, either by killing it or by hanging past
    its timeout so that the process must be replaced. The job's death is logged exactly once, and
    the App's `on_dead` task runs exactly once.
    """
    async with open_store(url) as store:
        task = App(store).task(lambda: None, name=name, max_attempts=1)
        ref = await task.using(timeout=timeout).enqueue()
    main = "from alkstore_core.cli._entry import main; main()"
    worker = await asyncio.create_subprocess_exec(
        *(sys.executable, "-c", main, "worker", "dying_app:app", "--processes", "1", "--burst"),
        cwd=Path(__file__).parents[1] / "procs",
        env={**os.environ, "ALKSTORE_URL": url},
        stdout=asyncio.subprocess.PIPE,
    )
    try:
        output, _ = await asyncio.wait_for(worker.communicate(), 120)
    finally:
        if worker.returncode is None:
            worker.kill()
            await worker.wait()
    assert sorted(output.decode().splitlines()) == [f"alert {name}: {error}", f"error {name}"]
    async with open_store(url) as store:
        (attempt,) = await Fleet(store).timeline(ref.id)
    assert (attempt.state, attempt.error) == ("failed" if timeout else "crashed", error)
    assert attempt.worker
    assert attempt.started_at <= attempt.finished_at


class TestIsolation(OnEveryEngine):
    """Jobs that were running when their process died."""

    async def test_snooze_ends_the_isolation_after_a_crash(self, app, store, clock, caplog):
        """A job's worker process has crashed, so the job's next run is isolated: no other job runs
        beside it. In that run, the job raises `Snooze`. Its later runs are no longer isolated.
        """
        polls = []

        @app.task(name="poll", max_attempts=2)
        async def poll():
            polls.append(current_job().attempt)
            raise Snooze(5)

        await poll.enqueue()
        await (await store.queue("poll").claim_one("dead")).retry("worker process died: SIGKILL", 0)
        async with running(app):
            for count in range(1, 4):
                await until(lambda count=count: len(polls) == count)
                await counts(store.queue("poll"), delayed=1)
                await clock.advance(5 * (count < 3))
        assert (polls, caplog.text.count("runs in isolation")) == ([2, 2, 2], 1)

    async def test_jobs_of_a_crashed_process_run_one_at_a_time(self, app, store):
        """Six jobs of two tasks are requeued because their worker process died. Any of them may
        have caused the crash, so the next worker runs them one at a time.
        """
        inside, together = [], []

        async def suspect():
            inside.append(1)
            await asyncio.sleep(0.01)
            together.append(len(inside))
            inside.pop()

        for name in "ab":
            task = app.task(suspect, name=name, queue="q", max_attempts=2)
            await asyncio.gather(task.enqueue(), task.enqueue(), task.enqueue())
            for handle in await store.queue(f"{name}@q").claim_batch("dead", 3):
                await handle.retry("worker process died: SIGKILL", 0)
        async with running(app):
            await until(lambda: len(together) == 6)
        assert together == [1] * 6
