"""Quote a value in an error message."""

from __future__ import annotations

from typing import Final

QUOTED_LENGTH: Final = 80


def quoted(value: object) -> str:
    """Return the `repr` of a value, or only its start if it is long."""
    text = repr(value[:QUOTED_LENGTH] if isinstance(value, str | bytes) else value)
    return text if len(text) <= QUOTED_LENGTH else f"{text[:QUOTED_LENGTH]}..."
