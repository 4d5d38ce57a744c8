"""More tasks for the workers of `celery_shop`, which load them with `--include`."""

import ctypes
import os
import signal
import time
from pathlib import Path

from celery import current_app, shared_task
from celery.exceptions import Ignore, Reject


def note(name):
    """Record a run."""
    with Path(current_app.conf.notes, name).open("a") as file:
        file.write(f"{time.time()}\n")


@shared_task(name="occupy")
def occupy(name):
    """Run, without `acks_late`, until the test lets the task finish."""
    note(name)
    while not Path(current_app.conf.notes, f"{name}.go").exists():
        time.sleep(0.05)


@shared_task(name="freeze")
def freeze():
    """Stop every thread of the process at once, as a call that holds the GIL does."""
    note("freeze")
    ctypes.PyDLL(None).kill(os.getpid(), signal.SIGSTOP)


@shared_task(name="refuse", acks_late=True)
def refuse(*_, requeue=True):
    """Reject the message."""
    note("refuse")
    raise Reject(requeue=requeue)


@shared_task(name="refuse_later", acks_late=True)
def refuse_later():
    """Requeue the message when the test lets the task finish."""
    occupy("refuse_later")
    raise Reject(requeue=True)


@shared_task(name="end", bind=True)
def end(self, how):
    """End in an unusual way, without `acks_late`."""
    if how == "replace":
        self.replace(current_app.signature("echo", ["replacement"]))
    if how == "kill":
        os.kill(os.getpid(), signal.SIGKILL)
    raise {"ignore": Ignore, "reject": Reject, "exit": SystemExit}[how]


@shared_task(name="errback")
def errback(request, _error, _traceback):
    """Record a failure."""
    note(f"errback-{request.id}")
