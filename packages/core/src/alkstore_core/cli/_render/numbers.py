"""Format numbers and times for display."""

from __future__ import annotations

from datetime import UTC, datetime

from rich.text import Text

from alkstore_core._display.formatting import age as age  # noqa: PLC0414 - used through this module
from alkstore_core._display.formatting import some as some  # noqa: PLC0414 - as above


def until(moment: int, now: int) -> str:
    """Format a time relative to now, such as `in 5m` or `2h ago`."""
    return f"in {age(moment - now)}" if moment >= now else f"{age(now - moment)} ago"


def iso_time(moment: int | None) -> str:
    """Format a Unix time as ISO 8601, as a number if out of range, or `-` for `None`."""
    if moment is None:
        return "-"
    try:
        return datetime.fromtimestamp(moment, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    except (ValueError, OverflowError, OSError):
        return str(moment)


def count(number: int, style: str = "") -> Text:
    """Format a count, dimming it if it is zero."""
    return Text(f"{number:,}", style=style if number else "dim")


def rate(per_second: float | None) -> Text:
    """Format a signed change per second, or `-` if it is unknown."""
    if per_second is None:
        return Text("-", style="dim")
    if abs(per_second) < 0.05:  # noqa: PLR2004 - rounds to 0.0.
        return Text("0", style="dim")
    digits = 0 if abs(per_second) >= 100 else 1  # noqa: PLR2004 - three digits are enough.
    return Text(f"{per_second:+,.{digits}f}")
