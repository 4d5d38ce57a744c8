"""Escape stored text so that it cannot send control sequences to the terminal."""

from __future__ import annotations

import base64
import contextlib
import copy
import io
import json
import logging
import sys
from typing import Any

from alkstore_core import CodecError, decode_payload
from alkstore_core._display.formatting import BODY_LIMIT, laid_out
from alkstore_core._display.formatting import shown as shown  # noqa: PLC0414 - used from here
from alkstore_core._state.frameworks import shown_payload
from alkstore_core.support.tracebacks import trimmed_traceback
from alkstore_core.support.urls import without_secrets


def escape_unencodable() -> None:
    """Make stdout and stderr escape the characters that their encoding lacks instead of raising."""
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            # A file that has been read from cannot be reconfigured.
            with contextlib.suppress(OSError):
                stream.reconfigure(errors="backslashreplace")


def safe(text: str) -> str:
    """Mask the passwords in any URLs with `***`, then escape the text like `lines`."""
    return lines(without_secrets(text))


def lines(text: str) -> str:
    """Escape text like `shown`, but keep its newlines."""
    return "\n".join(map(shown, text.split("\n")))


def indented(text: str) -> str:
    """Escape text like `lines`, and indent its later lines so that none can pass for our output."""
    return lines(text).replace("\n", "\n  ")


class EscapingFormatter(logging.Formatter):
    """Escapes a log record's message and traceback like `lines`.

    It indents every line after the first, so that none can pass for a new record.
    """

    def format(self, record: logging.LogRecord) -> str:
        """Return the escaped text. Other handlers still get the record as it was."""
        # If the text is already set, a filter may have redacted it.
        if record.exc_info and not record.exc_text and (error := record.exc_info[1]) is not None:
            record = copy.copy(record)
            record.exc_text = trimmed_traceback(error).removesuffix("\n")
        return indented(super().format(record))


def payload_line(data: bytes, most: int = 200) -> str:
    """Return the start of a payload as one escaped line, for a table."""
    if not data:
        return "(too large to list)"
    # A UTF-8 character has up to four bytes. Decode one character more than is shown, so that a
    # character split by the slice never appears in the result.
    text = shown_payload(data)[: 4 * most + 4].decode(errors="backslashreplace")
    return shown(text) if len(text) <= most else f"{shown(text[:most])}…"


def payload_text(data: bytes) -> tuple[str, bool]:
    """Return a payload as indented JSON or escaped text, and whether it was truncated."""
    try:
        text, cut = laid_out(shown_payload(data))
    except CodecError as error:
        head = data[:BODY_LIMIT].decode(errors="backslashreplace")
        return f"{error} ({len(data)} bytes): {shown(head)}", len(data) > BODY_LIMIT
    return lines(text), cut


def payload_fields(data: bytes) -> dict[str, Any]:
    """Return the `payload` field for `--json`, or `payload_base64` if it cannot be printed as JSON.

    Base64 is used for invalid JSON and for numbers that overflow a float, such as 1e999. A listing
    leaves out large payloads.
    """
    if not data:
        return {"payload_omitted": True}
    try:
        payload = decode_payload(data)
        # The JSON output nests the payload in other objects, where a very deep payload could exceed
        # the recursion limit. Try encoding it with extra nesting here, and use base64 if that
        # fails.
        json.dumps([[[[[payload]]]]], allow_nan=False)
    except (CodecError, RecursionError, ValueError):
        return {"payload_base64": base64.b64encode(data).decode()}
    return {"payload": payload}
