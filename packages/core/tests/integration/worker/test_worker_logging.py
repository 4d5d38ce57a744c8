"""A worker prints each line once, whatever logging the application has configured."""

import subprocess
import sys

import pytest

APP = """
import logging.config
from alkstore_core.worker import App

logging.config.dictConfig(%r)
app = App("sqlite:///app.db")

@app.task(max_attempts=1)
def mail() -> None:
    logging.getLogger("shop").info("sending now")
    raise KeyError("address")

mail.using(unique_key="once").enqueue_sync()
"""
HANDLERS = {
    "console": {"class": "logging.StreamHandler"},
    "stdout": {"class": "logging.StreamHandler", "stream": "ext://sys.stdout"},
    "severe": {"class": "logging.StreamHandler", "level": "CRITICAL"},
    "file": {"class": "logging.FileHandler", "filename": "app.log"},
}


def to(*handlers):
    """Return the configuration of a logger."""
    return {"handlers": list(handlers), "level": "INFO"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("config", "flags"),
    [
        ({"loggers": {"shop": to("stdout"), "alkstore_core": to("console")}}, ()),
        ({"loggers": {"shop": to("severe"), "alkstore_core": to("file")}}, ()),
        ({"root": to("console")}, ("--processes", "1")),
    ],
    ids=["named", "elsewhere", "root"],
)
def test_each_line_is_printed_once(config, flags, tmp_path):
    """An application configures logging with `dictConfig` in one of several ways, and a task logs a
    message and then fails. `alkstore worker` prints the task's message exactly once, and the
    failure exactly once.
    """
    (tmp_path / "shop.py").write_text(APP % {"version": 1, "handlers": HANDLERS, **config})
    command = [
        sys.executable,
        "-c",
        "from alkstore_core.cli import main; main()",
        "worker",
        "shop:app",
        "--burst",
        *flags,
    ]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True)
    lines = (done.stdout + done.stderr).splitlines()
    counts = [sum(text in line for line in lines) for text in ("sending now", "attempt 1 of 1")]
    assert [1, 1] == counts, lines
