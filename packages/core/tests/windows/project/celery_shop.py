"""A Celery application whose worker is also its client, which saves starting a process."""

# ruff: noqa: D103
import os
import sys
import threading

from celery import Celery, signals

import alkstore_celery  # noqa: F401 - registers the URL schemes.

url = f"alkstore+{os.environ['ALKSTORE_URL']}"
app = Celery("shop", broker=url, backend=url)


@app.task(name="add")
def add(a, b):
    return a + b


def client():
    result = (add.s(1, 2) | add.s(4)).delay().get(disable_sync_subtasks=False)
    print(f"result {result}", file=sys.__stdout__)


@signals.worker_ready.connect
def start_client(**_):
    threading.Thread(target=client, daemon=True).start()
