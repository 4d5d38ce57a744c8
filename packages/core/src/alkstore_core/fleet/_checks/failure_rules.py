"""Classify the failures of one task, queue or outbox. Nothing here reads the store or a clock."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from alkstore_core._state.raised import RECENT_S
from alkstore_core._state.statistics.history import Totals
from alkstore_core._state.statistics.minutes import HOUR, MINUTE
from alkstore_core._state.statistics.setbacks import KEEP_S, NO_ERROR, RECOVERED, SUPERVISOR, merged
from alkstore_core.fleet._checks.failure_facts import (
    FAILING_AFTER,
    find_period,
    passed,
    start_of,
    total_of,
)
from alkstore_core.fleet._checks.worker_rules import find_bad_workers

if TYPE_CHECKING:
    from collections.abc import Mapping

    from alkstore_core._state.statistics.setbacks import Failures
    from alkstore_core.fleet._checks.failure_facts import Facts, FailingPeriod
    from alkstore_core.fleet._checks.worker_rules import BadWorker

MANY_RETRIES: Final = 100
DEATH_RATES: Final = ((5 * MINUTE, 0.001), (15 * MINUTE, 0.1))
"""Deaths are rare unless they are at most so many seconds apart, and exceed this share of jobs."""

Cause = Literal["errors", "deaths", "outage", "claims", "expected", "unknown"]
"""Why attempts fail. Only the first four are certainly faults.

