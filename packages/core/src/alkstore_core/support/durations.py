"""Convert `timedelta` and `datetime` arguments to seconds.

Other values pass through unchanged, for the caller to validate.
"""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Final

from alkstore_core.errors import InvalidArgument

_SECOND: Final = timedelta(seconds=1)
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)


def to_seconds(value: float | timedelta) -> float:
    """Convert a duration to seconds, keeping fractions."""
    return value.total_seconds() if isinstance(value, timedelta) else value


def optional_seconds(value: float | timedelta | None) -> float | None:
    """Apply `to_seconds` unless the value is `None`."""
    return None if value is None else to_seconds(value)


def whole_seconds(value: int | timedelta) -> int:
    """Convert a duration to whole seconds, rounding up so that a short one never becomes 0."""
    if not isinstance(value, timedelta):
        return value
    seconds, fraction = divmod(value, _SECOND)
    return seconds + bool(fraction)


def optional_whole_seconds(value: int | timedelta | None) -> int | None:
    """Apply `whole_seconds` unless the value is `None`."""
    return None if value is None else whole_seconds(value)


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
