"""Parse the schedule of a periodic task or task schedule, and compute its run times.

Cron expressions and time zone names are first rewritten in the spelling that the parsers accept.
Text that is already valid stays as it is, because workers store and compare it.
"""

from __future__ import annotations

import functools
import itertools
import re
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Final
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError, available_timezones

from cronsim import CronSim, CronSimError

from alkstore_core.support.quoting import quoted
from alkstore_core.support.times import MONTHS

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

ON_TIME_S: Final = 60
"""A scheduled run that is at most this many seconds late counts as on time, not as missed."""

RUNS_AT_ONCE: Final = 1000
"""The most runs of one schedule per transaction, which must end before its lease does."""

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


def spec_of(when: str | int, timezone: str) -> str:
    """Describe a schedule as text. Workers store and compare this text, so it must not change."""
    return f"{when} ({timezone})" if isinstance(when, str) else f"every {when} s"


class Timetable:
    """A cron expression in a time zone, or an interval in seconds aligned to the Unix epoch.

    Raises:
        ValueError: The expression or the time zone is invalid.

    """

    def __init__(self, when: str | int, timezone: str, catch_up: int) -> None:
        self._zone = find_zone(timezone)
        self.when: str | int = standard_cron(when) if isinstance(when, str) else when
        self.timezone: str = self._zone.key
        self.catch_up: int = catch_up
        self.checked_at: int | None = None
        """The Unix time at which this process last had no due run of the periodic task left."""
        self.spec: str = spec_of(self.when, self.timezone)
        self._when = self.when
        if isinstance(self.when, str):
            self._when = ALIASES.get(self.when, self.when)
            invalid = f"invalid cron expression {quoted(when)}"
            if len(self._when.split()) != FIELDS:
                raise ValueError(f"{invalid}: expected minute, hour, day, month and weekday")
            try:
                self.next_after(0)
            except (CronSimError, StopIteration) as error:
                raise ValueError(f"{invalid}: {str(error) or 'it never matches'}") from None

    def next_after(self, moment: int) -> int:
        """Return the first run time after a Unix time."""
        return next(self._after(moment))

    def due(self, last: int, now: int) -> list[int]:
        """Return the run times after `last` that should be enqueued at `now`.

        At most the latest `catch_up` times are returned. With `catch_up=0`, a time is returned only
        if it is at most `ON_TIME_S` late.
        """
        wanted, span = max(self.catch_up, 1), ON_TIME_S
        while True:
            # Search backwards from `now` in growing spans, so that the cost does not depend on the
            # length of the downtime.
            start = max(last, now - span)
            times = list(itertools.takewhile(lambda time: time <= now, self._after(start)))
            if len(times) >= wanted or start == last or not self.catch_up:
                return times[-wanted:]
            span *= 4

    def _after(self, moment: int) -> Iterator[int]:
        if isinstance(self._when, int):
            yield from itertools.count(moment - moment % self._when + self._when, self._when)
            return
        start = datetime.fromtimestamp(moment, self._zone)
        # If the hour field matches every hour, iterate over timezone-aware times. Otherwise match
        # naive local times and convert them afterwards: at a daylight saving change, cronsim would
        # skip or repeat a run if the minute or hour field begins with `*`.
        hourly = self._when.split()[1] in {"*", "*/1"}
        for local in CronSim(self._when, start if hourly else start.replace(tzinfo=None)):
            time = int(local.timestamp()) if hourly else self._first_at(local)
            if time > moment:
                moment = time
                yield time

    def _first_at(self, wall: datetime) -> int:
        """Return the first Unix time at which the wall clock shows this time or a later one."""
        while True:
            time = int(wall.replace(tzinfo=self._zone, fold=0).timestamp())
            if datetime.fromtimestamp(time, self._zone).replace(tzinfo=None) == wall:
                return time
            wall += timedelta(minutes=1)


@functools.lru_cache(maxsize=1024)
def timetable_for(spec: str, catch_up: int) -> Timetable:
    """Parse the text that `spec_of` returns, or raise `ValueError`."""
    if spec.startswith("every "):
        return Timetable(int(spec.split()[1]), "UTC", catch_up)
    cron, _, zone = spec.removesuffix(")").rpartition(" (")
    return Timetable(cron, zone, catch_up)


@functools.lru_cache(maxsize=256)
def plan(spec: str, catch_up: int, last: int, now: int) -> tuple[Sequence[int], int]:
    """Return the run times after `last` to enqueue at `now`, and the run time that follows them.

    The result is cached because many schedules have the same run times.
    """
    timetable = timetable_for(spec, catch_up)
    times = timetable.due(last, now)
    if len(times) > RUNS_AT_ONCE:
        return times[:RUNS_AT_ONCE], times[RUNS_AT_ONCE]
    return times, timetable.next_after(now)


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
