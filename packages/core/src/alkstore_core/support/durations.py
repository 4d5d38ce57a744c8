"""Convert a `timedelta`, or text such as `"5m"`, to seconds.

`parse_duration` reads every duration that a person types. The converters built on it pass invalid
values through unchanged, for the caller to validate.
"""

from __future__ import annotations

import contextlib
import functools
import math
import re
from datetime import timedelta
from typing import Any, Final, cast

from alkstore_core.errors import InvalidArgument
from alkstore_core.support.quoting import quoted

_MAX_LENGTH: Final = 200
_SECOND: Final = timedelta(seconds=1)
_UNITS: Final = {
    name: seconds
    for names, seconds in (
        ("ms msec msecs millisecond milliseconds", 0.001),
        ("s sec secs second seconds", 1),
        ("m min mins minute minutes", 60),
        ("h hr hrs hour hours", 3600),
        ("d day days", 86_400),
        ("w wk wks week weeks", 604_800),
    )
    for name in names.split()
}
_CALENDAR_UNITS: Final = r"(mo|mon|month|y|yr|year)s?"

# The patterns are compiled on first use, because most programs never need them.
_PART: Final = r"([0-9]+(?:\.[0-9]+)?|\.[0-9]+) ?([A-Za-z]+)(?:,? and |, ?| )?"
_ISO: Final = "P(?=.)(?:#Y)?(?:#M)?(?:#W)?(?:#D)?(?:T(?=.)(?:#H)?(?:#M)?(?:#S)?)?".replace(
    "#", "([0-9]+(?:[.,][0-9]+)?)"
)
_ISO_UNITS: Final = ("y", "mo", "w", "d", "h", "m", "s")


def check_length(text: str) -> None:
    """Raise `ValueError` for text that is too long to be a duration or a time."""
    if len(text) > _MAX_LENGTH:
        raise ValueError(f"it is longer than {_MAX_LENGTH} characters")


@functools.lru_cache(maxsize=256)
def parse_duration(text: str) -> float:
    """Return the seconds in text such as `90`, `1h30m`, `2 days`, `1:30:00` or `PT5M`.

    Whole numbers give an exact `int`.

    Raises:
        ValueError: The text has no single meaning. The message gives the cause and the fix, but
            does not quote the text.

    """
    check_length(text)
    text = " ".join(text.split())
    if (seconds := _number(text)) is not None and seconds >= 0:
        return seconds
    if re.match(r"-[0-9.P]", text):
        raise ValueError("a duration cannot be negative")
    return round(sum(_seconds(number, unit) for number, unit in _parts(text)), 6)


def _number(text: str) -> float | None:
    for kind in int, float:
        with contextlib.suppress(ValueError):
            if math.isfinite(number := kind(text)):
                return number
    return None


def _parts(text: str) -> list[tuple[str, str]]:
    """Split a duration into its numbers, each with its unit."""
    if iso := re.fullmatch(_ISO, text, re.IGNORECASE | re.ASCII):
        given = zip(iso.groups(), _ISO_UNITS, strict=True)
        return [(number.replace(",", "."), unit) for number, unit in given if number]
    # A TimeSpan of .NET prints as `7.02:30:00`, with the days before the dot.
    text = re.sub(r"^([0-9]+)\.(?=(?:[01][0-9]|2[0-3]):[0-9]{2}:)", r"\1d", text)
    if re.search(r"\.[0-9]+:", text):
        raise ValueError("the dot could mark days or a fraction of an hour; write 7d or 1h30m")
    # A timedelta prints as `1 day, 2:30:00`.
    text = re.sub(r"(?<=[0-9]):([0-5][0-9]):([0-5][0-9](?:\.[0-9]+)?)$", r"h\1m\2s", text)
    # `M` cannot mean months after hours or before seconds.
    text = re.sub(r"(?<=[Hh])( ?[0-9.]+ ?)M(?![A-Za-z])|M(?= ?[0-9.]+ ?[Ss])", r"\1m", text)
    if re.fullmatch(f"(?:{_PART})+(?<=[A-Za-z])", text):
        return re.findall(_PART, text)
    if re.fullmatch(r"[0-9]+:[0-9]{2}", text):
        raise ValueError("it could be hours and minutes, or minutes and seconds; write 1h30m")
    if re.search(r"[0-9],[0-9]", text):
        raise ValueError("a comma could mark decimals or thousands; write 1.5h or 1500s")
    if re.fullmatch(f"(?:{_PART})+[0-9]+", text):
        raise ValueError("the last number has no unit; write 1h30m")
    raise ValueError("write seconds, or numbers with units such as 90s, 15m, 1h30m or 7d")


def _seconds(number: str, unit: str) -> float:
    amount = float(number) if "." in number else int(number)
    if unit == "M":
        raise ValueError("M could mean minutes or months; write m for minutes")
    if size := _UNITS.get(unit.lower()):
        return amount * size
    if not re.fullmatch(_CALENDAR_UNITS, unit.lower()):
        raise ValueError(f"{quoted(unit)} is not a unit; use ms, s, m, h, d or w")
    if amount:
        raise ValueError("months and years vary in length; use days, such as 30d")
    return 0


def duration_problem(value: object) -> str:
    """Return `": "` and the cause if the value is text but not a duration, or else `""`."""
    if isinstance(value, str):
        try:
            parse_duration(value)
        except ValueError as error:
            return f": {error}"
    return ""


def check_duration_text(what: str, value: object) -> None:
    """Raise `InvalidArgument` if the argument named `what` is text but not a duration."""
    if isinstance(value, str) and (problem := duration_problem(value)):
        raise InvalidArgument(f"{what} must be a duration, not {quoted(value)}{problem}")


def to_seconds(value: float | timedelta | str) -> float:
    """Convert a duration to seconds, keeping fractions."""
    if isinstance(value, str):
        try:
            return float(parse_duration(value))
        except ValueError:
            return cast("float", value)
    return value.total_seconds() if isinstance(value, timedelta) else value


def optional_seconds(value: float | timedelta | str | None) -> float | None:
    """Apply `to_seconds` unless the value is `None`."""
    return None if value is None else to_seconds(value)


def whole_seconds(value: int | timedelta | str) -> int:
    """Convert a duration to whole seconds, rounding up so that a short one never becomes 0.

    Text needs a unit here, because the contract rejects `"1"` for a store's integer arguments.
    """
    if isinstance(value, str):
        is_number = _number(value[:_MAX_LENGTH]) is not None
        return cast("int", value if is_number else round_up(value))
    if not isinstance(value, timedelta):
        return value
    seconds, fraction = divmod(value, _SECOND)
    return seconds + bool(fraction)


def round_up(value: Any) -> Any:
    """Round a float, a `timedelta` or text up to whole seconds. The caller validates the result."""
    if isinstance(value, str):
        return value if duration_problem(value) else math.ceil(parse_duration(value))
    if isinstance(value, float) and math.isfinite(value):
        return math.ceil(value)
    return whole_seconds(value) if isinstance(value, timedelta) else value


def optional_whole_seconds(value: int | timedelta | str | None) -> int | None:
    """Apply `whole_seconds` unless the value is `None`."""
    return None if value is None else whole_seconds(value)
