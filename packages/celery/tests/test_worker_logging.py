"""A Celery worker enables the loggers that the application's logging set-up has disabled."""

import subprocess
import sys

import pytest

PROGRAM = """
import logging.config, os
import alkstore_celery
from celery import Celery, bootsteps, signals

def configure(**_):
    logging.config.dictConfig({"version": 1})

def report(*_):
    print("disabled:", logging.getLogger("alkstore_celery").disabled, flush=True)

class BeforeConnecting(bootsteps.StartStopStep):
    start = report

app = Celery(broker="alkstore+sqlite:///app.db")
app.steps["worker"].add(BeforeConnecting)
signals.setup_logging.connect(configure)
signals.worker_ready.connect(configure)

@app.task(name="finish")
def finish():
    report()
    os._exit(0)

finish.delay()
app.worker_main(["--quiet", "worker", "--pool=threads", "--without-mingle"])
"""


@pytest.mark.slow
def test_loggers_are_enabled_after_the_start_up_signals(tmp_path):
    """They work while the worker connects, and while it runs tasks."""
    command = [sys.executable, "-c", PROGRAM]

    output = subprocess.check_output(command, cwd=tmp_path, text=True, timeout=55)

    assert output.count("disabled: False") == 2
