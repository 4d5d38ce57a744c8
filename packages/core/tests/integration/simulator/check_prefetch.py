"""The promises about jobs that a worker claims before their slots are free."""

import itertools
import math

from .check_limits import LIMITS

HOLD_S = 0.1
QUICK_S = 0.05

_CHECKED = {*LIMITS, "group"}
_BURST_QUEUES = {"quick@bulk", "other@bulk", "slow@bulk"}
"""A worker discovers these together. It may find other tasks of the named queue seconds later."""


def check_prefetch(history):
    """Run this module's checks."""
    prefetched = []
    for job in history.jobs.values():
        for claim, later in itertools.pairwise([*history.claims[job.id], None]):
            if claim.is_ahead:
                prefetched.append((job, claim))
                yield from _qualifies(history, job, claim)
                yield from _starts(history, job, claim)
                yield from _returns(history, job, claim, later)
    yield from _order(history, prefetched)
    yield from _begins(history)


def _begins(history):
    """A worker with a backlog prefetches soon after 32 quick jobs in a row."""
    for worker in history.workers if history.scenario.get("prefetch", True) else ():
        streak = 0
        for claim in (each for each in history.all_claims if each.worker is worker):
            run = claim.run
            is_quick = claim.task == "quick" and run and claim.settled - claim.began < QUICK_S / 2
            qualifies = is_quick and claim.row.attempts == 1 and not run.job.options
            streak = streak + 1 if qualifies and not claim.is_ahead else 0
            if streak == 48 and _is_alone(history, claim):
                yield (
                    "prefetch begins",
                    f"{worker} has not prefetched at {claim.began - 1000:.2f} s",
                )


def _is_alone(history, claim):
    """Return whether a claim's worker and queue had no rival, which can restart the count."""
    at, queue = claim.began, claim.row.queue.rpartition("@")[2]
    return (
        history.is_calm(at - 2, at)
        and sum(each.began < at < each.exited + 2 for each in history.workers) == 1
        and all(
            each.row.queue.endswith(queue)
            for each in history.all_claims
            if each.began > at and each.row.run_at <= claim.row.claimed_at
        )
    )


def _margin(history, round_trips):
    """Return the time that some engine calls and an `around` function may take."""
    around = 0.01 if history.scenario.get("around") == "async" else 0
    return 2 * round_trips * history.scenario.get("latency", 0) + around + 0.002


def _qualifies(history, job, claim):
    """Only quick jobs are prefetched, and only if a crash leaves them neither dead nor suspect."""
    row, options = claim.row, history.options(job)
    if not history.scenario.get("prefetch", True):
        yield "prefetch off", f"{job} was prefetched"
    if row.attempts > 1 or row.max_attempts < 3:
        yield "prefetch crash", f"{job} was held on attempt {row.attempts} of {row.max_attempts}"
    # A worker learns of a lock, key or group from the claimed job, which it must then release.
    if row.expires_at or (_CHECKED & options.keys() and claim.started < math.inf):
        yield "prefetch options", f"{job} was prefetched despite {options}"
    alike = [each for each in history.jobs.values() if each.task == job.task]
    runs = (run for each in alike for run in each.runs if run.worker is claim.worker)
    is_quick = any(run.ended < min(claim.began, run.began + QUICK_S) for run in runs)
    if not (is_quick or any(map(history.may_be_cancelled, alike))):
        yield "prefetch slow", f"{job} was prefetched, but no such job had been quick"


def _starts(history, job, claim):
    """A job starts neither after the bound, nor after a stop, a pause or its cancellation."""
    if claim.started == math.inf or not history.is_calm(claim.began, claim.started, claim.worker):
        return
    limits = [("the bound", claim.began + HOLD_S, 1), ("a stop", claim.worker.ended, 0)]
    limits += [("its cancellation", each.ended, 2) for each in job.cancels if each.answer]
    limits += [
        ("a pause", pause.ended, 2)
        for method, name, pause, resume in history.pauses
        if (method, name) == ("pause", job.task) and claim.started < resume.began
    ]
    for what, at, round_trips in limits if not job.redrives else ():
        if (late := claim.started - at) > _margin(history, round_trips):
            yield "prefetch start", f"{job} started {late:.3f} s after {what}"


def _returns(history, job, claim, later):
    """A job that has not started goes back within the bound, in its place and with its attempt."""
    due = min(claim.began + HOLD_S, max(claim.began, claim.worker.ended)) + _margin(history, 4)
    if not history.is_calm(claim.began, due, claim.worker):
        return
    if claim.held_until > due:
        yield "prefetch bound", f"{job} was held for {claim.held_until - claim.began:.3f} s"
    elif later and claim.started == math.inf and not (job.hurried or job.redrives):
        before, after = ((each.row.attempts, *_place(each)[:2]) for each in (claim, later))
        if before != after and not _CHECKED & history.options(job).keys():
            yield "prefetch return", f"the attempt and place of {job} were {before}, then {after}"


def _place(claim):
    return -claim.row.priority, claim.row.run_at, claim.row.id


def _order(history, prefetched):
    """A prefetch skips no job, and its jobs start before an urgent one only within the bound."""
    for job in history.jobs.values() if prefetched and not history.pauses else ():
        claims, options = history.claims[job.id], history.options(job)
        if not (job.enqueue and claims) or {*_CHECKED, "delay", "concurrency"} & options.keys():
            continue
        first, since = claims[0], job.enqueue.ended + _margin(history, 2)
        for other, claim in prefetched:
            if claim.worker.engine.database is not first.worker.engine.database:
                continue  # A copy of the store gives jobs new ids.
            is_rival = claim.row.queue == first.row.queue or (
                {claim.row.queue, first.row.queue} <= _BURST_QUEUES
            )
            is_here = first.worker is claim.worker and first.started < math.inf
            # Threads that start together may do so in any order.
            until = first.started - 0.001 if is_here else first.began
            is_passed = since < claim.began < first.began or since + HOLD_S < claim.started < until
            is_wrong = is_rival and is_passed and _place(first) < _place(claim)
            if is_wrong and history.is_calm(job.enqueue.began, claim.held_until, claim.worker):
                yield "prefetch order", f"{other} was prefetched and overtook {job}"
