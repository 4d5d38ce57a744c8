"""Decide which workers keep failing a task that the others complete."""

from __future__ import annotations

import math
from collections import defaultdict
from typing import TYPE_CHECKING, Final, NamedTuple

from attrs import astuple, evolve

from alkstore_core._state.raised import RECENT_S
from alkstore_core._state.statistics.history import Totals
from alkstore_core._state.statistics.minutes import MINUTE
from alkstore_core._state.statistics.setbacks import OWN_MINUTES, RECOVERED
from alkstore_core.fleet._checks.failure_facts import find_period, passed, start_of, total_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from alkstore_core._state.statistics.setbacks import Failures
    from alkstore_core.fleet._checks.failure_facts import Facts, FailingPeriod

FAILURES_PER_SUCCESS: Final = 1 / 3
"""Old code may fail only those jobs that new code has enqueued, so a quarter is enough."""
DIFFERENT_JOBS: Final = 5
"""Fewer failing jobs may be at fault themselves, and return to the same worker for each retry."""
TIMES_WORSE: Final = 3
"""How many times the other workers' share of failures a bad worker has at least."""
CHANCE: Final = 1e-6
"""How unlikely its failures must be as bad luck. Every scrape tests every worker and task."""
NEARLY_ALL: Final = 0.95
LATELY: Final = 3
"""The others must still have completed jobs during so many of a bad worker's last minutes."""

_REPLACED: Final = "replaced"


class BadWorker(NamedTuple):
    """A live process that keeps failing a task."""

    report: Failures
    period: FailingPeriod
    since: int
    is_warning: bool


class _Suspect(NamedTuple):
    """A process that has failed many attempts, as all do in an outage."""

    report: Failures
    minutes: dict[int, Totals]
    period: FailingPeriod
    since: int


def find_bad_workers(facts: Facts) -> list[BadWorker]:
    """Compare each worker that fails many attempts with those that do not, in the same minutes."""
    reports = {each.process: each for each in sorted(facts.reports, key=lambda each: each.at)}
    joined = _join_replaced(reports.values(), facts)
    suspects = [one for each in joined if (one := _suspect(each, facts.now))]
    if not suspects or {*facts.live} <= {each.report.process for each in suspects}:
        return []
    others = _without(facts.recent, suspects)
    worse = [each for each in suspects if _is_worse(each, others, facts)]
    found = []
    for each in worse:
        report, since = each.report, _start_on_host(each, worse)
        has_lasted = report.at - since >= facts.max_age
        kills = total_of(each.minutes.values()).dead >= DIFFERENT_JOBS
        is_fault = (kills or not report.is_expected) and not report.is_deliberate
        # For a minute or two, this may be the first worker to meet an outage.
        is_clear = has_lasted or report.at - since > 2 * MINUTE
        is_restarting = report.process == _REPLACED and facts.now - report.at < MINUTE
        if (report.process in facts.live or is_restarting) and is_clear:
            found.append(BadWorker(report, each.period, since, has_lasted and is_fault))
    return found


def _join_replaced(reports: Iterable[Failures], facts: Facts) -> Iterator[Failures]:
    """Treat a supervisor's successive processes as one worker, if they fail nearly everything.

    With `--max-jobs`, each may run too few jobs to stand out. A process without failures has no
    report, and shows only as a gap in the serial numbers.
    """
    groups = defaultdict(list)
    for each in reports:
        if facts.now - each.at < max(RECENT_S, 2 * facts.max_age):
            groups[each.host, each.supervisor or each.process].append(each)
    for group in groups.values():
        live = [each.process for each in group if each.process in facts.live]
        minutes = defaultdict[int, Totals](Totals)
        for at, *counts in (row for each in group for row in each.minutes):
            minutes[at].add(Totals(*counts))
        total, jobs = total_of(minutes.values()), sum(each.jobs for each in group)
        is_replaced = len(group) > max(len(live), 1)
        serials = [each.serial for each in group]
        is_unbroken = len(group) >= NEARLY_ALL * (max(serials) - min(serials) + 1)
        is_total = total.failed >= NEARLY_ALL * (total.failed + total.succeeded)
        if not (is_replaced and is_unbroken and is_total):
            yield from group
            continue
        yield evolve(
            max(group, key=lambda each: each.at),
            process=live[-1] if live else _REPLACED,
            since=min(each.since for each in group),
            jobs=jobs,
            minutes=[(at, *astuple(each)) for at, each in minutes.items()],
        )


def _suspect(report: Failures, now: int) -> _Suspect | None:
    if now - report.at >= (MINUTE if report.successes >= RECOVERED else RECENT_S):
        return None
    minutes = {at: Totals(*counts) for at, *counts in report.minutes}
    # The minute that has just begun may have only successes so far.
    until_last = {at: each for at, each in minutes.items() if at <= report.at or each.failed}
    if not (period := find_period(until_last, 0, FAILURES_PER_SUCCESS)):
        return None
    since = start_of(period, minutes, report.since, report.at)
    if len(minutes) == OWN_MINUTES and period.first == min(minutes):
        since = min(since, report.began or since)
    return _Suspect(report, minutes, period, since)


def _without(history: Mapping[int, Totals], suspects: Iterable[_Suspect]) -> dict[int, Totals]:
    others = {at: total_of([each]) for at, each in history.items()}
    for suspect in suspects:
        for at in suspect.minutes.keys() & others.keys():
            # The history and the reports are read one after the other, and can differ slightly.
            own, rest = suspect.minutes[at], others[at]
            rest.succeeded = max(rest.succeeded - own.succeeded, 0)
            rest.failed = max(rest.failed - own.failed, 0)
            rest.started = max(rest.started - own.started, 0)
    return others


def _is_worse(suspect: _Suspect, others: Mapping[int, Totals], facts: Facts) -> bool:
    first, last, failed, attempts = suspect.period
    if last - first > MINUTE:
        # In the first and last minute, others may have succeeded before or after an outage.
        first, last = first + MINUTE, last - MINUTE
    lately = min(sorted(at for at in suspect.minutes if at <= last)[-LATELY:])
    meanwhile = {at: each for at, each in others.items() if first <= at <= last}
    latest = total_of(each for at, each in meanwhile.items() if at >= lately)
    if suspect.report.jobs < DIFFERENT_JOBS or passed(latest, facts.running) <= latest.failed:
        return False
    rest = total_of(meanwhile.values())
    rest_attempts = rest.failed + passed(rest, facts.running)
    if failed / attempts < TIMES_WORSE * rest.failed / rest_attempts:
        return False
    # The hypergeometric probability of this split, if failures fall on attempts at random.
    ways = _log_choose(attempts, failed) + _log_choose(rest_attempts, rest.failed)
    return ways - _log_choose(attempts + rest_attempts, failed + rest.failed) < math.log(CHANCE)


def _log_choose(n: int, k: int) -> float:
    return math.lgamma(n + 1) - math.lgamma(k + 1) - math.lgamma(n - k + 1)


def _start_on_host(suspect: _Suspect, worse: list[_Suspect]) -> int:
    """Return when the host's failures began, which can be in a process that has been replaced."""
    since = suspect.since
    for each in sorted(worse, key=lambda each: each.report.at, reverse=True):
        if each.report.host == suspect.report.host and each.report.at >= since - MINUTE:
            since = min(since, each.since)
    return since
