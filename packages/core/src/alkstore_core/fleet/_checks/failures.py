"""Read the facts about failing work, and report what `classify` makes of them."""

from __future__ import annotations

import json
import shlex
from collections import defaultdict
from typing import TYPE_CHECKING, Final, NamedTuple

from attrs import evolve

from alkstore_core._display.formatting import age, some
from alkstore_core._state.statistics import minutes
from alkstore_core._state.statistics.history import read_series
from alkstore_core._state.statistics.minutes import is_shared, queue_and_task
from alkstore_core._state.statistics.setbacks import (
    KEEP_S,
    LOST_CLAIM,
    NO_ERROR,
    merged,
    read_examples,
    read_setbacks,
)
from alkstore_core._store.job_records.history import CRASHED
from alkstore_core._store.jobs import EXHAUSTED
from alkstore_core._store.records import Records
from alkstore_core.fleet._checks.failure_facts import FAILING_AFTER, Facts, FailingPeriod
from alkstore_core.fleet._checks.failure_rules import MANY_RETRIES, classify
from alkstore_core.fleet._checks.snoozes import check_snoozes
from alkstore_core.fleet._findings import FleetFinding, Subject
from alkstore_core.support.names import backing_queue
from alkstore_core.support.stored_names import WORKER_PREFIX

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from alkstore_core._state.crash_loops import CrashLoop
    from alkstore_core._state.statistics.setbacks import Reports
    from alkstore_core.fleet._checks.failure_rules import Dying, Failing, Verdict
    from alkstore_core.fleet._checks.scope import Scope
    from alkstore_core.fleet._checks.worker_rules import BadWorker
    from alkstore_core.overview import QueueOverview

_IF_EXPECTED: Final = (
    "its function asks for these retries or catches these errors, as when it polls, so act only "
    "if that is unusual"
)
_KEEP_CLAIMS: Final = (
    "find what stops the heartbeats, such as a job that crashes its process, a process that is "
    "suspended, or a database that the worker cannot reach"
)


class _Case(NamedTuple):
    """A task, queue or outbox with its verdict."""

    subject: Subject
    queue: QueueOverview | None
    """Its counts, unless it shares a queue with other tasks."""
    verdict: Verdict
    example: str
    """The key of the record of its commonest error."""


async def check_setbacks(scope: Scope) -> list[FleetFinding]:
    """Report the work that keeps failing or snoozing, and the workers that make it fail."""
    reports = await read_setbacks(scope.records)
    pids = await _read_pids(scope) if reports.failures else {}
    facts, cases = await _read_facts(scope, reports, pids), []
    for name, subject in (await scope.subjects(facts)).items():
        example = report.example if (report := merged(facts[name].reports)) else ""
        verdict = classify(facts[name])
        if verdict.failing and verdict.failing.cause == "claims":
            example = LOST_CLAIM
        cases.append(_Case(subject, scope.queues.get(name), verdict, example))
    errors = await read_examples(scope.records, (key for each in cases for key in _examples(each)))
    found = _bad_hosts(cases, pids, errors, scope.seen.at)
    if (loop := scope.crash_loop) and all(each.subject.name != loop.host for each in found):
        found.append(_crashing(loop))
    for case in cases:
        if failing := case.verdict.failing:
            found.append(_failing(case, failing, errors.get(case.example, ""), scope.seen.at))
        if dying := case.verdict.dying:
            found.append(_dying(case, dying, errors.get(dying.example, ""), scope.seen.at))
    found += await _check_retrying(scope, cases, errors)
    return found + await check_snoozes(scope, reports.snoozes)


async def _read_pids(scope: Scope) -> dict[str, int]:
    return {
        stored.key.removeprefix(WORKER_PREFIX): json.loads(stored.value)["pid"]
        async for stored in scope.records.scan(WORKER_PREFIX)
    }


