"""Convert `timedelta` and `datetime` arguments, and text such as `"5m"`, to seconds.

Other values pass through unchanged, for the caller to validate.
"""

from __future__ import annotations

import math
import re
from datetime import UTC, datetime, timedelta
from typing import Any, Final, cast

from alkstore_core.errors import InvalidArgument
from alkstore_core.support.quoting import quoted

_SECOND: Final = timedelta(seconds=1)
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)

# Only lower case, because `M` could mean months.
_UNITS: Final = {
    name: seconds
    for names, seconds in (
        ("s sec secs second seconds", 1),
        ("m min mins minute minutes", 60),
        ("h hr hrs hour hours", 3600),
        ("d day days", 86_400),
        ("w week weeks", 604_800),
    )
    for name in names.split()
} | {"ms": 0.001}
_PART: Final = re.compile(r" *([0-9]{1,12}(?:\.[0-9]{1,9})?) *([a-z]{1,7}) *")
_TEXT: Final = re.compile(f"(?:{_PART.pattern}){{1,6}}+")


def _parsed(text: str) -> Any:
    """Return the seconds in text such as `"90s"` or `"1h 30m"`, or else the text itself."""
    parts = _PART.findall(text) if _TEXT.fullmatch(text) else []
    if not parts or any(unit not in _UNITS for _, unit in parts):
        return text
    return round(sum(float(number) * _UNITS[unit] for number, unit in parts), 6)


def check_duration_text(what: str, value: object) -> None:
    """Raise `InvalidArgument` if the argument named `what` is text but not a duration."""
    if isinstance(value, str) and _parsed(value) is value:
        raise InvalidArgument(
            f"{what} must be seconds, a timedelta or text such as '90s', '5m' or '1h30m', not "
            f"{quoted(value)}"
        )


def to_seconds(value: float | timedelta | str) -> float:
    """Convert a duration to seconds, keeping fractions."""
    if isinstance(value, str):
        return cast("float", _parsed(value))
    return value.total_seconds() if isinstance(value, timedelta) else value


def optional_seconds(value: float | timedelta | str | None) -> float | None:
    """Apply `to_seconds` unless the value is `None`."""
    return None if value is None else to_seconds(value)


def whole_seconds(value: int | timedelta | str) -> int:
    """Convert a duration to whole seconds, rounding up so that a short one never becomes 0."""
    if isinstance(value, str):
        parsed = _parsed(value)
        return cast("int", value if parsed is value else math.ceil(parsed))
    if not isinstance(value, timedelta):
        return value
    seconds, fraction = divmod(value, _SECOND)
    return seconds + bool(fraction)


def round_up(value: Any) -> Any:
    """Round a float or a `timedelta` up to whole seconds. The caller validates the result."""
    if isinstance(value, float) and math.isfinite(value):
        return math.ceil(value)
    return whole_seconds(value)


def optional_whole_seconds(value: int | timedelta | str | None) -> int | None:
    """Apply `whole_seconds` unless the value is `None`."""
    return None if value is None else whole_seconds(value)


def parse_time(text: str) -> datetime:
    """Read a time in ISO 8601, in UTC by default, or as the status page prints it.

    Raises:
        ValueError: The text is no such time.

    """
    moment = datetime.fromisoformat(re.sub(r" UTC( \([^()]*\))?$", "", text.strip()))
    return moment if moment.tzinfo else moment.replace(tzinfo=UTC)


def unix_time(what: str, value: int | datetime, *, round_up: bool) -> int:
    """Convert the argument named `what` to whole Unix seconds.

    Raises:
        InvalidArgument: the datetime is naive.

    """
    if not isinstance(value, datetime):
        return value
    if value.utcoffset() is None:
        detail = f"{what} has no time zone: pass an aware datetime, such as datetime.now(UTC)"
        raise InvalidArgument(detail) from ValueError(detail)
    elapsed = value - _EPOCH
    return whole_seconds(elapsed) if round_up else elapsed // _SECOND
