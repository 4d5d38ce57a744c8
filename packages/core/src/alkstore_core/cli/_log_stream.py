"""A stream for log handlers that does not block when its reader stops reading."""

from __future__ import annotations

import atexit
import contextlib
import io
import logging
import os
import queue
import stat
import sys
import time
from typing import Any, Final, TextIO

from alkstore_core.support.logs import event
from alkstore_core.support.native_threads import native

WAIT_S: Final = 0.05
"""How long a caller waits for its line to be written, unless earlier lines are still waiting."""

EXIT_S: Final = 2.0
"""At exit, the waiting lines are given up once the reader has taken none for this long."""

MOST_CHARS: Final = 4 * 2**20

_log = logging.getLogger("alkstore_core.cli")


def unblocked(stream: TextIO) -> TextIO | LogStream:
    """Return a `LogStream` for a pipe, socket or terminal, and any other stream as it is."""
    # There may be no stream, no descriptor, or no thread to spare.
    with contextlib.suppress(AttributeError, OSError, ValueError, RuntimeError):
        if not stat.S_ISREG(os.fstat(stream.fileno()).st_mode):
            return LogStream(stream)
    return stream


class LogStream:
    """Writes from a thread, and drops lines once `MOST_CHARS` are waiting.

    Unlike with `QueueHandler`, the caller waits while the reader keeps up. A crash then loses no
    line, and lines stay in order with those that are printed. The handler's lock guards `write`.
    """

    def __init__(self, stream: TextIO) -> None:
        self.stream, self._pid = stream, os.getpid()
        self._lines: queue.SimpleQueue[tuple[str, Any]] = native("SimpleQueue", queue.__name__)()
        # Each counter has only one writer, so they need no lock.
        self._queued = self._written = self._dropped = self._reported = 0
        native("start_new_thread")(self._write_lines, ())
        atexit.register(self.drain)

    def write(self, text: str) -> None:
        """Write, queue or drop one record's text."""
        waiting = self._queued - self._written
        if os.getpid() != self._pid or (sys.is_finalizing() and not waiting):
            self._write(text)  # The thread does not run here.
        elif waiting >= MOST_CHARS:
            self._dropped += 1
        else:
            written = native("allocate_lock")()
            written.acquire()
            self._queued += len(text)
            self._lines.put((text, written))
            if not waiting:
                written.acquire(timeout=WAIT_S)

    def drain(self) -> None:
        """Wait until all lines are written, for as long as the reader takes any."""
        written, deadline = -1, 0.0
        while os.getpid() == self._pid and self._written < self._queued:
            if self._written > written:
                written, deadline = self._written, time.monotonic() + EXIT_S
            if time.monotonic() > deadline:
                return
            time.sleep(0.01)

    def _write_lines(self) -> None:
        while True:
            text, written = self._lines.get()
            with contextlib.suppress(Exception):  # The stream is closed, or its reader has gone.
                self._write(text)
                if self._dropped > self._reported and self._lines.empty():
                    self._report_dropped()
            self._written += len(text)
            written.release()

    def _report_dropped(self) -> None:
        count = self._dropped - self._reported
        self._reported += count
        text = "dropped %d log records because the log was not being read"
        _log.error(text, count, extra=event("log.dropped", count=count))

    def _write(self, text: str) -> None:
        stream = self.stream
        if not isinstance(stream, io.TextIOWrapper):
            stream.write(text)
            stream.flush()
            return
        # Bypass the buffer. Python aborts at exit if a blocked thread holds the buffer's lock.
        raw: Any = getattr(stream.buffer, "raw", stream.buffer)
        data = text.replace("\n", os.linesep).encode(stream.encoding, stream.errors or "strict")
        while data:
            if (count := raw.write(data)) is None:  # The descriptor is non-blocking, and full.
                native("sleep", "time")(WAIT_S)
            else:
                data = data[count:]
