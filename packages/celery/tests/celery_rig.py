"""A Celery application, its database and its worker processes."""

import contextlib
import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

from celery_shop import make_app
from kombu import pools

from alkstore_celery import _database
from alkstore_core import open_store
from alkstore_core.sync import SyncStore

PATIENCE = 90


def until(condition):
    """Poll a function until it returns a true value, and return that."""
    deadline = time.monotonic() + PATIENCE
    while not (value := condition()):
        assert time.monotonic() < deadline, "the condition did not come true"
        time.sleep(0.05)
    return value


def receive(connection, queue, count, *, prefetch=0):
    """Consume `count` messages, and return them unacknowledged."""
    messages = []
    consumer = connection.Consumer([queue], on_message=messages.append, prefetch_count=prefetch)
    with consumer:
        while len(messages) < count:
            connection.drain_events(timeout=PATIENCE)
    return messages


class Rig:
    """A Celery application with its store and worker processes. Keyword arguments other than
    `settings` are transport options.
    """

    def __init__(self, url, home, settings=None, **options):
        self.url, self.home, self.workers = url, home, []
        self.settings = {
            "broker_url": f"alkstore+{url}",
            "result_backend": f"alkstore+{url}",
            "broker_transport_options": options,
            "notes": str(home),
            **(settings or {}),
        }
        self.app = make_app(self.settings)
        self.app.set_current()
        self.store = SyncStore(open_store(url))
        self.store.open()
        self.queue = self.store.queue("celery")

    def sig(self, name, *args):
        return self.app.tasks[name].s(*args)

    def send(self, name, *args, **options):
        return self.app.tasks[name].apply_async(args, **options)

    def runs(self, name):
        """Return the times at which a task noted a name."""
        path = self.home / name
        return [float(line) for line in path.read_text().split()] if path.exists() else []

    def let_finish(self, name):
        (self.home / f"{name}.go").touch()

    def is_idle(self):
        return not self.queue.jobs()

    def start(self, pool, *arguments):
        """Start a worker in its own process group. Its log goes to the test's output."""
        name = f"w{len(self.workers)}@test"
        command = ["-m", "celery", "-A", "celery_shop", "worker", "-P", pool, "-c2", "-n", name]
        worker = subprocess.Popen(
            [sys.executable, *command, *arguments],
            cwd=self.home,
            env=os.environ
            | {
                "SHOP_SETTINGS": json.dumps(self.settings),
                "PYTHONPATH": os.pathsep.join(
                    filter(None, [str(Path(__file__).parent), os.environ.get("PYTHONPATH")])
                ),
                "C_FORCE_ROOT": "1",
            },
            start_new_session=True,
        )
        self.workers.append(worker)
        return worker

    def kill(self, worker):
        """Kill a worker and its pool."""
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(worker.pid, signal.SIGKILL)
        worker.wait()

    def close(self):
        for worker in self.workers:
            self.kill(worker)
        pools.reset()
        self.app.close()
        self.store.close()
        while _database._stores:
            _database._stores.popitem()[1].close()


def start(rig, pool, *arguments):
    """Start a worker that logs to `worker.log`."""
    quick = ["--without-gossip", "--without-heartbeat"]
    return rig.start(pool, "--include=celery_depot", "--logfile=worker.log", *quick, *arguments)
