"""Find the work that starts again and again without ending: it keeps failing, or snoozing."""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING, Final, NamedTuple

from attrs import evolve

from alkstore_core._display.formatting import age, some
from alkstore_core._state.flows.releasing import locate
from alkstore_core._state.raised import RECENT_S
from alkstore_core._state.statistics.history import Totals, read_series
from alkstore_core._state.statistics.minutes import MINUTE, is_shared, queue_and_task
from alkstore_core._state.statistics.setbacks import (
    KEEP_S,
    RECOVERED,
    Failures,
    first_line,
    read_examples,
    read_setbacks,
)
from alkstore_core.fleet._findings import FleetFinding
from alkstore_core.support.names import backing_queue

if TYPE_CHECKING:
    from collections.abc import Mapping

    from alkstore_core._state.statistics.setbacks import Snoozes
    from alkstore_core.fleet._findings import Subject
    from alkstore_core.fleet._scope import Scope
    from alkstore_core.overview import QueueOverview

FAILING_AFTER: Final = 5
"""Fewer failed attempts are probably a passing fault."""
FAILURES_PER_SUCCESS: Final = 1.5
"""More than this are "most attempts". If each job fails once, failures lead by those in backoff."""
MANY_RETRIES: Final = 100
STEADY: Final = 20
"""Fewer failures with a success between them may be unrelated."""


class _Spell(NamedTuple):
    """The latest minutes of a history, in which most attempts have failed."""

    first: int
    last: int
    """The last minute with a failure."""
    failed: int
    attempts: int
    unit: str = "attempts"


async def check_setbacks(scope: Scope) -> list[FleetFinding]:
    """Report the tasks, queues and outboxes whose jobs keep failing or snoozing."""
    failures, snoozes = await read_setbacks(scope.records)
    errors = await read_examples(scope.records, failures.values())
    failing = await _check_failing(scope, failures, errors)
    named = {_stored_queue(each.subject) for each in failing}
    many = [n for n, q in scope.queues.items() if q.retrying >= MANY_RETRIES and n not in named]
    retrying = [
        _retrying(subject, scope.queues[name], errors.get(name, ""))
        for name, subject in (await scope.subjects(many)).items()
    ]
    return failing + retrying + await _check_snoozes(scope, snoozes)


async def _check_failing(
    scope: Scope, failures: Mapping[str, Failures], errors: Mapping[str, str]
) -> list[FleetFinding]:
    # Supervisors and older workers count failures without describing them.
    split = {queue_and_task(name)[0] for name in failures if is_shared(name)}
    counted = [
        n for n, q in scope.queues.items() if (q.retrying or q.stats.dead) and n not in split
    ]
    names, now = sorted({*failures, *counted}), scope.seen.at
    series = await read_series(scope.records, names, now - KEEP_S, now) if names else {}
    found = []
    for name, subject in (await scope.subjects(names)).items():
        queue = scope.queues.get(_stored_queue(subject))
        minutes = {at: each for at, each in series[name].items() if at >= now - KEEP_S}
        attempts = _find_spell(minutes, queue.stats.processing if queue else 0)
        deaths = _find_deaths(minutes)
        if not (spell := attempts or deaths):
            continue
        if _goes_on(latest := _latest(name, spell, failures.get(name), now), queue, now):
            # Workflows that wait for days can die long before the first of them succeeds.
            waiting = queue.stats.delayed - queue.retrying if queue else 0
            most_die = deaths is not None and deaths.failed > waiting
            is_expected = (latest.is_expected or not attempts) and not most_die
            latest = evolve(latest, since=_since(spell, latest, minutes), is_expected=is_expected)
            own = None if is_shared(name) else queue
            found.append(_failing(scope, subject, spell, latest, own, errors.get(name, "")))
    return found


def _find_deaths(minutes: Mapping[int, Totals]) -> _Spell | None:
    """Like `_find_spell` for whole jobs. Workflows can pass many waits and still all die."""
    jobs = {at: Totals(succeeded=each.succeeded, failed=each.dead) for at, each in minutes.items()}
    spell = _find_spell(jobs, 0)
    return spell and spell._replace(unit="jobs that ended")


def _find_spell(minutes: Mapping[int, Totals], running: int) -> _Spell | None:
    """Go back through the minutes until successes lead, and stop where failures lead most."""
    total, spell, lead, last = Totals(), None, 0.0, 0
    for minute in sorted(minutes, reverse=True):
        total.add(minutes[minute])
        last = last or (minute if total.failed else 0)
        # A workflow that has reached a wait has not failed, though it may succeed only weeks later.
        passed = max(total.succeeded, total.started - total.failed - running)
        excess = total.failed / FAILURES_PER_SUCCESS - passed
        if excess <= -RECOVERED:
            break
        if excess > lead:
            spell, lead = _Spell(minute, last, total.failed, total.failed + passed), excess
    return spell if spell and spell.failed >= FAILING_AFTER else None