async def _read_facts(scope: Scope, reports: Reports, live: Collection[str]) -> dict[str, Facts]:
    """Return the facts of each stored queue or `shared_name` that has had failures."""
    queues, now = scope.queues, scope.seen.at
    # A queue can have failed jobs that no report describes.
    split = {queue_and_task(name)[0] for name in reports.failures if is_shared(name)}
    counted = {n for n, q in queues.items() if (q.retrying or q.stats.dead) and n not in split}
    restarts, dead = await _read_restarts(scope), await scope.deaths()
    names = sorted({*reports.failures, *counted, *restarts})
    series = await read_series(scope.records, names, now - KEEP_S, now) if names else {}
    # Only the time before an outage tells it from polling, however long ago that is.
    crowded = {n for n, q in queues.items() if q.retrying + q.stats.ready >= MANY_RETRIES}
    if crowded := crowded.intersection(reports.failures):
        series |= await read_series(scope.records, crowded, now - minutes.KEEP_S, now)
    found = {}
    for name in names:
        found[name] = Facts(
            now=now,
            max_age=scope.max_age,
            history=series[name],
            reports=reports.failures.get(name, ()),
            deaths=reports.deaths.get(name, ()),
            exhausted=[each.at for each in dead.get(name, ()) if each.error == EXHAUSTED],
            live=live,
            restarts=restarts.get(name),
            dead=None if is_shared(name) else 0,
        )
        if queue := queues.get(queue_and_task(name)[0] if is_shared(name) else name):
            found[name] = evolve(
                found[name],
                due=queue.stats.ready + queue.stats.lapsed,
                running=queue.stats.processing,
                retrying=queue.retrying,
                waiting=queue.stats.delayed - queue.retrying,
                dead=None if is_shared(name) else queue.stats.dead,
            )
    return found


async def _read_restarts(scope: Scope) -> dict[str, FailingPeriod]:
    """Look at each queue's claim that expires first, as that of a dead worker soon does."""
    claimed = [n for n, q in scope.queues.items() if q.stats.processing or q.stats.lapsed]
    if not (claimed and await scope.records.runtime.role_may("SELECT", "jobs")):
        return {}
    found = {}
    for job in await Records(scope.store).reader().locate_claimed(claimed):
        lost, at = job.attempts - 1, job.claimed_at or 0
        since = at - lost * job.visibility_timeout_s
        # A retry would have moved `run_at`, and each claim must have had the time to expire.
        if lost >= FAILING_AFTER and not job.last_error and job.run_at <= job.created_at <= since:
            found[job.queue] = FailingPeriod(since, at, lost, lost)
    return found


def _examples(case: _Case) -> Iterator[str]:
    yield case.example
    yield from (each.report.example for each in case.verdict.bad_workers)
    if case.verdict.dying:
        yield case.verdict.dying.example


def _bad_hosts(
    cases: list[_Case], pids: Mapping[str, int], errors: Mapping[str, str], now: int
) -> list[FleetFinding]:
    """Report each host once, however many of its processes and tasks fail."""
    hosts: dict[str, list[tuple[Subject, BadWorker]]] = defaultdict(list)
    for case in cases:
        for worker in case.verdict.bad_workers:
            hosts[worker.report.host].append((case.subject, worker))
    found = []
    for host, pairs in hosts.items():
        certain = [pair for pair in pairs if pair[1].is_warning]
        subject, worst = max(certain or pairs, key=lambda pair: pair[1].period.failed)
        subjects, workers = zip(*certain or pairs, strict=True)
        ids = sorted({each.report.process for each in workers} & pids.keys())
        failed = sum(each.period.failed for each in workers)
        since = min(each.since for each in workers)
        # Name the process to stop. A supervisor would only replace its child.
        numbers = sorted({each.report.supervisor or pids[each.report.process] for each in workers})
        listed = ", ".join(map(str, numbers))
        detail = f"processes {listed} have" if len(numbers) > 1 else f"process {listed} has"
        if any(each.report.supervisor for each in workers):
            detail += ", with supervised children,"
        detail += f" failed {failed} of {sum(each.period.attempts for each in workers)} attempts"
        detail += f" at {subject}" + (f" and {n} more" if (n := len(set(subjects)) - 1) else "")
        detail += ", which other workers complete"
        detail = _with_error(detail, errors.get(worst.report.example, ""))
        advice = "stop that worker with SIGTERM, check its host and the version of its code, and "
        advice += "redrive any dead jobs"
        found.append(
            FleetFinding(
                subject=Subject("worker", host),
                code="worker.failing",
                severity="warning" if certain else "info",
                text=f"a worker on {host!r} has been failing for {age(now - since)}: {detail}",
                detail=detail,
                count=failed,
                since=since,
                advice=advice if certain else f"unless you expect this, as in a deploy, {advice}",
                workers=tuple(ids),
            )
        )
    return found


def _crashing(loop: CrashLoop) -> FleetFinding:
    """Name the host of a crash loop. That is no warning, since its jobs may not be affected."""
    return FleetFinding(
        subject=Subject("worker", loop.host),
        code="worker.failing",
        severity="info",
        text=f"worker processes on {loop.host!r} keep dying: {loop.cause}",
        detail=f"its processes keep dying: {loop.cause}",
        advice="read that worker's log to see whether its host, its code or a job is the cause",
    )


