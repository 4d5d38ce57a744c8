"""Find the jobs of tasks, queues and outboxes that do not start, or are dead."""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING, Any, Final

from attrs import evolve

from alkstore_core._display.formatting import age, some
from alkstore_core._state.serving import SILENT_S
from alkstore_core._store.records import Records
from alkstore_core.fleet._checks.backlogs import Trend, read_trends
from alkstore_core.fleet._checks.blocked import longest_blocked, longest_waiting_clean_ups
from alkstore_core.fleet._checks.latest_deaths import Death, commonest
from alkstore_core.fleet._details.causes import Cause, Causes
from alkstore_core.fleet._findings import IF_IT_HANGS, FleetFinding, operand
from alkstore_core.fleet._reasons import explain
from alkstore_core.support.names import is_own_worker_id

if TYPE_CHECKING:
    from collections.abc import Iterator

    from alkstore_core._state.serving import Server
    from alkstore_core.fleet._checks.scope import Scope
    from alkstore_core.fleet._findings import Subject
    from alkstore_core.overview import QueueOverview
    from alkstore_core.values import Job

_CHECK_BLOCKER: Final = f"check the job in its way; {IF_IT_HANGS}"
_WHY_EXPIRED: Final = (
    "look for a pause, a backlog or missing workers at that time, or raise `expires`"
)


async def check_queues(scope: Scope) -> list[FleetFinding]:
    """Report what the counts of each stored queue show, with its cause."""
    queues, records = scope.queues, Records(scope.store)
    dead = {name: q.stats.dead for name, q in queues.items() if q.stats.dead}
    deaths = await scope.deaths()
    waiting = [name for name, q in queues.items() if q.stats.ready or q.stats.expired]
    causes = await Causes.read(records, waiting, scope.names)
    trends = await read_trends(scope, [name for name, q in queues.items() if _is_late(scope, q)])
    claimed = [name for name, q in queues.items() if q.stats.lapsed or q.stats.processing]
    jobs = await records.reader().locate_claimed(claimed) if claimed else []
    claims, found = {job.queue: job for job in jobs}, list[FleetFinding]()
    for name, subject in (await scope.subjects(queues)).items():
        found += _check_queue(scope, name, subject, causes)
        if name in trends:
            found.append(_check_waiting(scope, name, subject, causes, trends[name]))
        if queues[name].stats.expired:
            found.append(_check_expired(scope, name, subject, causes))
        if name in claims:
            found += _check_claim(scope, subject, claims[name], causes)
        if name in dead:
            found.append(_check_dead(subject, deaths[name], dead[name], scope.seen.at))
    return found


async def check_blocked(scope: Scope) -> list[FleetFinding]:
    """Report each queue's jobs that have waited too long for another job."""
    store, found = scope.store, []
    active = {name for name, queue in scope.queues.items() if not queue.paused}
    blocked = [*(await longest_blocked(store)).values(), *await longest_waiting_clean_ups(store)]
    stuck = [(job, s) for job, s in blocked if s > scope.max_age and job.queue in active]
    reasons = await explain(store, [job for job, _ in stuck])
    subjects = await scope.subjects([job.queue for job, _ in stuck])
    for (job, waited), reason in zip(stuck, reasons, strict=True):
        if reason is not None:
            subject = subjects[job.queue]
            found.append(
                FleetFinding(
                    subject=subject,
                    code="queue.blocked",
                    text=f"{subject} has a job that has waited {age(waited)} for {reason}",
                    detail=f"waiting for {reason}",
                    is_lower_bound=True,
                    since=scope.seen.at - waited,
                    advice=_CHECK_BLOCKER if reason.blocker else "",
                    blocker=reason.blocker,
                )
            )
    return found


def _check_dead(subject: Subject, deaths: list[Death], count: int, now: int) -> FleetFinding:
    found = FleetFinding(
        subject=subject,
        code="queue.dead",
        severity="info",
        text=f"{subject} has {some(count, 'dead job')}",
        count=count,
        commands=(f"dead list {subject.operand}",),
    )
    if not deaths:
        return found  # They have been redriven or deleted meanwhile.
    example, last_at = commonest(deaths), max(deaths).at
    text = f"{found.text}, the last from {age(now - last_at)} ago"
    return evolve(
        found,
        text=f"{text} ({example.error})" if example.error else text,
        last_at=last_at,
        detail=example.error,
        advice=_WHY_EXPIRED if example.error == "expired" else "",
        example_id=example.job_id,
    )


