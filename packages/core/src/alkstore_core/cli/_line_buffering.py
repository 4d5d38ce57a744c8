"""Write each line that a job prints at once, because a kill would lose what Python buffers."""

from __future__ import annotations

import contextlib
import io
import sys


def buffer_by_line() -> None:
    """Make the standard streams line-buffered, even if they are files or pipes."""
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
    """Leave write errors to `flush`, or a closed pipe would fail every job that prints."""
    write = stream.write

    def write_quietly(text: str, /) -> int:
        with contextlib.suppress(OSError):
            write(text)
        return len(text)

    stream.write = write_quietly  # type: ignore[method-assign]
