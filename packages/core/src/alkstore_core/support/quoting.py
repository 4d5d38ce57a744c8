"""Limit how much of a value an error message or a log record repeats."""

from __future__ import annotations

from typing import Final

QUOTED_LENGTH: Final = 80

TEXT_LENGTH: Final = 4096
"""The most characters of an error message, or of one value in a log record."""

_NOTE_LENGTH: Final = 40
"""The room that is left for the note on what was omitted."""


def quoted(value: object) -> str:
    """Return the `repr` of a value, or only its start if it is long."""
    text = repr(value[:QUOTED_LENGTH] if isinstance(value, str | bytes) else value)
    return text if len(text) <= QUOTED_LENGTH else f"{text[:QUOTED_LENGTH]}..."


def shortened(text: str) -> str:
    """Return a text without its middle if it is long. The end of an error often has the remedy."""
    if (excess := len(text) - TEXT_LENGTH) <= 0:
        return text
    end = TEXT_LENGTH // 2 - _NOTE_LENGTH
    return f"{text[: TEXT_LENGTH // 2]} [{excess + _NOTE_LENGTH} characters omitted] {text[-end:]}"
