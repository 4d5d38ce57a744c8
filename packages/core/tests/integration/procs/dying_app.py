"""An App whose jobs die with their process. It prints its alerts and the errors that it logs."""

import logging
import os
import signal
import time

from alkstore_core.worker import App, DeadJob, JobInterrupted

app = App(on_dead="alert")


def say(text):
    """Write one line, which those of other processes cannot split."""
    os.write(1, f"{text}\n".encode())


class Tracker(logging.Handler):
    """A logging handler that stands in for an error tracker in the App's process."""

    def emit(self, record):
        """Print the task of a dead job."""
        if getattr(record, "event_name", "") == "alkstore.job.dead":
            say(f"error {record.task}")


logging.getLogger("alkstore_core.worker").addHandler(Tracker(logging.ERROR))


@app.task(name="alert")
def alert(dead: DeadJob) -> None:
    """Print the task and the error of a dead job."""
    say(f"alert {dead.task}: {dead.error}")


@app.task(name="crash", max_attempts=1)
def crash() -> None:
    """Kill the process."""
    os.kill(os.getpid(), signal.SIGKILL)


@app.task(name="hang", max_attempts=1, timeout=600, interrupt=True)
def hang() -> None:
    """Ignore the interruption."""
    try:
        while True:
            time.sleep(0.01)
    except JobInterrupted:
        time.sleep(600)
