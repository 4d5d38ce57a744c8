"""Remember a process's own part of the history, so that it can be compared with other workers."""

from __future__ import annotations

from collections import deque

from alkstore_core._state.statistics.history import Totals
from alkstore_core._state.statistics.minutes import MINUTE, is_shared
from alkstore_core._state.statistics.setbacks import KEEP_S, OWN_MINUTES


class RecentCounts:
    """For each stored queue or `shared_name`, the counts of the last minutes that have any."""

    def __init__(self) -> None:
        self._series: dict[str, deque[tuple[int, Totals]]] = {}

    def add(self, name: str, minute: int, totals: Totals) -> None:
        """Add counts to the current minute."""
        series = self._series.setdefault(name, deque(maxlen=OWN_MINUTES))
        if not series or series[-1][0] != minute:
            series.append((minute, Totals()))
        series[-1][1].add(totals)

    def prune(self, now: int) -> None:
        """Forget the names that have been idle for a long time."""
        self._series = {k: each for k, each in self._series.items() if now - each[-1][0] <= KEEP_S}

    def rows(self, name: str) -> list[tuple[int, ...]]:
        """Return the value of `Failures.minutes`."""
        series = self._series.get(name, ())
        return [(at, each.succeeded, each.failed, each.dead, each.started) for at, each in series]

    def summary(self, now: int) -> dict[str, int]:
        """Return the successes and failures of all queues in the last `OWN_MINUTES`."""
        queues = (series for name, series in self._series.items() if not is_shared(name))
        recent = [
            each for series in queues for at, each in series if now - at < OWN_MINUTES * MINUTE
        ]
        return {
            "succeeded": sum(each.succeeded for each in recent),
            "failed": sum(each.failed for each in recent),
        }