def _latest(name: str, spell: _Spell, reported: Failures | None, now: int) -> Failures:
    """Return what is known of the last failure. Without a report, that is only its minute."""
    # A minute counts what was written in it, which can be a little later than the failure.
    if reported and reported.at >= spell.last - MINUTE:
        return reported
    at = min(spell.last + MINUTE - 1, now)
    return Failures(
        name=name,
        since=at,
        at=at,
        successes=0,
        is_final=True,
        is_expected=True,  # The jobs may only poll.
        pattern="",
        pattern_count=0,
        example="",
    )


def _since(spell: _Spell, latest: Failures, minutes: Mapping[int, Totals]) -> int:
    """Return when the failures began. A worker knows the second, but only of its own attempts."""
    if spell.failed < min(STEADY, spell.attempts):
        return max(latest.since, spell.first)
    succeeded = (at for at, each in minutes.items() if each.succeeded and at < spell.first)
    is_stale = latest.since < min(max(succeeded, default=0) + MINUTE, spell.first - MINUTE)
    return min(latest.at if is_stale else latest.since, spell.first + MINUTE - 1)


def _goes_on(latest: Failures, queue: QueueOverview | None, now: int) -> bool:
    """Return false if the jobs have recovered or are gone, or if their last death is past."""
    if latest.successes >= RECOVERED:
        return False
    if queue and queue.retrying:
        return True
    if latest.is_final:
        return now - latest.at < (MINUTE if latest.successes else RECENT_S)
    is_retried = bool(queue and (queue.stats.ready or queue.stats.processing))
    return is_retried and not latest.successes and now - latest.at < RECENT_S


def _failing(
    scope: Scope,
    subject: Subject,
    spell: _Spell,
    latest: Failures,
    queue: QueueOverview | None,
    error: str,
) -> FleetFinding:
    since = latest.since
    is_certain = latest.at - since >= scope.max_age and not latest.is_expected
    text = f"{subject} has failed in {spell.failed} of its last {spell.attempts} {spell.unit}"
    text += f", for {age(scope.seen.at - since)}"
    retrying = queue if queue and queue.retrying else None
    text += f", with {_retries(retrying)}" if retrying else ""
    # A task that shares its queue cannot be paused alone, and a pause would stop the others too.
    can_pause = subject.label == subject.name and not (queue and queue.paused)
    advice = ", and until then pause it so that its jobs keep their attempts" if can_pause else ""
    if not error:
        advice += "; check the workers' logs, since another task may be crashing their processes"
    return FleetFinding(
        subject=subject,
        code="queue.failing",
        severity="warning" if is_certain else "info",
        text=f"{text}: {error}" if error else text,
        detail=error,
        count=spell.failed,
        since=since,
        advice=f"fix the cause{advice}",
        commands=(f"pause {subject.operand}",) if can_pause else (),
    )


def _retries(queue: QueueOverview) -> str:
    count = f"{'at least ' * queue.is_retrying_partial}{some(queue.retrying, 'job')}"
    return f"{count} waiting for a retry"


def _retrying(subject: Subject, queue: QueueOverview, error: str) -> FleetFinding:
    text, name = f"{subject} has {_retries(queue)}", shlex.quote(_stored_queue(subject))
    return FleetFinding(
        subject=subject,
        code="queue.retrying",
        severity="info",
        text=f"{text}: {error}" if error else text,
        detail=error,
        count=queue.retrying,
        is_lower_bound=queue.is_retrying_partial,
        advice="once the cause is fixed, use Run now to end their backoff",
        commands=(f"search --queue {name} --state retrying --run-now",),
    )


async def _check_snoozes(scope: Scope, snoozes: list[Snoozes]) -> list[FleetFinding]:
    """Report each queue's job that has kept snoozing for longest."""
    old = [each for each in snoozes if scope.is_old(each.since) and each.queue in scope.queues]
    jobs = await locate(scope.records, [each.ref for each in old if each.ref])
    first: dict[str, Snoozes] = {}
    for each in old:
        stats, job = scope.queues[each.queue].stats, jobs.get(each.ref)
        # A plain job has no ref to find it by, so ask only whether its queue has any job left.
        is_gone = each.ref and not (job and job.died_at is None)
        if not is_gone and (stats.ready or stats.delayed or stats.processing):
            first.setdefault(each.queue, each)
    found = []
    for name, subject in (await scope.subjects(first)).items():
        each = first[name]
        detail = f"job {each.job_id} has snoozed at least {each.count} times"
        detail += f" in {age(scope.seen.at - each.since)}"
        if each.is_postponed and (job := jobs.get(each.ref)):
            detail += f", as its worker cannot run it: {first_line(job.last_error or '')}"
        more = f", and {some(each.jobs - 1, 'more job')} like it" if each.jobs > 1 else ""
        found.append(
            FleetFinding(
                subject=subject,
                code="job.snoozing",
                severity="info",
                text=f"{subject} does not finish: {detail}{more}",
                detail=detail,
                count=each.jobs,
                is_lower_bound=True,
                since=each.since,
                advice="a snooze uses no attempt, so cancel the job if it waits in vain",
                commands=(f"cancel {subject.operand} {each.job_id}",),
                job=each.ref or None,
                example_id=each.job_id,
            )
        )
    return found


def _stored_queue(subject: Subject) -> str:
    return backing_queue(subject.name) if subject.kind == "outbox" else subject.name
