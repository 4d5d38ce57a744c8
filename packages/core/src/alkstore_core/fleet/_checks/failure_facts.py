"""What is known about the failures of one task, queue or outbox, and when they began."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from attrs import frozen

from alkstore_core._state.statistics.history import Totals
from alkstore_core._state.statistics.minutes import MINUTE
from alkstore_core._state.statistics.setbacks import KEEP_S, RECOVERED

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence

    from alkstore_core._state.statistics.setbacks import Deaths, Failures

FAILING_AFTER: Final = 5
"""Fewer failed attempts are probably a passing fault."""
FAILURES_PER_SUCCESS: Final = 1.5
"""More than this are "most attempts". If each job fails once, failures lead by those in backoff."""
STEADY: Final = 20
"""Fewer failures with a success between them may be unrelated."""


@frozen(kw_only=True)
class Facts:
    """Everything that `classify` looks at. The numbers of jobs are those of the stored queue."""

    now: int
    max_age: int
    history: Mapping[int, Totals]
    """The counts of all workers, by minute."""
    reports: Sequence[Failures] = ()
    """One for each worker that describes its failures, which older ones do not."""
    deaths: Sequence[Deaths] = ()
    exhausted: Sequence[int] = ()
    """When the newest dead jobs without an error died. Their workers may have died first."""
    live: Collection[str] = ()
    """The ids of the worker processes that are running."""
    due: int = 0
    """The jobs that are ready, or whose claims have expired."""
    running: int = 0
    retrying: int = 0
    waiting: int = 0
    """The jobs that wait for anything but a retry."""
    dead: int | None = None
    """The dead jobs, or `None` if failed jobs may not be kept."""
    restarts: FailingPeriod | None = None
    """The earlier attempts of a claimed job, if they are many and all their claims have expired."""

    @property
    def recent(self) -> dict[int, Totals]:
        """The history of the time that the workers' reports cover."""
        return {at: each for at, each in self.history.items() if at >= self.now - KEEP_S}


class FailingPeriod(NamedTuple):
    """The latest minutes of a history, in which too many attempts have failed."""

    first: int
    last: int
    """The last minute with a failure."""
    failed: int
    attempts: int


def total_of(counts: Iterable[Totals]) -> Totals:
    """Add up counts."""
    total = Totals()
    for each in counts:
        total.add(each)
    return total


def passed(total: Totals, running: int) -> int:
    """Count the successes, and the runs of workflows that have reached a wait."""
    return max(total.succeeded, total.started - total.failed - running)


def find_period(
    minutes: Mapping[int, Totals], running: int, per_success: float = FAILURES_PER_SUCCESS
) -> FailingPeriod | None:
    """Go back through the minutes until successes lead, and stop where failures lead most."""
    total, period, lead, last = Totals(), None, 0.0, 0
    for minute in sorted(minutes, reverse=True):
        total.add(minutes[minute])
        last = last or (minute if total.failed else 0)
        successes = passed(total, running)
        excess = total.failed / per_success - successes
        if excess <= -RECOVERED:
            break
        if excess > lead:
            lead = excess
            period = FailingPeriod(minute, last, total.failed, total.failed + successes)
    return period if period and period.failed >= FAILING_AFTER else None


def start_of(period: FailingPeriod, minutes: Mapping[int, Totals], since: int, at: int) -> int:
    """Return when the failures began, given that one worker had no success from `since` to `at`."""
    if period.failed < min(STEADY, period.attempts):
        return max(since, period.first)
    succeeded = (m for m, each in minutes.items() if each.succeeded and m < period.first)
    is_stale = since < min(max(succeeded, default=0) + MINUTE, period.first - MINUTE)
    return min(at if is_stale else since, period.first + MINUTE - 1)
