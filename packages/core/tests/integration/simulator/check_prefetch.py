"""The promises about jobs that a worker claims before their slots are free."""

import itertools
import math

from .check_limits import LIMITS

MAX_WAIT_S = 0.1
QUICK_S = 0.05

_CHECKED = {*LIMITS, "group"}
_BURST_QUEUES = {f"{task}@bulk" for task in ("quick", "other", "slow", "far", "near")}
"""A worker discovers these together. It may find other tasks of the named queue seconds later."""


def check_prefetch(history):
    """Run this module's checks."""
    prefetched = []
    for job in history.jobs.values():
        for claim, later in itertools.pairwise([*history.claims[job.id], None]):
            if claim.is_ahead:
                prefetched.append((job, claim))
                yield from _starts(history, job, claim)
                yield from _returns(history, job, claim, later)
    yield from _order(history, prefetched)
    if prefetched and not history.scenario.get("prefetch", True):
        yield "prefetch off", f"{prefetched[0][0]} was prefetched"
    for worker in history.workers:
        claims = [c for c in history.all_claims if c.worker is worker and c.ref in history.jobs]
        unfit = set(_unfit(history, claims))
        yield from _stays_on(history, claims, unfit)
        if any(claim.is_ahead for claim in claims):
            yield from _free_slots(history, claims, unfit)
            yield from _not_starved(history, claims)
            yield from _one_slot(history, claims)


def _unfit(history, claims):
    """Yield the claims of jobs that are slow, may expire, or have no attempt to lose in a crash."""
    quick_from = {}
    for claim in claims:
        row, run = claim.row, claim.run
        is_quick = quick_from.get(claim.task, math.inf) < claim.began
        if row.attempts > 1 or row.max_attempts < 3 or row.expires_at or not is_quick:
            yield claim
        if run.ended < run.began + QUICK_S if run else history.jobs[claim.ref].cancels:
            ended = run.ended if run else claim.began
            quick_from[claim.task] = min(ended, quick_from.get(claim.task, ended))


def _free_slots(history, claims, unfit):
    """A job that cannot be prefetched has a slot to itself from its claim on."""
    spans = [
        (each.began if each in unfit else each.started, each.run.ended, each)
        for each in claims
        if each.run and not each.run.is_disturbed
    ]
    spans += [(each.began, each.began, each) for each in claims if each in unfit and not each.run]
    for at, _, _ in spans:
        inside = [each for began, ended, each in spans if began <= at <= ended]
        if len(inside) > history.scenario.get("concurrency", 10):
            for each in (each for each in inside if at < each.started):
                yield "prefetch slot", f"{history.jobs[each.ref]} was claimed without a free slot"


def _stays_on(history, claims, unfit):
    """A worker with a backlog prefetches, even if one job in ten has to wait for a free slot."""
    if not history.scenario.get("prefetch", True):
        return
    # A worker prefetches the jobs that it can finish in 25 ms, which with one slot may be none.
    hook = 0.025 if history.scenario.get("around") == "async" else 0
    slow = [each.run for each in claims if each.run and each.run.ended > each.started + QUICK_S]
    for end in range(64, len(claims)):
        recent, last = claims[end - 64 : end], claims[end]
        # Prefetching has to warm up again after jobs have gone back.
        if any(c.is_ahead for c in recent[-16:]) or any(c.is_ahead and not c.run for c in recent):
            continue
        # A slow job takes one slot for all of that time.
        taken = max(sum(run.began <= c.began < run.ended for run in slow) for c in recent[-16:])
        slots = history.scenario.get("concurrency", 10) - taken
        longest = min(QUICK_S / 2, QUICK_S / 2 * slots - hook)
        # Limitation: a claim for a single job is dropped if it is the turn of a slow task's queue.
        longest /= 2 if taken and slots == 1 else 1
        quick = [each for each in recent if each.task in {"quick", "far"} and each.run]
        if (
            sum(each not in unfit for each in quick) >= 58
            and all(each.run.ended - each.started < longest for each in quick)
            and history.is_calm(recent[0].began - 2, last.began)
            and all(_ready_at(history, each) < recent[-17].began for each in recent[-4:])
            and not _guards_share(history, claims, recent[-17].began, last)
        ):
            yield "prefetch stays on", f"{last.worker} has none at {last.began - 1000:.2f} s"
            return


def _guards_share(history, claims, since, last):
    """Return whether slow jobs wait in a queue that has its share of the slots, beside another."""
    served, wall = {each.queue for each in claims}, history.wall_at(since)
    later = (each for each in history.all_claims if since < each.began and each.queue in served)
    waiting = [each for each in later if each.row.run_at <= wall]
    queues = {each.queue for each in waiting}
    running = sum(c.queue == last.queue and c.began <= last.began < c.settled for c in claims)
    own = [each for each in waiting if each.queue == last.queue]
    measured = {each.task for each in claims if each.run and each.run.ended < since}
    has_share = len(queues) > 1 and running >= history.scenario.get("concurrency", 10) / len(queues)
    return has_share and any(
        each.task not in measured or (each.run and each.run.ended - each.run.began > QUICK_S)
        for each in own
    )


