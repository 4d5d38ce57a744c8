"""A worker's log and printed lines stay visible, however it is started."""

import asyncio
import contextlib
import io
import logging
import os
import subprocess
import sys
from pathlib import Path

import pytest

from alkstore_core import App, StopToken
from alkstore_core.cli._worker_logging import buffer_by_line
from alkstore_core.support.logs import LOOP_LOGGER
from alkstore_core.worker import Worker

SHOP = """
import contextlib, io, logging.config, os, sys
from alkstore_core import App

@contextlib.asynccontextmanager
async def lifespan(store):
    logging.config.dictConfig({"version": 1})
    await charge.enqueue()
    yield

app = App(lifespan=lifespan)

@app.task(name="charge", max_attempts=1)
def charge() -> None:
    print("charged")
    with contextlib.suppress(OSError):
        os.write(1, b"unbuffered ")
    raise ValueError("card declined")
"""
REPORTS = """
import contextlib, io, sys
from alkstore_core import App

@contextlib.asynccontextmanager
async def lifespan(store):
    for lines in (1, 200, 2):
        await report.enqueue(lines)
    yield

app = App(lifespan=lifespan)

@app.task(name="report", max_attempts=1)
def report(lines: int) -> None:
    for _ in range(lines):
        print("x" * (io.DEFAULT_BUFFER_SIZE // 70))
    print("done", lines, file=sys.stderr)
"""
MANAGE = """
import os
from django.conf import settings
from django.core.management import execute_from_command_line
import django

settings.configure(
    INSTALLED_APPS=["alkstore_core.django"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"}},
)
django.setup()
from alkstore_core.django import app

@app.task(name="charge")
def charge() -> None:
    print("charged")
    os.write(1, b"unbuffered ")

charge.enqueue_sync()
execute_from_command_line(["manage.py", "alkstore", "worker", "--burst"])
"""


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--processes=1",)])
def test_printed_lines_and_deaths_are_written_at_once(start, tmp_path, options):
    """A printed line precedes a later unbuffered write, and `dictConfig` hides no death."""
    (tmp_path / "shop.py").write_text(SHOP + "print('imported'); os.write(1, b'early ')")

    output, log = start("worker", "shop:app", "--burst", *options).communicate()

    assert output.split() == ["imported", "early"] * (1 + len(options)) + ["charged", "unbuffered"]
    assert "card declined" in log


@pytest.mark.slow
def test_a_replaced_stdout_is_line_buffered(start, tmp_path):
    """Applications wrap the stream again to choose its encoding."""
    (tmp_path / "shop.py").write_text(SHOP + "sys.stdout = io.TextIOWrapper(sys.stdout.detach())")

    output, _ = start("worker", "shop:app", "--burst").communicate()

    assert output.split() == ["charged", "unbuffered"]


@pytest.mark.slow
@pytest.mark.parametrize("wrapping", ["", "sys.stdout = io.TextIOWrapper(sys.stdout.buffer)"])
def test_a_closed_pipe_does_not_fail_a_job_that_prints(start, tmp_path, wrapping):
    """The job gets past its `print`, and the exit status still reports the pipe."""
    (tmp_path / "shop.py").write_text(SHOP + wrapping)
    reader, writer = os.pipe()
    os.close(reader)
    worker = start("worker", "shop:app", "--burst", stdout=writer)
    os.close(writer)

    assert "card declined" in worker.stderr.read()
    assert worker.wait() == 141


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="needs /dev/full")
@pytest.mark.parametrize("wrapping", ["", "sys.stdout = io.TextIOWrapper(sys.stdout.buffer)"])
def test_a_full_disk_fails_only_the_job_that_prints_a_report(start, tmp_path, wrapping):
    """The jobs before and after it print one line, which Python would have buffered."""
    (tmp_path / "reports.py").write_text(REPORTS + wrapping)
    with Path("/dev/full").open("w") as full:
        worker = start("worker", "reports:app", "--burst", "--concurrency=1", stdout=full)

    log = worker.stderr.read()

    assert [line for line in log.splitlines() if line.startswith("done")] == ["done 1", "done 2"]
    assert "No space left" in log


@pytest.mark.slow
def test_djangos_worker_is_line_buffered(tmp_path):
    """A printed line precedes a later unbuffered write."""
    environment = os.environ | {"PYTHONUNBUFFERED": ""}

    output = subprocess.check_output([sys.executable, "-c", MANAGE], cwd=tmp_path, env=environment)

    assert output.split() == [b"charged", b"unbuffered"]


@pytest.mark.parametrize(
    "run",
    [
        lambda store, stop: Worker(store, "q", lambda _: None).run(stop),
        lambda store, stop: store.run_schedules(stop),
    ],
    ids=["worker", "scheduler"],
)
def test_a_start_enables_only_our_loggers(do, monkeypatch, caplog, run):
    """Their levels stay, and so do the application's disabled loggers."""
    loggers = [logging.getLogger(name) for name in (LOOP_LOGGER, "alkstore.sqlite", "shop")]
    caplog.set_level(logging.CRITICAL, LOOP_LOGGER)
    for logger in loggers:
        monkeypatch.setattr(logger, "disabled", True)
    stop = StopToken()
    stop.stop()

    do(lambda store: run(store, stop))

    assert [logger.disabled for logger in loggers] == [False, False, True]
    assert loggers[0].level == logging.CRITICAL


def test_app_run_enables_loggers_before_and_after_its_lifespan(path, monkeypatch):
    """The first time is for the warnings of its start-up."""
    logger = logging.getLogger(LOOP_LOGGER)
    monkeypatch.setattr(logger, "disabled", True)

    @contextlib.asynccontextmanager
    async def lifespan(_):
        assert not logger.disabled
        logger.disabled = True
        yield

    app = App(f"sqlite:///{path}", lifespan=lifespan)
    app.handler("q")(lambda _: None)
    asyncio.run(app.run(burst=True, signals=False))

    assert not logger.disabled


@pytest.mark.parametrize("end", ["\n", "\r"])
def test_only_unwritten_bytes_count_towards_a_full_buffer(monkeypatch, end):
    """After much output, a full disk fails a job only once for each buffer that it refuses."""

    class Disk(io.BytesIO):
        is_full = False

        def write(self, data):
            if self.is_full:
                raise OSError("no space")
            return super().write(data)

    stream = io.TextIOWrapper(disk := Disk(), encoding="utf-8")
    with monkeypatch.context() as patch:
        for name in ("__stdout__", "stdout", "stderr"):
            patch.setattr(sys, name, stream)
        buffer_by_line()
    stream.write("x" * io.DEFAULT_BUFFER_SIZE + end)
    disk.is_full = True

    assert stream.write("short\n") == 6
    stream.write("é" * (io.DEFAULT_BUFFER_SIZE // 2 - 4) + "\n")  # All but one byte of the rest
    with pytest.raises(OSError, match="no space"):
        stream.write("\n")
    assert stream.write("x" * (io.DEFAULT_BUFFER_SIZE - 2) + "\n") == io.DEFAULT_BUFFER_SIZE - 1
    with pytest.raises(TypeError):
        stream.write(b"bytes")
