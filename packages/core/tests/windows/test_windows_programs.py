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
from alkstore_core._process.os_signals import DUPLICATE_S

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
    """A worker runs jobs that use async psycopg and a subprocess in a thread, and on Ctrl+C lets
    its running job finish.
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


def test_ctrl_break_stops_and_a_second_key_cancels(start, send):
    """Ctrl+Break starts a worker's shutdown, and Ctrl+C then cancels its running job. Without
    psycopg, async jobs can start subprocesses.
    """
    worker = start("-c", f"import sys; sys.modules['psycopg'] = None; {WORKER[1]}", *WORKER[2:])
    for name, text in [("program", r"ran\b"), ("hold", "holding"), ("ctrl_break", "SIGBREAK: sh")]:
        send(name)
        worker.expect(text)
    time.sleep(DUPLICATE_S)
    worker.ctrl_c()
    assert worker.finish() == 0
    assert "cancelling and releasing" in worker.output


def test_reload_is_graceful(start, send):
    """With `--reload`, an edit lets the old process finish its job, and the new process runs the
    new code.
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


def test_supervision_survives_a_crash_and_leaves_no_process(start, send):
    """A supervisor replaces a crashed worker and serves metrics, and no child survives when the
    supervisor is killed.
    """
    send("crash_once")
    worker = start(*WORKER, "--processes", "1", "--health-port", "0")
    worker.expect("exit status 7")
    supervisor = worker.expect(rf"recovered under (\d+) in {re.escape(ascii(sys.prefix))}")[1]
    assert "alkstore_" in get(worker.expect(r"health checks on .*:(\d+)")[1], "/metrics")
    os.kill(int(supervisor), signal.SIGTERM)
    worker.finish()


def test_keys_end_a_blocking_call_the_status_page_and_top(start):
    """Ctrl+C interrupts a blocking call and stops `alkstore web`, and a key press ends `alkstore
    top`.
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
def test_django(start):
    """Jobs follow `atomic()`, and the management command escapes what its pipe cannot encode."""
    program = start("django_shop.py")
    assert program.finish() == 0
    assert re.findall(r"said (\w+)", program.output) == ["committed"]


@pytest.mark.parametrize(
    ("url", "pool"), [("sqlite", "threads"), ("postgres", "solo")], indirect=["url"]
)
def test_celery(start, pool):
    """A Celery worker runs a chain, and shuts down on Ctrl+C."""
    worker = start("-m", "celery", "-A", "celery_shop", "worker", "-P", pool, "--without-mingle")
    worker.expect("result 7")
    worker.ctrl_c()
    worker.finish()
    assert "Warm shutdown" in worker.output
