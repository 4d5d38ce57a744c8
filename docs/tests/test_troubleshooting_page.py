"""The troubleshooting page's commands answer its questions, on SQLite with a real worker."""

import re
import runpy
import shlex
import subprocess
import time

import pytest
from click.testing import CliRunner
from test_examples import fences
from walks import surroundings

from alkstore_core.cli._root import root
from wheelhouse import ROOT

PAGE = ROOT / "docs/operations/troubleshooting.md"
SHOP = """
import time
from pathlib import Path

from alkstore_core.worker import App, Fail, current_job

app = App(keep_finished=3600, grace=120)
ERRORS = {1: "503 Service Unavailable", 2: "503 Service Unavailable", 3: "404 Not Found"}

@app.task(name="shop.invoice")
def invoice(order: int) -> None:
    if order in ERRORS:
        raise Fail(ERRORS[order])

@app.workflow(name="shop.checkout")
async def checkout() -> None:
    await current_job().step("charge", lambda: "paid")
    await current_job().wait_for("approval", bool)

@app.task(name="shop.nightly", cron="0 3 29 2 *")
def nightly() -> None: ...

@app.task(name="shop.export")
def export() -> None:
    Path("started").touch()
    while not Path("finish").exists():
        time.sleep(0.01)

def fill():
    for order in (1, 2, 3, 4710, 4711, 4712):
        invoice.enqueue_sync(order)
    invoice.using(delay=86400).enqueue_sync(4713)
    checkout.enqueue_sync()
    app.close_sync()
"""


def run(line):
    """Run an `alkstore` command, confirm if it asks, and return its output."""
    result = CliRunner().invoke(root, shlex.split(line)[1:], input="y\n", catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result.output


def count(filters):
    """Count the jobs that match."""
    return int(run(f"alkstore search --count {filters}"))


def wait_until(condition):
    """Poll until the worker has made `condition` true."""
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.05)


@pytest.fixture
def worker(tmp_path, monkeypatch):
    """A worker process that has run the shop's jobs as far as they go."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("ALKSTORE_URL", f"sqlite:///{tmp_path}/shop.db")
    monkeypatch.delenv("ALKSTORE_APP", raising=False)
    monkeypatch.setenv("COLUMNS", "400")  # Narrow tables use several lines for a job.
    (tmp_path / "shop.py").write_text(SHOP)
    runpy.run_path("shop.py")["fill"]()
    command = ["alkstore", "worker", "shop:app"]
    with subprocess.Popen(command, env=surroundings(tmp_path)) as process:
        try:
            wait_until(lambda: count("--state succeeded --state dead") == 6)
            wait_until(lambda: "approval" in run("alkstore jobs checkout"))
            wait_until(lambda: "nightly" in run("alkstore schedules"))
            yield process
        finally:
            process.kill()


def test_the_troubleshooting_commands_work(worker, tmp_path):
    """The shell commands on the troubleshooting page are run while a real worker serves a sample
    application. Each has its documented effect, such as finding a job by its arguments or redriving
    dead jobs.
    """
    doctor, search, why, schedules, run_now, redrive, pause, resume, drain, workflow, signal = (
        body for _, _, body in fences(PAGE, "bash")
    )

    (match,) = [row for row in run(search).splitlines() if "order" in row]
    assert "4711" in match
    assert "succeeded" in match

    run(pause)
    assert "queue.paused" in run(doctor)
    for line in resume.splitlines():
        run(line)
    assert "queue.paused" not in run(doctor)

    assert re.search(r"waiting for +the end of its delay", run(why))

    steps = run(workflow)
    assert re.search(r"charge .*done", steps)
    assert re.search(r"signal .*approval", steps)
    run(signal)
    wait_until(lambda: count("--task shop.checkout --state succeeded") == 1)

    run(run_now)
    wait_until(lambda: count("--task shop.nightly --state succeeded") == 1)
    assert re.search(r"shop\.nightly .*\(extra\): succeeded", run(schedules))

    run("alkstore enqueue shop.export {}")
    wait_until((tmp_path / "started").exists)
    subprocess.run(["/bin/sh", "-c", drain], env={"PID": str(worker.pid)}, check=True)
    wait_until(lambda: "stopping" in run("alkstore workers"))

    # The draining worker must finish its job, and leave the redriven ones alone.
    assert "2 jobs redriven" in run(redrive)
    (tmp_path / "finish").touch()
    assert worker.wait(60) == 0
    assert count("--task shop.export --state succeeded") == 1
    assert count("--state pending") == 3
    assert count("--state dead") == count("--state dead --text 404") == 1
