"""Convert a `datetime`, or text such as `"2026-01-31 12:00"`, to Unix seconds.

`parse_time` reads every time that a person types.
"""

from __future__ import annotations

import re
from datetime import UTC, date, datetime, time, timedelta, timezone
from typing import TYPE_CHECKING, Final

from alkstore_core.errors import InvalidArgument
from alkstore_core.support.durations import (
    check_length,
    parse_duration,
    whole_seconds,
)
from alkstore_core.support.quoting import quoted

if TYPE_CHECKING:
    from datetime import tzinfo

MONTHS: Final = (
    *("JANUARY", "FEBRUARY", "MARCH", "APRIL", "MAY", "JUNE"),
    *("JULY", "AUGUST", "SEPTEMBER", "OCTOBER", "NOVEMBER", "DECEMBER"),
)

_SECOND: Final = timedelta(seconds=1)
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_LONGEST_S: Final = timedelta.max.days * 86_400
_EXAMPLE: Final = "write Unix seconds, or a time such as 2026-01-31 12:00 (UTC by default)"

# `datetime.fromisoformat` would read `12.30` as 12:00:00.3 and `2026-01-31+01:00` as one o'clock,
# and what it accepts depends on the version of Python. The patterns match text in upper case.
_TIME: Final = r"""(?ax)
    (?: (?P<year>\d{4}) [-/.] (?P<month>\d\d?) [-/.] (?P<day>\d\d?)
      | (?P<iso> \d{8} | \d{4}-W\d\d(?:-\d)? | \d{4}W\d\d\d? )
    )
    (?: (?P<separator> ,?\ | [^\d+] ) (?P<clock> \d\d?(?::\d\d){,2} | \d{4} | \d{6} )
        (?: (?: (?<=:\d\d:\d\d) | (?<=\d{6}) ) [.,] (?P<fraction>\d+) )?
        (?: \ ? (?P<half>[AP]M) )?
        (?: \ ? (?P<sign>[+-]) (?P<offset> \d\d?(?::[0-5]\d){,2} | \d\d(?:[0-5]\d){1,2} ) )?
    )?
    (?(sign) | (?P<z>\ ?Z)? )
    (?: \ ? (?: (?P<utc>UTC|GMT) (?:\ \([^()]*\))?
              | (?P<zone> [A-Z]{2}[A-Z_/]* (?:[+-][\d:]+)? )
    ) )?
"""
_NAMED_MONTH: Final = (
    r"(?a)^(?:(?:MON|TUE|WED|THU|FRI|SAT|SUN)[A-Z]*,? )?"
    r"(?:(\d\d?)[ -]([A-Z]{3,})|([A-Z]{3,}) (\d\d?),?)[ -](\d{4})\b"
)


def parse_time(text: str, zone: tzinfo = UTC) -> float | datetime:
    """Read Unix seconds, or a date with an optional time and offset. Without one, it is in `zone`.

    Raises:
        ValueError: The text has no single meaning. The message gives the cause and the fix, but
            does not quote the text.

    """
    check_length(text)
    text = " ".join(text.upper().split())
    # As Unix seconds, these digits would be in 1973 or earlier, or after the year 7990.
    if digits := re.fullmatch(r"(?a)(\d{8})|((?:19|20)\d{6})(\d{4}|\d{6})", text):
        text = " ".join(filter(None, digits.groups()))
    elif re.fullmatch(r"(?a)\d{1,19}(\.\d+)?", text):
        return _unix_seconds(text)
    found = re.fullmatch(_TIME, re.sub(_NAMED_MONTH, _year_first, text))
    if found is None:
        if re.match(r"\d\d?[-/.]\d\d?[-/.]\d\d", text):
            raise ValueError("the day and month could be in either order; write 2026-01-31")
        raise ValueError(_EXAMPLE)
    if found["zone"]:
        raise ValueError("a zone's name can have several meanings; use an offset such as +01:00")
    if _has_ambiguous_hyphen(found):
        raise ValueError(
            "the last number could be part of the time or an offset; write 09:05 or 09:00-05:00"
        )
    try:
        return _moment(found, zone)
    except (ValueError, OverflowError):
        raise ValueError(f"that day or time does not exist; {_EXAMPLE}") from None


def _has_ambiguous_hyphen(found: re.Match[str]) -> bool:
    """Return whether the offset may be minutes or seconds, as in a file named `…_09-05`.

    After a `T`, ISO 8601 defines it as an offset. Both readings of `09-00` give the same time.
    """
    if not found["offset"] or found["separator"] == "T":
        return False
    written = found.string[found.start("clock") : found.end("offset")]
    return bool(re.fullmatch(r"\d{1,4}-\d\d?", written) and int(found["offset"]))


