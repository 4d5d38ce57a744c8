"""Track a worker's recent failures and snoozes, its *setbacks*, for the `Reporter`."""

from __future__ import annotations

import math
import platform
from collections import Counter, defaultdict, deque
from typing import TYPE_CHECKING, ClassVar, Final

from attrs import Factory, define, evolve

from alkstore_core._state import keys
from alkstore_core._state.statistics.history import Totals
from alkstore_core._state.statistics.minutes import MINUTE, is_shared
from alkstore_core._state.statistics.setbacks import (
    KEEP_S,
    LATE_S,
    LATEST_S,
    OWN_MINUTES,
    RECOVERED,
    Deaths,
    Failures,
    Snoozes,
    error_pattern,
    setbacks_record,
)
from alkstore_core._store.records import new_id, ref_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from alkstore_core._attempts.outcomes import Setback
    from alkstore_core.spi import RecordWrite
    from alkstore_core.values import Job

SAMPLE: Final = 50
"""How many of a queue's latest setbacks are kept."""
LONG_RUN: Final = 50
"""After so many successes in a row, a failure is unrelated to the earlier ones."""
MOST: Final = 1000
"""The most failing queues, and the most snoozing jobs, that are followed."""
REPEATED: Final = 5
"""How often a job must snooze to be reported."""
LISTED: Final = 5
"""How many snoozing jobs of a queue are reported. The oldest may end before the next write."""


