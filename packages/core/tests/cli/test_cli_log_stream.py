"""A worker's log does not block it when the reader of a pipe stops reading."""

import logging
import os
import threading

import pytest

from alkstore_core.cli import _log_stream, _worker_logging
from alkstore_core.cli._log_stream import unblocked

LINE = "x" * 999 + "\n"


@pytest.fixture
def pipe():
    """The two ends of a pipe."""
    reader, writer = os.pipe()
    with os.fdopen(reader, "rb", buffering=0) as reading, os.fdopen(writer, "w") as writing:
        yield reading, writing


def test_a_line_is_written_before_the_call_returns(pipe, monkeypatch):
    """A crash therefore loses no line, as long as the reader keeps up."""
    monkeypatch.setattr(_log_stream, "WAIT_S", 30)
    os.set_blocking(pipe[0].fileno(), False)
    unblocked(pipe[1]).write("one\n")
    assert pipe[0].read(100) == b"one\n"


@pytest.mark.parametrize("is_blocking", [True, False])
def test_an_unread_log_drops_lines_and_counts_them(pipe, monkeypatch, caplog, is_blocking):
    """Neither a write nor the exit waits for the reader. Each line is written whole or counted."""
    monkeypatch.setattr(_log_stream, "MOST_CHARS", 100_000)
    os.set_blocking(pipe[1].fileno(), is_blocking)
    stream, read = unblocked(pipe[1]), []
    for _ in range(2000):
        stream.write(LINE)
    with monkeypatch.context() as patch:
        patch.setattr(_log_stream, "EXIT_S", 0)
        stream.drain()

    reader = threading.Thread(target=lambda: read.append(pipe[0].readall().decode()))
    reader.start()
    stream.drain()
    pipe[1].close()
    reader.join()
    (record,) = caplog.records
    assert 0 < record.count <= 1900
    assert read == [LINE * (2000 - record.count)]


def test_the_applications_handler_does_not_block_a_supervisor(pipe, monkeypatch):
    """The supervisor imports the App, and so has its console handler."""
    handler = logging.StreamHandler(pipe[1])
    with monkeypatch.context() as patch:
        patch.setattr("sys.stderr", pipe[1])
        patch.setattr(logging.root, "handlers", [handler])
        with _worker_logging.unblocking_handlers():
            for _ in range(200):
                logging.getLogger("alkstore_core.worker.supervisor").error(LINE)
    pipe[0].close()
    assert handler.stream is pipe[1]