def _ready_at(history, claim):
    """Return from when only a slot was needed to make a claim, or infinity if that is unknown."""
    job = history.jobs[claim.ref]
    may_wait = {*_CHECKED, "delay", "concurrency"} & history.options(job).keys()
    if may_wait or history.pauses or job.redrives or job.hurried or not job.enqueue:
        return math.inf
    if (last := history.claim_at(claim.ref, claim.began)) is None:
        return job.enqueue.ended
    is_due = last.is_saved and (last.action == "retry" or not last.run)
    return last.settled if is_due and not last.settlement.delay else math.inf


def _not_starved(history, claims):
    """A backlog of quick jobs does not keep a worker from the first job of another queue."""
    for claim in claims:
        queue, at = claim.queue, claim.began
        served = [
            c.began for c in history.all_claims if c.row.queue.endswith(queue) and c.began < at
        ]
        since = max([_ready_at(history, claim), *served])
        others = [each for each in claims if since < each.began and each.started < at]
        if not served or len(others) <= 64:
            continue
        # A queue whose running jobs have its share of the slots is not starved.
        queues = {queue, *(each.queue for each in others)}
        share = math.ceil(history.scenario.get("concurrency", 10) / len(queues))
        own = [each.run for each in claims if each.run and each.row.queue.endswith(queue)]
        passed = sum(sum(r.began < each.began < r.ended for r in own) < share for each in others)
        if passed > 64 and history.is_calm(since, at):
            yield "starved", f"{history.jobs[claim.ref]} waited for {passed} jobs of other queues"


def _one_slot(history, claims):
    """With one slot, jobs start in the order of their claims, unless a later one sorts first."""
    started = [each for each in claims if each.run and history.scenario.get("concurrency") == 1]
    for first, later in itertools.combinations(started, 2):
        is_passed = later.started < first.started and _place(first) < _place(later)
        if is_passed and _are_rivals(first, later):
            yield "one slot", f"{later.run.job} started before {first.run.job}"


def _are_rivals(claim, other):
    queues = {claim.row.queue, other.row.queue}
    return len(queues) == 1 or queues <= _BURST_QUEUES


def _bound(history, job):
    """Return how long a job may stay prefetched. One with a slot may wait there for admission."""
    return (
        2 * MAX_WAIT_S + _margin(history, 4)
        if _CHECKED & history.options(job).keys()
        else MAX_WAIT_S
    )


def _margin(history, round_trips):
    """Return the time that some engine calls and an `around` function may take."""
    around = 0.01 if history.scenario.get("around") == "async" else 0
    return 2 * round_trips * history.scenario.get("latency", 0) + around + 0.002


def _starts(history, job, claim):
    """A job starts neither after the bound, nor after a stop, a pause or its cancellation."""
    if claim.started == math.inf or not history.is_calm(claim.began, claim.started, claim.worker):
        return
    limits = [
        ("the bound", claim.began + _bound(history, job), 1),
        ("a stop", claim.worker.ended, 0),
    ]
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
    due = min(claim.began + _bound(history, job), max(claim.began, claim.worker.ended))
    due += _margin(history, 4)
    if not history.is_calm(claim.began, due, claim.worker):
        return
    # A release waits for the write lock like any other write.
    late = history.unlocked_seconds(due - _margin(history, 4), claim.unstarted_until)
    if claim.unstarted_until == math.inf or (
        claim.unstarted_until > due and late > _margin(history, 4)
    ):
        yield (
            "prefetch bound",
            f"{job} stayed prefetched for {claim.unstarted_until - claim.began:.3f} s",
        )
    elif later and claim.started == math.inf and not (job.hurried or job.redrives):
        before, after = ((each.row.attempts, *_place(each)[:2]) for each in (claim, later))
        if before[0] != after[0] or (before != after and not {"lock", "group"} & {*job.options}):
            yield "prefetch return", f"the attempt and place of {job} were {before}, then {after}"


def _place(claim):
    return -claim.row.priority, claim.row.run_at, claim.row.id


def _order(history, prefetched):
    """A prefetch skips no job, and its jobs start before an urgent one only within the bound."""
    for first in history.all_claims if prefetched else ():
        job = history.jobs.get(first.ref)
        if not job or (ready := _ready_at(history, first)) == math.inf:
            continue
        since = ready + _margin(history, 2)
        for other, claim in prefetched:
            if claim.worker.engine.database is not first.worker.engine.database:
                continue  # A copy of the store gives jobs new ids.
            is_here = first.worker is claim.worker and first.started < math.inf
            # Threads that start together may do so in any order.
            until = first.started - 0.001 if is_here else first.began
            is_passed = since < claim.began < first.began or (
                since + MAX_WAIT_S < claim.started < until
                and claim.began < first.began
                and since + _bound(history, other) < claim.started
            )
            is_wrong = is_passed and _are_rivals(first, claim) and _place(first) < _place(claim)
            if is_wrong and history.is_calm(ready, claim.unstarted_until, claim.worker):
                yield "prefetch order", f"{other} was prefetched and overtook {job}"