def _failing(case: _Case, failing: Failing, error: str, now: int) -> FleetFinding:
    subject, queue, period = case.subject, case.queue, failing.period
    text = f"{subject} has failed in {period.failed} of its last {period.attempts} {failing.unit}"
    text += f", for {age(now - failing.since)}"
    text += f", with {_retries(queue)}" if queue and queue.retrying else ""
    text += ", although it used to succeed" if failing.cause == "outage" else ""
    advice, commands = _remedy(case, failing, error)
    return FleetFinding(
        subject=subject,
        code="queue.failing",
        severity="warning" if failing.is_warning else "info",
        text=_with_error(text, error),
        detail=error,
        count=period.failed,
        since=failing.since,
        advice=advice,
        commands=commands,
    )


def _remedy(case: _Case, failing: Failing, error: str) -> tuple[str, tuple[str, ...]]:
    """Return the advice for failing work, and its commands."""
    if case.verdict.bad_workers:
        return _stop_workers(case), ()
    if failing.cause == "expected" and not case.verdict.dying:
        return _IF_EXPECTED, ()
    advice = _KEEP_CLAIMS if case.example == LOST_CLAIM else "fix the cause"
    # A task that shares its queue cannot be paused alone, and a pause would stop the others too.
    can_pause = case.subject.label == case.subject.name and not (case.queue and case.queue.paused)
    if can_pause:
        advice += ", and until then pause it so that its jobs keep their attempts"
        advice += " (paused jobs still expire)"
    if not error or error.startswith(CRASHED):
        advice += "; check the workers' logs, since another task may be crashing their processes"
    return advice, (f"pause {case.subject.operand}",) if can_pause else ()


def _stop_workers(case: _Case) -> str:
    first, *rest = sorted({each.report.host for each in case.verdict.bad_workers})
    where = repr(first) + (f" and {some(len(rest), 'more host')}" if rest else "")
    return f"stop the failing worker on {where}, since the others complete these jobs"


def _dying(case: _Case, dying: Dying, error: str, now: int) -> FleetFinding:
    text = f"jobs of {case.subject} keep dying, {dying.jobs} in {age(now - dying.since)}"
    text += f" and the last {age(now - dying.at)} ago"
    advice = "fix what the dead jobs have in common, or raise `max_attempts` if the error passes"
    if dying.example in {LOST_CLAIM, NO_ERROR} or error.startswith(CRASHED):
        advice = _KEEP_CLAIMS
    advice += "; then redrive the jobs that are still needed"
    return FleetFinding(
        subject=case.subject,
        code="queue.dying",
        text=_with_error(text, error),
        detail=error,
        count=dying.jobs,
        since=dying.since,
        advice=_stop_workers(case) if case.verdict.bad_workers else advice,
        commands=(f"dead list {case.subject.operand}",),
    )


async def _check_retrying(
    scope: Scope, cases: list[_Case], errors: Mapping[str, str]
) -> list[FleetFinding]:
    named = {_stored_queue(each.subject) for each in cases if each.verdict.failing}
    many = [n for n, q in scope.queues.items() if q.retrying >= MANY_RETRIES and n not in named]
    commonest = {each.subject: errors.get(each.example, "") for each in cases}
    return [
        _retrying(subject, scope.queues[name], commonest.get(subject, ""))
        for name, subject in (await scope.subjects(many)).items()
    ]


def _retries(queue: QueueOverview) -> str:
    count = f"{'at least ' * queue.is_retrying_partial}{some(queue.retrying, 'job')}"
    return f"{count} waiting for a retry"


def _retrying(subject: Subject, queue: QueueOverview, error: str) -> FleetFinding:
    text, name = f"{subject} has {_retries(queue)}", shlex.quote(_stored_queue(subject))
    return FleetFinding(
        subject=subject,
        code="queue.retrying",
        severity="info",
        text=_with_error(text, error),
        detail=error,
        count=queue.retrying,
        is_lower_bound=queue.is_retrying_partial,
        advice="once the cause is fixed, use Run now to end their backoff",
        commands=(f"search --queue {name} --state retrying --run-now",),
    )


def _with_error(text: str, error: str) -> str:
    return f"{text}: {error}" if error else text


def _stored_queue(subject: Subject) -> str:
    return backing_queue(subject.name) if subject.kind == "outbox" else subject.name