@define
class _Failing:
    began: float
    since: float
    at: float
    is_final: bool = True
    successes_between: int = 0
    successes: int = 0
    """The successes since the last failure, once those still in the worker's `Totals` are added."""
    latest: deque[tuple[float, Setback]] = Factory(lambda: deque(maxlen=SAMPLE))
    jobs: deque[int] = Factory(lambda: deque(maxlen=SAMPLE))
    deaths: deque[tuple[float, float, int]] = Factory(lambda: deque(maxlen=KEEP_S // MINUTE))
    """For each period of up to a minute, the times of its first and last death, and the count."""
    death_record: str = ""


@define
class _Snoozing:
    queue: str
    ref: str
    since: float
    due: float = 0
    count: int = 0
    is_postponed: bool = False


class RecentCounts:
    """For each stored queue or `shared_name`, the counts of the last minutes that have any.

    This is a process's own part of the history, so that it can be compared with other workers.
    """

    def __init__(self) -> None:
        self._series: dict[str, deque[tuple[int, Totals]]] = {}

    def add(self, name: str, minute: int, totals: Totals) -> None:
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


class Setbacks:
    """The recent failures and snoozes of one worker. Times are values of `Store.mark`."""

    supervisor: ClassVar[int | None] = None
    """The process id of this process's supervisor, if it has one."""
    serial: ClassVar[int] = 0

    def __init__(self, totals: Mapping[str, Totals]) -> None:
        self._id = new_id()
        self._totals = totals
        self._failing: dict[str, _Failing] = {}
        self._snoozing: dict[tuple[int, str], _Snoozing] = {}
        self._has_changed = False
        self.last_failure: tuple[float, str] = (-math.inf, "")
        """The time of the last failure, and the key of the last error that is stored."""

    def failed(
        self, name: str, job: Job, setback: Setback, failed_at: float, *, is_final: bool
    ) -> None:
        """Note a failed attempt of a job or a step."""
        self.last_failure = failed_at, setback.record or self.last_failure[1]
        failing, uncollected = self._failing.get(name), self._totals[name].succeeded
        if failing is None or failed_at - failing.at > KEEP_S:
            if failing is None and len(self._failing) >= MOST:
                return
            failing = self._failing[name] = _Failing(failed_at, failed_at, failed_at)
        elif (successes := failing.successes + uncollected) > 0:
            failing.since = failed_at
            failing.successes_between += successes
            if successes >= LONG_RUN:
                failing.began, failing.successes_between = failed_at, 0
        failing.at, failing.is_final, failing.successes = failed_at, is_final, -uncollected
        if not failing.jobs or failing.jobs[-1] != job.id:  # A `map` can have many failed steps.
            failing.jobs.append(job.id)
        # When many jobs fail, only some errors are stored. Sample those, to have an example.
        if setback.record or not failing.latest:
            failing.latest.append((failed_at, setback._replace(text=error_pattern(setback.text))))
        self._has_changed = True

    def died(self, name: str, setback: Setback, died_at: float) -> None:
        """Note that a job has died, after `failed`."""
        if setback.is_deliberate or not (failing := self._failing.get(name)):
            return
        first, count = died_at, 0
        if failing.deaths and died_at - failing.deaths[-1][0] < MINUTE:
            first, _, count = failing.deaths.pop()
        failing.deaths.append((first, died_at, count + 1))
        failing.death_record = setback.record or failing.death_record

    def recovered(self, name: str, setback: Setback, recovered_at: float) -> None:
        """Note that a step has succeeded after a failure."""
        if failing := self._failing.get(name):
            failing.successes += 1
            failing.latest.append((recovered_at, setback))
            self._has_changed = True

    def snoozed(self, job: Job, setback: Setback, snoozed_at: float) -> None:
        """Note that a job or one of its steps has snoozed."""
        key = job.id, setback.text
        if key not in self._snoozing and len(self._snoozing) < MOST:
            self._snoozing[key] = _Snoozing(job.queue, ref_of(job), snoozed_at)
        if snoozing := self._snoozing.get(key):
            snoozing.count += 1
            snoozing.is_postponed = setback.kind == "postponed"
            snoozing.due = snoozed_at + setback.delay
            self._has_changed |= snoozing.count >= REPEATED

    def collect(self, monotonic_now: float) -> bool:
        """Count the successes before `totals` is cleared. Return whether to write the record."""
        if not self._totals:
            return False
        for name in self._failing.keys() & self._totals.keys():
            failing, succeeded = self._failing[name], self._totals[name].succeeded
            self._has_changed |= succeeded > 0 and failing.successes < RECOVERED
            # Keep the record current after a recent failure. Readers attribute any successes that
            # it lacks to other workers.
            self._has_changed |= monotonic_now - failing.at < LATEST_S
            failing.successes += succeeded
        self._failing = {
            k: each for k, each in self._failing.items() if monotonic_now - each.at <= KEEP_S
        }
        # A snoozing job may run on other workers in between, so remember it long after it was due,
        # unless the table is full.
        keep_s = KEEP_S if len(self._snoozing) < MOST else LATE_S
        self._snoozing = {
            k: each for k, each in self._snoozing.items() if monotonic_now - each.due < keep_s
        }
        has_changed, self._has_changed = self._has_changed, False
        return has_changed

    def record(
        self, monotonic_now: float, now: int, process: str, recent: RecentCounts
    ) -> RecordWrite:
        """Build the worker's record. `now` is the store's Unix time at `monotonic_now`."""
        offset, host = now - monotonic_now, platform.node()
        failures, deaths = [], []
        for name, failing in self._failing.items():
            report = _report(name, failing, offset)
            failures.append(evolve(report, process=process, host=host, minutes=recent.rows(name)))
            if times := [(round(a + offset), round(b + offset), n) for a, b, n in failing.deaths]:
                deaths.append(Deaths(name=name, times=times, example=failing.death_record))
        queues = defaultdict(list)
        for (job_id, _), each in self._snoozing.items():
            if each.count >= REPEATED and each.due + LATE_S > monotonic_now:
                queues[each.queue].append((job_id, each))
        snoozes = [
            Snoozes(
                queue=queue,
                job_id=job_id,
                ref=each.ref,
                count=each.count,
                since=round(each.since + offset),
                due=round(each.due + offset),
                is_postponed=each.is_postponed,
                jobs=len({job_id for job_id, _ in jobs}),
            )
            for queue, jobs in queues.items()
            for job_id, each in jobs[:LISTED]
        ]
        return setbacks_record(self._id, failures, deaths, snoozes, now)


def _report(name: str, failing: _Failing, offset: float) -> Failures:
    since = min(failing.at, failing.latest[-1][0]) - LATEST_S
    latest = [each for at, each in failing.latest if at >= since]
    failed = [each for each in latest if each.kind == "failed"]
    ((pattern, count),) = Counter(each.text for each in reversed(failed or latest)).most_common(1)
    # The history does not count successful steps. The steps of a large `map` may fail often and
    # still succeed on a retry, so report a recovery if at least half as many have succeeded.
    gets_through = 2 * (len(latest) - len(failed)) >= len(failed)
    is_caught = 2 * sum(each.used for each in failed) >= len(failed)
    is_requested = 2 * sum(each.is_requested for each in failed) > len(failed)
    return Failures(
        name=name,
        since=round(failing.since + offset),
        at=round(failing.at + offset),
        successes=RECOVERED if gets_through else min(max(failing.successes, 0), RECOVERED),
        is_final=failing.is_final,
        is_expected=is_caught or is_requested,
        is_deliberate=2 * sum(each.is_deliberate for each in failed) > len(failed),
        began=round(failing.began + offset),
        successes_between=failing.successes_between,
        supervisor=Setbacks.supervisor,
        serial=Setbacks.serial,
        jobs=len(set(failing.jobs)),
        pattern=keys.digest(pattern),
        pattern_count=count,
        example=next(each.record for each in reversed(latest) if each.text == pattern),
    )
