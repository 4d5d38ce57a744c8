"""Tell from the history whether a queue's backlog grows or drains, and what to do about it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._display.formatting import age
from alkstore_core._state.statistics.history import read_series
from alkstore_core._state.statistics.minutes import MINUTE

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from alkstore_core._state.statistics.history import Totals
    from alkstore_core.fleet._checks.scope import Scope

WINDOW_S: Final = 5 * MINUTE
"""At most the default `max_age`, so that the batch which began a backlog is not seen as growth."""
SHORTEST_S: Final = 90
NOISE: Final = 0.05
"""A backlog is steady if it has changed by no more than this share of the jobs that have run."""


class Trend(NamedTuple):
    """How the number of a queue's ready jobs has changed."""

    ready: int
    per_minute: float
    is_moving: bool
    """Whether jobs have run without failing."""

    def __str__(self) -> str:
        backlog, speed = f"its backlog of {self.ready:,}", abs(self.per_minute)
        if not speed:
            return f"{backlog} is steady"
        rate = f"{speed:,.0f} a minute" if speed >= 1 else f"{speed * 60:.0f} an hour"
        if self.per_minute > 0:
            return f"{backlog} grows by {rate}"
        left = age(max(round(self.ready / speed), 1) * MINUTE)
        return f"{backlog} drains by {rate}, and will be empty in about {left}"

    def advice(self, more_capacity: str) -> str:
        """Say when to follow the advice that would let more jobs run."""
        if not self.is_moving:
            return f"see first whether the running jobs hang or fail; if not, {more_capacity}"
        if self.per_minute < 0:
            return f"wait for it to drain; if that is too slow: {more_capacity}"
        if self.per_minute > 0:
            return (
                "see first what enqueues the jobs, since no number of workers keeps up with a task "
                f"that enqueues itself faster than it runs; if the load is real, {more_capacity}"
            )
        return f"it will not drain at this rate; {more_capacity}"


async def read_trends(scope: Scope, queues: Collection[str]) -> dict[str, Trend | None]:
    """Return the trend of each of these stored queues."""
    now = scope.seen.at
    series = await read_series(scope.records, queues, now - WINDOW_S, now) if queues else {}
    return {name: trend_of(series[name], scope.queues[name].stats.ready, now) for name in queues}


def trend_of(minutes: Mapping[int, Totals], ready: int, now: int) -> Trend | None:
    """Compare the ready jobs with the latest samples. Return `None` if those show no one trend."""
    samples = sorted((at, m.depth) for at, m in minutes.items() if m.depth and now - at < WINDOW_S)
    if len(samples) <= 1 or now - samples[0][0] < SHORTEST_S or now - samples[-1][0] > 2 * MINUTE:
        return None
    (start, first), (_, middle) = samples[0], samples[len(samples) // 2]
    ran = max(sum(each.started - each.failed for at, each in minutes.items() if at >= start), 0)
    change, noise = ready - first, max(NOISE * ran, 1)
    halves = (middle - first, ready - middle)
    if min(halves) < -noise and max(halves) > noise:
        return None  # It has turned, as after a new batch or with more workers.
    if abs(change) <= noise:
        change = 0
    if -change > 2 * ran:
        return None  # Most of the jobs that left have failed, expired or been cancelled.
    return Trend(ready, change * MINUTE / (now - start), is_moving=ran > 0)
