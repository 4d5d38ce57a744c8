"""Measure what a library costs the web process: `django_site` under `gunicorn --preload`."""

import asyncio
import json
import os
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from http import HTTPStatus
from http.client import HTTPConnection
from importlib import import_module
from statistics import median
from typing import Any

from benchmarks.harness import PAYLOAD
from benchmarks.peers.task_measurements import TASKS
from benchmarks.peers.trial import TIMEOUT, Trial

SITE = "benchmarks.peers.django_site"
WORKERS = 3
COMMANDS = 3
REQUESTS = 300
SETTLE_SECONDS = 0.2
"""How long background threads get to finish what a first request started."""
PAUSE_SECONDS = 1
"""The time between two occasional enqueues."""


@dataclass(frozen=True)
class _Server:
    """A gunicorn master with one synchronous worker."""

    port: int

    def request(self, view: str) -> Any:
        with closing(HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT)) as client:
            client.request("POST", f"/{view}", json.dumps(PAYLOAD).encode())
            response = client.getresponse()
            if response.status != HTTPStatus.OK:
                message = f"/{view} answered with status {response.status}"
                raise RuntimeError(message)
            return json.load(response)

    def worker(self) -> Any:
        """Return the worker as a `psutil.Process`. Only the site's environments have psutil."""
        return import_module("psutil").Process(self.request("process")["pid"])

    def first_request_cpu(self) -> float:
        """Replace the worker, and return the new one's CPU time up to the end of one enqueue."""
        worker = self.worker()
        worker.kill()
        worker.wait(TIMEOUT)
        self.request("enqueue")
        time.sleep(SETTLE_SECONDS)
        return float(self.request("process")["cpu"])

    def connections(self) -> int:
        """Count the TCP connections that the worker has opened and still holds."""
        sockets = self.worker().net_connections("tcp")
        return sum(each.laddr.port != self.port for each in sockets)


@contextmanager
def _serving(environment: dict[str, str]) -> Iterator[_Server]:
    # The socket listens before gunicorn starts, so the first request simply waits.
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port, descriptor = listener.getsockname()[1], listener.fileno()
        command = [sys.executable, "-m", "gunicorn", "--preload", f"--bind=fd://{descriptor}"]
        command += ["--no-control-socket", "--log-level=critical", f"{SITE}.wsgi"]
        master = subprocess.Popen(command, env=environment, pass_fds=[descriptor])
    with master:
        try:
            yield _Server(port)
        finally:
            master.terminate()


def _manage(environment: dict[str, str], command: str) -> float:
    """Run a management command as `manage.py` does, and return its CPU seconds."""
    before, arguments = os.times(), [sys.executable, "-m", "django", command]
    subprocess.run(arguments, env=environment, stdout=subprocess.DEVNULL, check=True)
    after = os.times()
    return (
        after.children_user + after.children_system - before.children_user - before.children_system
    )


def _measure(trial: Trial) -> dict[str, float]:
    environment = os.environ | {
        "DJANGO_SETTINGS_MODULE": f"{SITE}.settings",
        "BENCH_LIBRARY": trial.adapter.rpartition(".")[2],
        "BENCH_DATABASE": trial.site_url or trial.url,
        "BENCH_BROKER": trial.url,
    }
    _manage(environment, "migrate")
    start_up = median(_manage(environment, "check") for _ in range(COMMANDS))
    # The site without a library shows what gunicorn and Django use by themselves.
    with _serving(environment) as site, _serving(environment | {"BENCH_LIBRARY": "none"}) as bare:
        first = median(site.first_request_cpu() - bare.first_request_cpu() for _ in range(WORKERS))
        for _ in range(2):
            site.request("enqueue")
            time.sleep(PAUSE_SECONDS)
        connections = site.connections() - bare.connections()
        times = [site.request("enqueue")["seconds"] for _ in range(TASKS + trial.count(REQUESTS))]
        memory = site.worker().memory_full_info().uss
    return {
        "web-first-enqueue": 1000 * first,
        "web-memory": memory / 1e6,
        "web-connections": connections,
        "web-start-up": 1000 * start_up,
        "web-later-enqueue": 1000 * median(times[TASKS:]),  # Skip each task's first call.
    }


async def django_site(trial: Trial) -> dict[str, float]:
    """Return the figures of all web rows."""
    return await asyncio.to_thread(_measure, trial)
