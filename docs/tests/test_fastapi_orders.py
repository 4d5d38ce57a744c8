"""The web example: a real server, a real client and a real worker, on both engines."""

import contextlib
import http.server
import json
import os
import signal
import socket
import subprocess
import sys
import sysconfig
import threading
import time
from typing import NamedTuple

import httpx
import pytest

from alkstore_core import open_store
from wheelhouse import ROOT

EXAMPLE = ROOT / "docs/examples/fastapi-orders"
WORKER = [sysconfig.get_path("scripts") + "/alkstore", "worker", "shop:tasks"]
TIMEOUT_S = 60.0


class Running(NamedTuple):
    """The running example: its database URL, an HTTP client and its environment."""

    database: str
    client: httpx.Client
    environment: dict


@pytest.fixture(params=["sqlite", "postgres"])
def database(request, tmp_path):
    """An empty database's URL."""
    if request.param == "sqlite":
        return f"sqlite:///{tmp_path}/orders.db"
    return request.getfixturevalue("postgres_url")


@contextlib.contextmanager
def process(environment, *command):
    """Run one of the example's processes, and check that SIGTERM stops it cleanly."""
    started = subprocess.Popen(
        [sys.executable, "-W", "error", *command],
        env=environment,
        cwd=EXAMPLE,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    try:
        yield started
        started.send_signal(signal.SIGTERM)
        out, _ = started.communicate(timeout=TIMEOUT_S)
    finally:
        started.kill()
    # uvicorn ends by the signal that it was sent, once it has closed everything.
    assert started.returncode in {0, -signal.SIGTERM}, out
    assert "Traceback" not in out, out


@pytest.fixture
def running(database, webhook):
    """The example's web server, once it accepts requests."""
    environment = {
        **os.environ,
        "ALKSTORE_URL": database,
        "ORDERS_WEBHOOK": webhook.url,
        "PYTHONDONTWRITEBYTECODE": "1",
    }
    subprocess.run([sys.executable, "shop.py"], check=True, cwd=EXAMPLE, env=environment)
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    base = f"http://127.0.0.1:{port}"
    with (
        process(
            environment, "-m", "uvicorn", "app:app", f"--port={port}", "--no-access-log"
        ) as server,
        httpx.Client(base_url=base, timeout=TIMEOUT_S, trust_env=False) as client,
    ):
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            try:
                client.get("/events")
                break
            except httpx.ConnectError:
                assert server.poll() is None, server.stdout.read()
                assert time.monotonic() < deadline
                time.sleep(0.05)
        yield Running(database, client, environment)


class Webhook(http.server.ThreadingHTTPServer):
    """A webhook receiver that records its requests."""

    def __init__(self):
        self.received = []
        super().__init__(("127.0.0.1", 0), Answer)

    @property
    def url(self):
        """Where it listens."""
        return f"http://127.0.0.1:{self.server_port}/hook"


class Answer(http.server.BaseHTTPRequestHandler):
    """A request handler that records each webhook call."""

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.received.append((self.headers["Idempotency-Key"], body))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        """Say nothing."""


@pytest.fixture
def webhook():
    """A server to deliver to."""
    with Webhook() as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        yield server
        server.shutdown()
        thread.join()


def until(condition):
    """Poll a function until it returns a true value, and return that."""
    deadline = time.monotonic() + TIMEOUT_S
    while not (value := condition()):
        assert time.monotonic() < deadline
        time.sleep(0.02)
    return value


async def waiting(database):
    """Count the ready jobs of each task."""
    async with open_store(database) as store:
        jobs = await store.queue("shop.confirm").stats()
        webhooks = await store.queue("shop.call_webhook").stats()
        return jobs.ready, webhooks.ready


@pytest.mark.repeat_on("sqlite")
async def test_a_worker_confirms_an_order(running, webhook):
    """An order is posted to the FastAPI example application, and has the state "placed" while
    no worker runs. Once a worker starts, the order becomes "confirmed" and is sent to a webhook
    once.
    """
    answer = running.client.post("/orders", json={"reference": "A-1", "item": "tea"})
    assert 201 == answer.status_code
    order = answer.json()["id"]

    def state():
        return running.client.get(f"/orders/{order}").json()["state"]

    assert "placed" == state()
    assert (1, 1) == await waiting(running.database)

    with process(running.environment, *WORKER):
        until(lambda: state() == "confirmed")
        until(lambda: webhook.received)

        # The worker waits; this one wakes it.
        running.client.post("/orders", json={"reference": "A-2", "item": "milk"})
        until(lambda: len(webhook.received) == 2)
        until(lambda: len(running.client.get("/events").json()) == 4)

    assert (0, 0) == await waiting(running.database)
    assert (order, {"order": order, "item": "tea"}) == webhook.received[0]
    events = running.client.get("/events").json()
    assert ["placed", "confirmed"] == [e["what"] for e in events if e["order"] == order]
    newer = running.client.get("/events", params={"after": events[1]["offset"]}).json()
    assert events[2:] == newer


@pytest.mark.repeat_on("postgres")
async def test_refused_order_leaves_nothing(running, webhook):
    """Two orders with the same reference are posted to the FastAPI example application. The
    second gets status 409, and causes no job, event or webhook call.
    """
    first = running.client.post("/orders", json={"reference": "A-1", "item": "tea"})
    events = running.client.get("/events").json()

    again = running.client.post("/orders", json={"reference": "A-1", "item": "coffee"})

    assert (409, "this reference was used before") == (again.status_code, again.json()["detail"])
    assert (1, 1) == await waiting(running.database)
    assert events == running.client.get("/events").json()
    with process(running.environment, *WORKER):
        until(lambda: webhook.received)
    assert [first.json()["id"]] == [key for key, _ in webhook.received]
    assert 404 == running.client.get("/orders/none").status_code
