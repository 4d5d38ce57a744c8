"""Workers, servers and frameworks run and stop on Windows."""

import os
import re
import signal
import sys
import time
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

import pytest
from consoles import ALKSTORE, TIMEOUT

from alkstore_core import App
from alkstore_core._store.process.os_signals import DUPLICATE_S

WORKER = (*ALKSTORE, "worker", "shop:app")


@pytest.fixture
def send(url):
    """Provide a function that enqueues a task of the sample project."""
    app, tasks = App(url), {}

    def send(name, **arguments):
        if name not in tasks:
            tasks[name] = app.task(name=name)((lambda text: text) if arguments else lambda: None)
        tasks[name].enqueue_sync(**arguments)

    yield send
    app.close_sync()


def get(port, path):
    """Return the text of a local page."""
    with closing(HTTPConnection("127.0.0.1", int(port), timeout=TIMEOUT)) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        assert response.status == 200
        return response.read().decode()


@pytest.mark.parametrize("url", ["postgres"], indirect=True)
def test_ctrl_c_lets_a_job_finish(start, send):
    """On Windows, a worker on Postgres gets Ctrl+C while a job is still running. The worker lets
    that job finish, and then exits with status 0.
    """
    for name in ("use_psycopg", "program_in_thread", "hold"):
        send(name)
    worker = start(*WORKER)
    for text in ("said psycopg", r"ran\b", "holding"):
        worker.expect(text)
    worker.ctrl_c()
    worker.expect("SIGINT: shutting down")
    Path("release").touch()
    assert worker.finish() == 0
    assert "released" in worker.output


def test_ctrl_c_after_ctrl_break_cancels_the_running_job(start, send):
    """On Windows, Ctrl+Break starts a worker's graceful shutdown. A following Ctrl+C cancels the
    job that is still running, and the worker exits with 0.
    """
    main = f"import sys; sys.modules['psycopg'] = None; {WORKER[1]}"
    worker = start("-c", main, *WORKER[2:], "--processes=0")
    for name, text in [("program", r"ran\b"), ("hold", "holding"), ("ctrl_break", "SIGBREAK: sh")]:
        send(name)
        worker.expect(text)
    time.sleep(DUPLICATE_S)
    worker.ctrl_c()
    assert worker.finish() == 0
    assert "cancelling and releasing" in worker.output


def test_reload_lets_the_running_job_finish(start, send):
    """On Windows, a source file is edited while `alkstore worker --reload` runs a job. The worker
    process finishes that job, and is then replaced by a new process that runs the edited code.
    """
    send("hold")
    worker = start(*WORKER, "--reload")
    worker.expect("holding")
    Path("edited").write_bytes(Path("shop.py").read_bytes().replace(b"said", b"sang"))
    Path("edited").replace("shop.py")
    worker.expect("changed; reloading")
    Path("release").touch()
    worker.expect("(?s)released.*started worker process")
    send("say", text="茶")
    worker.expect(r"sang \\u8336")
    worker.ctrl_c()
    assert worker.finish() == 0
    assert "ERROR" not in worker.output


def test_a_crashed_worker_is_replaced_and_ends_with_its_supervisor(start, send):
    """On Windows, `alkstore worker --processes 1` runs a supervisor with one worker process. That
    process crashes, and the supervisor starts a replacement. When the supervisor is then killed,
    the replacement ends too.
    """
    send("crash_once")
    worker = start(*WORKER, "--processes", "1", "--health-port", "0")
    worker.expect("exit status 7")
    supervisor = worker.expect(rf"recovered under (\d+) in {re.escape(ascii(sys.prefix))}")[1]
    assert "alkstore_" in get(worker.expect(r"health checks on .*:(\d+)")[1], "/metrics")
    os.kill(int(supervisor), signal.SIGTERM)
    worker.finish()


def test_blocking_calls_and_commands_can_be_ended_from_the_keyboard(start):
    """On Windows, Ctrl+C interrupts a `result_sync` call that is waiting for a job's result. Ctrl+C
    also stops the `alkstore web` server, and pressing q ends the `alkstore top` monitor.
    """
    program = start("-m", "interactive")
    program.expect("waiting")
    program.ctrl_c()
    program.expect("interrupted")
    assert "茶" in get(program.expect(r"http://127.0.0.1:(\d+)")[1], "/")
    program.ctrl_c()
    program.expect("web ended with 0")
    assert program.finish() == 0


@pytest.mark.parametrize("url", ["sqlite", "postgres"], indirect=True)
def test_django_runs_only_the_committed_job(start):
    """On Windows, a Django project enqueues one job in an `atomic()` block that commits, and one in
    a block that rolls back. Its worker runs only the first job.
    """
    program = start("django_shop.py")
    assert program.finish() == 0
    assert re.findall(r"said (\w+)", program.output) == ["committed"]


@pytest.mark.parametrize(
    ("url", "pool"), [("sqlite", "threads"), ("postgres", "solo")], indirect=["url"]
)
def test_a_celery_worker_runs_a_chain_and_stops_on_ctrl_c(start, pool):
    """On Windows, a Celery worker that uses alkstore as its broker runs a chain of tasks. Ctrl+C
    then makes the worker shut down gracefully.
    """
    worker = start("-m", "celery", "-A", "celery_shop", "worker", "-P", pool, "--without-mingle")
    worker.expect("result 7")
    worker.ctrl_c()
    worker.finish()
    assert "Warm shutdown" in worker.output