def _check_claim(
    scope: Scope, subject: Subject, job: Job, causes: Causes
) -> Iterator[FleetFinding]:
    """Report a queue's claim that expires first, if it has expired or its worker is gone."""
    queue, now, until = scope.queues[job.queue], scope.seen.at, job.claim_expires_at or 0
    seen = [each.seen_at for each in causes.servers or () if each.id == job.worker_id]
    reports = causes.servers is not None and is_own_worker_id(job.worker_id or "")
    is_lost = reports and now - max(seen, default=0) > SILENT_S
    detail = f"job {job.id} was claimed by worker {job.worker_id!r}"
    if is_lost:
        detail += ", which no longer reports: it has died, or a job blocks its event loop"
    if queue.stats.lapsed and until < now and not queue.paused:
        claims = some(queue.stats.lapsed, "expired claim")
        yield FleetFinding(
            subject=subject,
            code="queue.lapsed",
            text=f"{subject} has {claims} that no worker has taken over: {detail}",
            detail=detail,
            count=queue.stats.lapsed,
            since=until,
            advice="check its workers",
            example_id=job.id,
        )
    elif is_lost and until >= now and scope.is_old(renewed := until - job.visibility_timeout_s):
        detail += f"; its claim expires in {age(until - now)}"
        yield FleetFinding(
            subject=subject,
            code="job.orphaned",
            severity="info",
            text=f"{subject} waits for a claim to expire: {detail}",
            detail=detail,
            is_lower_bound=True,
            since=renewed,
            advice="restart that worker if it hangs; the job runs again once its claim has expired",
            example_id=job.id,
        )


def _check_queue(
    scope: Scope, name: str, subject: Subject, known: Causes
) -> Iterator[FleetFinding]:
    queue = scope.queues[name]
    causes = known.of(name, is_task=subject.task is not None) if queue.stats.ready else []

    def finding(code: str, count: int, text: str, **more: Any) -> FleetFinding:
        return FleetFinding(
            subject=subject,
            code=f"queue.{code}",
            severity="info",
            text=f"{subject} {text}",
            count=count,
            **more,
        )

    stats, flag = queue.stats, "--outbox " if queue.kind == "outbox" else ""
    ready = some(stats.ready, "ready job")
    if queue.paused:
        resume = tuple(f"resume {flag}{operand(name)}" for name in queue.paused_by or [queue.name])
        pending = stats.ready + stats.delayed + stats.lapsed
        text = f"is paused with {ready}"
        advice = "jobs with an expiry still expire, so resume it in time"
        yield finding("paused", pending, text, advice=advice, commands=resume, is_minor=not pending)
    for cause in causes:
        if cause.kind == "no_worker":
            text = f"has {ready} and no live worker"
            is_minor = _is_late(scope, queue) or queue.paused
            advice = scope.start_advice(cause.advice)
            yield finding("unserved", stats.ready, text, advice=advice, is_minor=is_minor)
        elif cause.kind == "unreported" and known.servers is not None and not stats.processing:
            advice = scope.start_advice("start one, unless your own loop serves it")
            text = f"has {ready} and no live worker that reports itself"
            yield finding("unserved", stats.ready, text, advice=advice, is_minor=True)


def _is_late(scope: Scope, queue: QueueOverview) -> bool:
    return not queue.paused and (queue.stats.oldest_ready_age_s or 0) > scope.max_age


def _check_waiting(
    scope: Scope, name: str, subject: Subject, known: Causes, trend: Trend | None
) -> FleetFinding:
    stats, cause = scope.queues[name].stats, known.of(name, is_task=subject.task is not None)[0]
    waited, why = stats.oldest_ready_age_s or 0, cause.text
    if ahead := known.in_slots(name, cause):
        why += f"; running now: {ahead}"
    why += f"; {trend}" if trend else ""
    return FleetFinding(
        subject=subject,
        code="queue.waiting",
        text=f"{subject} has a job that has been ready for {age(waited)} and waits for {why}",
        detail=f"waiting for {why}",
        count=stats.ready,
        since=scope.seen.at - waited,
        advice=_remedy(scope, cause, known.takers[name], trend),
    )


def _check_expired(scope: Scope, name: str, subject: Subject, known: Causes) -> FleetFinding:
    """Report expired jobs. Why they waited is not stored, so say what holds up their queue now."""
    queue = scope.queues[name]
    cause = known.of(name, is_task=subject.task is not None, is_late=bool(queue.stats.ready))[0]
    if cause.kind == "turn" and not queue.stats.ready:
        detail, advice = "nothing holds up its jobs now", _WHY_EXPIRED
    else:
        detail = f"its jobs now wait for {cause.text}"
        advice = _remedy(scope, cause, known.takers[name], None)
    target = (
        f"--outbox {shlex.quote(queue.name)}" if queue.kind == "outbox" else operand(queue.name)
    )
    return FleetFinding(
        subject=subject,
        code="queue.expired",
        text=f"{subject} has {some(queue.stats.expired, 'expired job')}; {detail}",
        detail=detail,
        count=queue.stats.expired,
        advice=f"{advice}; a sweep only moves the expired jobs to the dead list",
        commands=(f"sweep {target}",),
    )


def _remedy(scope: Scope, cause: Cause, takers: list[Server], trend: Trend | None) -> str:
    """Advise more capacity only as far as the workers are healthy and the backlog needs it."""
    if cause.kind == "paused":
        return cause.advice
    if any(each.has_unsaved for each in takers):
        return "its workers cannot save outcomes, so fix that; more workers would repeat jobs"
    is_silent = any(scope.seen.at - each.seen_at > SILENT_S for each in takers)
    # A dead process stays listed for a while, with the free slots that it last reported.
    is_idle = cause.kind == "turn" and not (trend and trend.is_moving)
    if not takers or is_idle:
        return scope.start_advice(cause.advice)
    advice = trend.advice(cause.advice) if trend else cause.advice
    return scope.start_advice(advice) if scope.crash_loop or is_silent else advice
