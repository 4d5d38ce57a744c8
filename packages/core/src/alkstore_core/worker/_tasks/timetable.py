"""The run times of a periodic task."""

from __future__ import annotations

import itertools
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Final
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from cronsim import CronSim, CronSimError

if TYPE_CHECKING:
    from collections.abc import Iterator

ON_TIME_S: Final = 60
"""An occurrence that is at most this late counts as due, not as missed."""

_ALIASES: Final = {
    "@hourly": "0 * * * *",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@weekly": "0 0 * * 0",
    "@monthly": "0 0 1 * *",
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
}
_FIELDS: Final = 5


class Timetable:
    """A cron expression in a time zone, or an interval in seconds aligned to the Unix epoch.

    Raises:
        ValueError: The expression or the time zone is invalid.

    """

    def __init__(self, when: str | int, timezone: str, catch_up: int) -> None:
        try:
            self._zone = ZoneInfo(timezone)
        except (ZoneInfoNotFoundError, ValueError, OSError):
            raise ValueError(
                f"unknown time zone {timezone!r}; use an IANA name such as 'Europe/Berlin'"
            ) from None
        self._when = when
        self._catch_up = catch_up
        self.spec: str = f"every {when} s"
        if isinstance(when, str):
            self.spec = f"{when} ({timezone})"
            self._when = _ALIASES.get(when, when)
            invalid = f"invalid cron expression {when!r}"
            if len(self._when.split()) != _FIELDS:
                raise ValueError(f"{invalid}: expected minute, hour, day, month and weekday")
            try:
                self.next_after(0)
            except (CronSimError, StopIteration) as error:
                raise ValueError(f"{invalid}: {str(error) or 'it never matches'}") from None

    def next_after(self, moment: int) -> int:
        """Return the first run time after a Unix time."""
        return next(self._after(moment))

    def due(self, last: int, now: int) -> list[int]:
        """Return the run times after `last` to enqueue now: at most `catch_up`, the latest ones."""
        wanted, span = max(self._catch_up, 1), ON_TIME_S
        while True:
            # Search backwards in growing spans, so that a long downtime costs no more.
            start = max(last, now - span)
            times = list(itertools.takewhile(lambda time: time <= now, self._after(start)))
            if len(times) >= wanted or start == last or not self._catch_up:
                return times[-wanted:]
            span *= 4

    def _after(self, moment: int) -> Iterator[int]:
        if isinstance(self._when, int):
            yield from itertools.count(moment - moment % self._when + self._when, self._when)
            return
        start = datetime.fromtimestamp(moment, self._zone)
        # A schedule for every hour follows real time. Any other names times on the wall clock,
        # which cronsim would skip or repeat if the minute or the hour began with `*`.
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
