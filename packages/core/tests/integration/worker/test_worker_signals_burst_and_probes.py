"""SIGHUP, `--burst` and the health probes of `alkstore worker`, in real processes."""

import asyncio
import contextlib
import os
import re
import signal
import subprocess
import sys
import time

import httpx
import pytest
from waiting import until

from alkstore_core import ManualClock, open_store
from alkstore_core.worker import App
from alkstore_mem.testing import drain

pytestmark = pytest.mark.slow

SOURCE = """
import logging, os, signal
from alkstore_core.worker import App

app = App()
events = logging.FileHandler("events")
events.setFormatter(logging.Formatter("%(event_name)s"))
logging.getLogger("alkstore_core.worker.supervisor").addHandler(events)

@app.task(name="pid", keep_result=600)
def pid() -> int:
    return os.getpid()

@app.task(name="crash", max_attempts=1)
def crash() -> None:
    os.kill(os.getpid(), signal.SIGKILL)

@app.task(name="tick", every=60)
def tick() -> None:
    open("ticked", "w").close()
"""


@pytest.fixture
def log(tmp_path):
    """The file that receives the command's log."""
    return tmp_path / "log"


@pytest.fixture
def start(tmp_path, log):
    """Start `alkstore worker` on a URL, and kill it after the test."""
    (tmp_path / "jobs.py").write_text(SOURCE)
    with contextlib.ExitStack() as stack:

        def start(url, *flags, hangup="SIG_DFL"):
            main = (
                f"import signal; signal.signal(signal.SIGHUP, signal.{hangup}); "
                "from alkstore_core.cli._entry import main; main()"
            )
            process = subprocess.Popen(
                [sys.executable, "-c", main, "worker", "jobs:app", *flags],
                cwd=tmp_path,
                env={**os.environ, "ALKSTORE_URL": url},
                stderr=stack.enter_context(log.open("w")),
            )
            stack.enter_context(process)
            stack.callback(process.kill)
            return process

        yield start


def _pid() -> int:
    raise AssertionError("only the worker's own function runs")


@pytest.mark.parametrize("hangup", ["SIG_DFL", "SIG_IGN"], ids=["terminal", "nohup"])
async def test_sighup_stops_the_worker_and_sigusr2_does_not(start, tmp_path, log, hangup):
    """`alkstore worker` is sent SIGUSR2, and keeps running jobs in the same process. It is then
    sent SIGHUP, and shuts down with exit status 0. In a second case, it is started as under
    `nohup`, and ignores SIGHUP too.
    """
    url = f"sqlite:///{tmp_path}/app.db"
    async with open_store(url) as store:
        pid = App(store).task(_pid, name="pid", keep_result=600)
        process = start(url, "--processes=1", hangup=hangup)
        child = await (await pid.enqueue()).result(60)
        process.send_signal(signal.SIGUSR2)
        if hangup == "SIG_IGN":
            process.send_signal(signal.SIGHUP)
        assert await (await pid.using(delay=1).enqueue()).result(60) == child
    ending = signal.SIGHUP if hangup == "SIG_DFL" else signal.SIGTERM
    process.send_signal(ending)
    assert await asyncio.to_thread(process.wait, 60) == 0
    assert re.findall(r"(SIG\w+): shutting down", log.read_text())[0] == ending.name


async def test_burst_fires_no_schedule_and_logs_a_crash(start, tmp_path):
    """`alkstore worker --burst` starts while two schedules are overdue, and enqueues no job for
    them. It runs one job that was already pending, which crashes the worker process. The crash is
    logged with the events `process.failed` and `job.recovered`.
    """
    url = f"sqlite:///{tmp_path}/app.db"
    async with open_store(url, clock=ManualClock(int(time.time()) - 600)) as store:
        app = App(store)
        app.task(_pid, name="tick", every=60)
        await drain(app)
        await store.schedule("overdue", "@every 1m", "fired", None)
        await app.task(_pid, name="crash", max_attempts=1).enqueue()
        process = start(url, "--burst", "--processes=1")
        assert await asyncio.to_thread(process.wait, 90) == 0
        assert (await store.queues(), (tmp_path / "ticked").exists()) == (["crash"], False)
    events = set((tmp_path / "events").read_text().split())
    assert {"alkstore.process.failed", "alkstore.job.recovered"} <= events


async def test_not_ready_without_the_database(start, own_server, log):
    """A worker serves health checks over HTTP, and its database server is stopped. `/ready` then
    returns 503 with "the database is unreachable", while `/live` still returns 200. Once the
    database is back, `/ready` returns 200 again.
    """
    start(own_server.url, "--health-port=0")
    port = (await until(lambda: re.search(r"checks on 127.0.0.1:(\d+)\n", log.read_text())))[1]
    async with httpx.AsyncClient(base_url=f"http://127.0.0.1:{port}", trust_env=False) as client:

        async def answers(path, status, text):
            response = await client.get(path)
            return (response.status_code, response.text.strip()) == (status, text)

        await until(lambda: answers("/ready", 200, "ok"))
        await asyncio.to_thread(own_server.stop)
        await until(lambda: answers("/ready", 503, "the database is unreachable"))
        assert await answers("/live", 200, "ok")
        await asyncio.to_thread(own_server.start)
        await until(lambda: answers("/ready", 200, "ok"))
