"""Rewrite cron expressions and time zone names in the spelling that the parsers accept.

Text that is already valid stays as it is, because workers store and compare it.
"""

from __future__ import annotations

import functools
import re
from typing import Final
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError, available_timezones

from alkstore_core.support.quoting import quoted
from alkstore_core.support.times import MONTHS

FIELDS: Final = 5
ALIASES: Final = {
    "@hourly": "0 * * * *",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@weekly": "0 0 * * 0",
    "@monthly": "0 0 1 * *",
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
}

_WEEKDAYS: Final = ("SUNDAY", "MONDAY", "TUESDAY", "WEDNESDAY", "THURSDAY", "FRIDAY", "SATURDAY")
_LONG_NAME: Final = re.compile(r"[A-Za-z]{4,}")
_RANGE: Final = re.compile(r"([A-Z]{3}|[0-9])-([A-Z]{3}|0)(/[0-9]+)?")


def standard_cron(text: str) -> str:
    """Rewrite `@DAILY`, `?`, `monday`, `SAT-SUN` and `1, 3` in their standard spellings.

    Those are `@daily`, `*`, `MON`, `6,0` and `1,3`.
    """
    if (alias := text.strip().lower()) in ALIASES:
        return alias
    fields = re.sub(r" ?(,) ?| ([-/]) ", r"\1\2", " ".join(text.split())).split()
    if len(fields) != FIELDS:
        return " ".join(fields)
    minute, hour, day, month, weekday = fields
    day, weekday = ("*" if field == "?" else field for field in (day, weekday))
    standard = [minute, hour, day, _field(month, MONTHS, 1), _field(weekday, _WEEKDAYS, 0)]
    return text if standard == text.split() else " ".join(standard)


def find_zone(name: str) -> ZoneInfo:
    """Return the time zone with this name in any letter case, or raise `ValueError`."""
    try:
        return ZoneInfo(name)
    except (ZoneInfoNotFoundError, ValueError, OSError):
        if known := _zone_names().get(name.lower()):
            return ZoneInfo(known)
    raise ValueError(f"unknown time zone {quoted(name)}; use an IANA name such as 'Europe/Berlin'")


@functools.cache
def _zone_names() -> dict[str, str]:
    return {name.lower(): name for name in available_timezones()}


def _field(field: str, names: tuple[str, ...], first: int) -> str:
    """Shorten long names, and list the values of each range that wraps around."""
    numbers = {name[:3]: number for number, name in enumerate(names, first)}
    numbers |= {str(number): number for number in numbers.values()}

    def shorten(word: re.Match[str]) -> str:
        return next((name[:3] for name in names if name.startswith(word[0].upper())), word[0])

    def unwrap(term: str) -> str:
        match = _RANGE.fullmatch(term.upper())
        if match is None or not numbers.keys() >= {match[1], match[2]}:
            return term
        start, end, step = numbers[match[1]], numbers[match[2]], int((match[3] or "/1")[1:])
        if start <= end or not step:
            return term
        values = [*range(start, first + len(names)), *range(first, end + 1)]
        return ",".join(map(str, values[::step]))

    return ",".join(map(unwrap, _LONG_NAME.sub(shorten, field).split(",")))