def _unix_seconds(text: str) -> float:
    number = float(text) if "." in text else int(text)
    if number and not re.match(r"\d{9}", text):
        raise ValueError("it is too small for Unix seconds; write a date such as 2026-01-31")
    # A number such as 9999999999999 stays valid, because scripts use it for "never".
    if re.match(r"[1-4]\d{12}|\d{19}", text):
        raise ValueError("it looks like milliseconds or a smaller unit; write Unix seconds")
    return number


def _year_first(found: re.Match[str]) -> str:
    """Rewrite `WED, 4 MAR 2026` or `MARCH 4, 2026` as `2026-3-4`."""
    day, name = found[1] or found[4], found[2] or found[3]
    months = [number for number, month in enumerate(MONTHS, 1) if month.startswith(name)]
    return f"{found[5]}-{months[0]}-{day}" if months else found[0]


def _moment(found: re.Match[str], zone: tzinfo) -> datetime:
    if found["iso"]:
        day = date.fromisoformat(found["iso"])
    else:
        day = date(*map(int, found.group("year", "month", "day")))
    hour, minute, second = _fields(found["clock"])
    microsecond = int((found["fraction"] or "")[:6].ljust(6, "0"))
    if found["half"]:
        if hour not in range(1, 13):
            raise ValueError
        hour = hour % 12 + 12 * (found["half"] == "PM")
    if (hour, minute, second, microsecond) == (24, 0, 0, 0):
        day, hour = day + timedelta(days=1), 0
    if any(found.group("offset", "z", "utc")):
        hours, minutes, seconds = _fields(found["offset"])
        ahead = timedelta(hours=hours, minutes=minutes, seconds=seconds)
        zone = timezone(-ahead if found["sign"] == "-" else ahead)
    return datetime.combine(day, time(hour, minute, second, microsecond), zone)


def _fields(clock: str | None) -> list[int]:
    """Return the hours, minutes and seconds of `9`, `9:30` or `093000`."""
    return [*map(int, re.findall(r"\d\d?", clock or "")), 0, 0, 0][:3]


def parse_typed_time(text: str, zone: tzinfo = UTC) -> float | datetime:
    """Read a time as `parse_time` does, with `today` or `yesterday` in place of its date.

    The words abbreviate what a person would type, so they follow the calendar of this machine.
    """
    if found := re.match(r"\s*(today|yesterday)(?=,?\s|$)", lowered := text.lower()):
        day = datetime.now(zone).date() - timedelta(days=1 if found[1] == "yesterday" else 0)
        text = f"{day}{lowered[found.end() :]}"
    return parse_time(text, zone)


def parse_past_time(text: str, zone: tzinfo = UTC) -> float | datetime | timedelta:
    """Read a time like `parse_typed_time`, or a `timedelta` before now: `7d`, `7d ago` or `now`.

    Raises:
        ValueError: As for `parse_time`.

    """
    check_length(text)
    ago = "0s" if text.strip().lower() == "now" else re.sub(r"(?i) ago$", "", text.strip())
    ago = re.sub(r"(?<=[0-9])(?<!\b0),(?=[0-9]{3} d)", "", ago)  # The tools print `1,200 d ago`.
    # A duration needs a unit here: `90` could be Unix seconds, and `12:00:00` a time of day.
    if isinstance(whole_seconds(ago), int) and not re.match(r"\d+:", ago):
        return timedelta(seconds=min(parse_duration(ago), _LONGEST_S))
    if re.match(r"(?i)-?(P\d|[\d.,]+ ?[a-z])", ago) and not re.search(r"\d{4}", ago):
        parse_duration(ago)  # It has no year, so report why it is not a duration.
    try:
        return parse_typed_time(text, zone)
    except ValueError as error:
        raise ValueError(f"{error}, or 7d for seven days ago") from None


def checked_time(what: str, value: float | datetime | str | None) -> float | datetime | None:
    """Parse the argument named `what` if it is text, or raise `InvalidArgument`."""
    if not isinstance(value, str):
        return value
    try:
        return parse_time(value)
    except ValueError as error:
        raise InvalidArgument(f"{what} must be a time, not {quoted(value)}: {error}") from None


def datetime_of(seconds: float) -> datetime:
    """Convert Unix seconds to an aware datetime, limited to the years from 1970 to 9999."""
    return _EPOCH + timedelta(seconds=min(max(seconds, 0), 253_402_300_799))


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
