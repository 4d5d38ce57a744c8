"""Write each line that a job prints at once, because a kill would lose what Python buffers."""

from __future__ import annotations

import contextlib
import io
import sys

from alkstore_core.cli._errors import NotWritten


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
