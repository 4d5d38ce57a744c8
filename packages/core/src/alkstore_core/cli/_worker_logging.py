"""Set up a worker's logging and the buffering of its output.

The application's log handlers are neither overridden nor duplicated.
"""

from __future__ import annotations

import contextlib
import io
import logging
import sys
from typing import TYPE_CHECKING

from alkstore_core._tasks.running.log_fields import JobLogFilter, job_log_fields
from alkstore_core.cli._errors import NotWritten
from alkstore_core.cli._log_stream import LogStream, unblocked
from alkstore_core.cli._render.escaping import EscapingFormatter
from alkstore_core.support.logs import enable_loggers, handlers_of, is_own

if TYPE_CHECKING:
    from collections.abc import Generator, Iterable


class _JobFormatter(EscapingFormatter):
    """Names the job on a task's lines. It adds no field, because other handlers get the record."""

    def formatMessage(self, record: logging.LogRecord) -> str:  # noqa: N802
        start, job = super().formatMessage(record), ""
        if not is_own(record.name) and (fields := job_log_fields()):
            replay = " replay" if fields["replaying"] else ""
            job = f"[{fields['task']} job {fields['job_id']} {fields['task_id']}{replay}] "
        return f"{start}{job}{record.levelname} {record.name}: {record.message}"


def configure_logging(level: str, *, shows_pid: bool) -> None:
    """Log to stderr unless the root logger has a handler. Call it after importing the App."""
    enable_loggers()
    if not logging.root.handlers:
        console = logging.StreamHandler(unblocked(sys.stderr))
        console.addFilter(lambda each: not _prints(each, set(handlers_of(each.name)) - {console}))
        process = "[%(process)d] " if shows_pid else ""
        console.setFormatter(_JobFormatter(f"%(asctime)s {process}"))
        logging.basicConfig(level=level.upper(), handlers=[console])
    for noisy in ("alembic.runtime.plugins", "watchfiles.main"):
        logging.getLogger(noisy).setLevel(logging.WARNING)


@contextlib.contextmanager
def unblocking_handlers() -> Generator[None]:
    """Keep the application's console handlers from blocking a supervisor during the block."""
    consoles = (sys.stdout, sys.stderr)
    with contextlib.ExitStack() as stack:
        for handler in set(handlers_of("alkstore_core.worker.supervisor")):
            # A subclass may need more of a stream than `write`.
            if type(handler) is logging.StreamHandler and handler.stream in consoles:
                stack.callback(handler.setStream, handler.stream)
                handler.setStream(unblocked(handler.stream))
        yield


def _is_console(stream: object) -> bool:
    return (stream.stream if isinstance(stream, LogStream) else stream) in (sys.stdout, sys.stderr)


def _prints(record: logging.LogRecord, handlers: Iterable[logging.Handler]) -> bool:
    """Return whether one of the application's handlers writes a record to the console."""
    for handler in handlers:
        # Rich's handler writes to `console.file`, not `stream`. A `QueueHandler` passes records on
        # to the handlers of its listener.
        stream = getattr(getattr(handler, "console", None), "file", None)
        stream = stream or getattr(handler, "stream", None)
        behind = getattr(getattr(handler, "listener", None), "handlers", ())
        if (
            (_is_console(stream) or _prints(record, behind))
            and record.levelno >= handler.level
            and (handler.filter(record) or _drops_replay(handler, record))
        ):
            return True
    return False


def _drops_replay(handler: logging.Handler, record: logging.LogRecord) -> bool:
    """Return whether the application hides a replayed record, which we then must not print."""
    filters = (each for each in handler.filters if isinstance(each, JobLogFilter))
    return not all(each.filter(record) for each in filters)


def buffer_by_line() -> None:
    """Line-buffer the standard streams, even files and pipes, because a kill loses the buffer."""
    # The application's replacement for `sys.stdout` may forward to the original, so that is first.
    for stream in (sys.__stdout__, sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper) and not (
            stream.line_buffering or stream.write_through
        ):
            _defer_errors(stream)
        if reconfigure := getattr(stream, "reconfigure", None):
            with contextlib.suppress(OSError, ValueError):  # It is closed or detached.
                reconfigure(line_buffering=True)


def _defer_errors(stream: io.TextIOWrapper) -> None:
    """Raise a write error only when a block-buffered stream would: once for each full buffer.

    Otherwise a closed pipe would fail every job that prints a line. A job that prints a whole
    report still fails, so that it is not acknowledged without its output.
    """
    write, unwritten = stream.write, 0

    def write_quietly(text: str, /) -> int:
        nonlocal unwritten
        # Only the write that ends a line can fail, so count the bytes of the others too.
        unwritten += len(bytes(text, stream.encoding, "replace"))
        try:
            write(text)
        except (OSError, NotWritten):
            if unwritten >= io.DEFAULT_BUFFER_SIZE:
                unwritten = 0
                raise
        else:
            if "\n" in text or "\r" in text:
                unwritten = 0
        return len(text)

    stream.write = write_quietly  # type: ignore[method-assign]
