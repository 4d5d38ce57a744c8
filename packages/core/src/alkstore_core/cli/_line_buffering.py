"""Write each line that a job prints at once, because a kill would lose what Python buffers."""

from __future__ import annotations

import contextlib
import io
import sys


def buffer_by_line() -> None:
    """Make the standard streams line-buffered, even if they are files or pipes."""
    original = sys.__stdout__
    if isinstance(original, io.TextIOWrapper) and not (
        original.line_buffering or original.write_through
    ):
        _defer_errors(original)
    # The application's replacement for `sys.stdout` may write to the original.
    for stream in (sys.stdout, sys.stderr, original):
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