* `errors`: the function does not expect them.
* `deaths`: most jobs die, whatever the function expects.
* `outage`: the task has stopped succeeding, and many jobs wait.
* `claims`: one job keeps losing its claim, and its workers may not live to report that.
* `expected`: the function asks for retries, or catches the failures of its steps.
* `unknown`: no worker has described them, or most jobs have yet to end.
"""


class Failing(NamedTuple):
    """Most attempts fail, or most jobs that end are dead."""

    cause: Cause
    is_warning: bool
    since: int
    period: FailingPeriod
    unit: Literal["attempts", "jobs that ended", "attempts at one job"]


class Dying(NamedTuple):
    """Jobs keep dying, however many others succeed."""

    since: int
    at: int
    jobs: int
    example: str


class Verdict(NamedTuple):
    """What is wrong with a task, queue or outbox."""

    failing: Failing | None
    dying: Dying | None
    bad_workers: list[BadWorker]


def classify(facts: Facts) -> Verdict:
    """Decide whether work keeps failing, and whether particular workers cause that."""
    failing = _find_failing(facts)
    if (lost := facts.restarts) and not (failing and failing.is_warning):
        has_lasted = lost.last - lost.first >= facts.max_age
        failing = Failing("claims", has_lasted, lost.first, lost, "attempts at one job")
    dying = None if failing and failing.is_warning else _find_dying(facts)
    return Verdict(failing, dying, find_bad_workers(facts))


def _find_failing(facts: Facts) -> Failing | None:
    minutes = facts.recent
    of_attempts = find_period(minutes, facts.running)
    # Workflows can pass many waits and still all die.
    jobs = {at: Totals(succeeded=each.succeeded, failed=each.dead) for at, each in minutes.items()}
    of_jobs = find_period(jobs, 0)
    if not (period := of_attempts or of_jobs):
        return None
    report = _report_of(facts, period)
    at = report.at if report else min(period.last + MINUTE - 1, facts.now)
    if not _goes_on(facts, report, at):
        return None
    cause: Cause
    # Workflows that wait for days can die long before the first of them succeeds.
    if of_jobs and of_jobs.failed > facts.waiting:
        cause = "deaths"
    elif not (report and of_attempts):
        cause = "unknown"
    elif not report.is_expected:
        cause = "errors"
    else:
        cause = "outage" if _is_outage(facts, report) else "expected"
    since = start_of(period, minutes, report.since if report else at, at)
    is_warning = cause not in {"expected", "unknown"} and at - since >= facts.max_age
    unit: Final = "attempts" if of_attempts else "jobs that ended"
    return Failing(cause, is_warning, since, period, unit)


def _report_of(facts: Facts, period: FailingPeriod) -> Failures | None:
    """Return what is known of the latest failures, or `None` if only their minute is."""
    report = merged([each for each in facts.reports if each.process != SUPERVISOR])
    if not (report and report.is_expected):  # A crash does not turn the earlier polls into errors.
        report = merged(facts.reports)
    # A minute counts what was written in it, which can be a little later than the failure.
    return report if report and report.at >= period.last - MINUTE else None


def _goes_on(facts: Facts, report: Failures | None, at: int) -> bool:
    """Return false if the jobs have recovered or are gone, or if their last death is past."""
    if report and report.successes >= RECOVERED:
        return False
    if facts.retrying:
        return True
    if facts.now - at >= RECENT_S:
        return False
    if report is None:
        return True
    if report.is_final:
        return not report.successes or facts.now - at < MINUTE
    return not report.successes and bool(facts.due or facts.running)


def _is_outage(facts: Facts, report: Failures) -> bool:
    """Return whether many jobs wait, and the task has gone unusually long without a success."""
    history = facts.history
    successes = sum(each.succeeded for each in history.values())
    if facts.retrying + facts.due < MANY_RETRIES or successes < RECOVERED or report.successes:
        return False
    last_success = max(at for at, each in history.items() if each.succeeded)
    # The worker knows the second, but it may have started later or missed another's success.
    later = (at + MINUTE - 1 for at, each in history.items() if each.failed and at > last_success)
    first_failure = min(later, default=report.at)
    is_exact = last_success - MINUTE < report.since <= first_failure
    lasted = report.at - (max(report.since, last_success) if is_exact else first_failure)
    if lasted < facts.max_age:
        return False
    earlier = total_of(each for at, each in history.items() if at < last_success)
    if earlier.failed >= successes:  # It polls.
        oldest = min(at for at, each in history.items() if each.failed or each.succeeded)
        is_cut_off = facts.now - oldest > 24 * HOUR and not history[oldest].succeeded
        is_daily = facts.now - last_success > 12 * HOUR
        return not (is_cut_off and is_daily) and lasted > 2 * _longest_wait(history)
    # In a first batch of polls, a few may succeed at once.
    before = successes - sum(each.successes_between for each in facts.reports)
    return max(earlier.succeeded, before) >= RECOVERED


def _longest_wait(history: Mapping[int, Totals]) -> int:
    """Return the most seconds that have passed between a failure and the next success."""
    longest, first_failure = 0, None
    for at in sorted(history):
        if history[at].succeeded and first_failure is not None:
            longest, first_failure = max(longest, at - first_failure), None
        elif history[at].failed and first_failure is None:
            first_failure = at
    return longest


def _find_dying(facts: Facts) -> Dying | None:
    if facts.dead == 0:
        return None
    reported = [(b, a, n, each.example) for each in facts.deaths for a, b, n in each.times]
    # These are judged apart, because some of them may have been reported too.
    exhausted = [(at, at, 1, NO_ERROR) for at in facts.exhausted]
    # An application's own claim loop counts no successes, so a high share would mean nothing.
    is_counted = any(each.started or each.failed for each in facts.history.values())
    rates = DEATH_RATES if is_counted else DEATH_RATES[:1]
    for rows in filter(None, (reported, exhausted)):
        for gap, share in rates:
            if dying := _steady_deaths(facts, sorted(rows, reverse=True), gap, share):
                return dying
    return None


def _steady_deaths(
    facts: Facts, rows: list[tuple[int, int, int, str]], gap: int, share: float
) -> Dying | None:
    """Return the latest deaths that are at most `gap` seconds apart, unless they are too few."""
    at, since, _, example = rows[0]
    count, longest_gap, minutes = 0, 0, set[int]()
    for last, first, number, _ in rows:
        if since - last > gap or facts.now - last > KEEP_S:
            break
        longest_gap = max(longest_gap, since - last)
        since, count = min(since, first), count + number
        minutes.update((first // MINUTE, last // MINUTE))
    has_ended = facts.now - at > min(gap, max(facts.max_age, MINUTE, 2 * longest_gap))
    # Two short bursts can span `max_age` too.
    is_spread = len(minutes) >= min(FAILING_AFTER, facts.max_age // MINUTE)
    has_lasted = at - since >= facts.max_age and is_spread
    total = total_of(each for minute, each in facts.history.items() if minute > since - MINUTE)
    is_rare = count < FAILING_AFTER or count <= share * (count + passed(total, facts.running))
    return Dying(since, at, count, example) if has_lasted and not (has_ended or is_rare) else None
