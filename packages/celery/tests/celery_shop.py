"""The Celery application of the tests. Tasks report through files, which survive any crash."""

import gc
import json
import os
import signal
import sys
import time
from pathlib import Path

from celery import Celery
from kombu import Exchange, Queue
from kombu.common import Broadcast

import alkstore_celery  # noqa: F401


def make_app(settings):
    """Return the application with these settings."""
    app = Celery("shop", set_as_current=False)
    app.conf.update(
        accept_content=["json", "pickle"],
        task_queues=[
            Queue("celery"),
            Queue("reports", Exchange("topics", "topic"), "reports.#"),
            Broadcast("everyone"),
        ],
        **settings,
    )

    def note(name):
        with Path(app.conf.notes, name).open("a") as file:
            file.write(f"{time.time()}\n")

    def hold(name):
        note(name)
        while not Path(app.conf.notes, f"{name}.go").exists():
            time.sleep(0.05)
        return name

    def crash(pid):
        note("crash")
        os.kill(pid, signal.SIGKILL)

    def flaky(self):
        if self.request.retries < 2:
            raise self.retry(countdown=0.1)
        return self.request.retries

    def fail(*_):
        raise ValueError("no stock")

    def task(name, function, **options):
        function.__name__ = name
        app.task(name=name, shared=False, **options)(function)

    task("echo", lambda value: value)
    task("add", lambda a, b: a + b)
    task("fail", fail)
    task("shares", lambda module: module in sys.modules and gc.get_freeze_count() > 0)
    task("flaky", flaky, bind=True)
    task("note", note, acks_late=True)
    task("hold", hold, acks_late=True)
    task("crash", lambda: crash(os.getpid()), acks_late=True, reject_on_worker_lost=True)
    return app


if "SHOP_SETTINGS" in os.environ:
    app = make_app(json.loads(os.environ["SHOP_SETTINGS"]))
