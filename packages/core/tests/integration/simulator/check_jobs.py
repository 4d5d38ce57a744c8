"""The promises about each job: it is not lost, runs when it should, and ends once.

Each check yields the name of a broken promise and a description.
"""

import itertools
import math
from collections import Counter

from .check_last_cancels import must_be_cancelled
from .check_overlaps import is_only_late
from .check_starts import ONE_START, explains_death
from .model import RETRY_DELAY_S, Model, walk
from .process import KEEP_S

_LOST_CLAIM = ("max attempts exceeded", "ClaimLost", "claim")


def check_jobs(history):
    """Run this module's checks."""
    for job in history.jobs.values():
        for check in (
            _ending,
            _deaths,
            _repeats,
            _attempts,
            _times,
            _queues,
            _cancellation,
            _alerts,
            _waiters,
        ):
            yield from check(history, job)
    yield from _ledger(history)
    yield from _transactions(history)
    yield from _pauses(history)


def _ending(history, job):
    """A committed job ends in a way that its runs explain, and a rolled back one never runs."""
    if job.enqueue and not job.enqueue.answer:
        if job.runs or job.state != "unknown":
            yield (
                "rollback",
                f"{job} was rolled back, but is {job.state} after {len(job.runs)} runs",
            )
        return
    returned = history.results_of(job)
    if job.state in {"dead", "live"} or job.is_deleted or history.may_be_cancelled(job):
        return
    if job.state == "unknown" and (job.root or history.may_be_merged(job)):
        return  # A redrive of its parent replaces a dead child.
    if job.state not in {"succeeded", "unknown"} or not returned:
        yield "lost", f"{job} is {job.state}, and {len(returned)} runs returned"
    elif job.enqueue and _keeps_result(history, job) and job.result not in returned:
        yield "result", f"{job} has the result {job.result}, but returned {returned}"


def _keeps_result(history, job):
    """Return whether a job's result must still be stored. The clock can jump past `keep_result`."""
    began = max((run.began for run in job.runs), default=0)
    jumped = sum(seconds for when, seconds in history.jumps if when > began)
    return history.options(job).get("keep_result", True) and jumped < KEEP_S


def _deaths(history, job):
    """A job dies only of its own failure, of expiry, or of faults that used up its attempts."""
    options = history.options(job)
    deaths = [(each.began, each.answer) for each in job.redrives]
    for at, error in deaths + [(math.inf, job.error)] * (job.state == "dead"):
        runs = [run for run in job.runs if run.began < at]
        is_scripted = any(
            text in error for text in ("scripted", "child", "sub-exception", "in time")
        )
        is_scripted |= "timed out" in error and any(c.outcome == "timeout" for c in job.calls)
        is_troubled = history.was_touched(job, before=at)
        if not (
            history.died_of_loss(job, error)
            or explains_death(history, job, error)
            or (is_troubled and ONE_START in error)
            or (is_scripted and any(run.ending == "raised" for run in runs))
            or (is_troubled and any(text in error for text in _LOST_CLAIM))
            or (is_troubled and "DatabaseError" in error and _uses_database(history, job))
            or ("timeout" in options and ("timed out" in error or "max attempts" in error))
            or ("expires" in options and "expired" in error)
            or ("unique_key" in options and "unique" in error and job.redrives)
        ):
            yield "death", f"{job} died of {error!r}"


def _uses_database(history, job):
    nodes = [node for node, _ in walk(history.body(job))]
    return any(
        node["do"] in {"once", "transaction"} or node.get("value") == "ref" for node in nodes
    )


def _repeats(history, job):
    """A job does not run after it has returned, even late, unless a fault has lost that success."""
    for run, later in itertools.combinations(job.runs, 2):
        has_succeeded = is_only_late(history, run) and history.is_sound(run.claim)
        has_succeeded |= run.ending == "returned" and not run.is_disturbed
        if has_succeeded and not later.may_be_lost:
            yield "runs after returning", f"{job} returned, and ran again"


def _attempts(history, job):
    """Waits and short outages use no attempt, and a job gets exactly the attempts it is due."""
    limit = history.options(job).get("max_attempts", 3)
    for run, later in itertools.pairwise(job.runs):
        if later.attempt > limit:
            yield "attempts", f"{job} got attempt {later.attempt} of {limit}"
        is_free = run.ending == "suspended" and not (run.is_disturbed or later.is_disturbed)
        # A claim that commits without an answer uses an attempt too.
        if (
            is_free
            and later.attempt > run.attempt
            and not history.was_touched(job, run.ended, later.began)
        ):
            yield "attempts", f"{job} used an attempt by waiting"


def _times(history, job):
    """A job starts neither before its delay nor after its expiry, and a retry keeps its delay."""
    if job.enqueue and job.runs and not (job.hurried or job.redrives):
        due = job.enqueue.value + job.options.get("delay", 0)
        if "delay" in job.options and job.runs[0].wall < due:
            yield "early", f"{job} started {due - job.runs[0].wall:.1f} s before its delay ended"
    if job.enqueue and "expires" in job.options and not history.went_back:
        deadline = job.enqueue.ended + job.options["expires"] + 2
        for run in job.runs:
            if run.began > deadline and not (run.is_disturbed or job.was_redriven(0, run.began)):
                yield "expiry", f"{job} started {run.began - deadline + 2:.1f} s after it expired"
    if job.hurried or history.went_back:
        return
    for name in {call.name for call in job.calls}:
        for call, later in itertools.pairwise(each for each in job.calls if each.name == name):
            is_delayed = call.outcome in {"retry", "snooze"} and not call.run.is_disturbed
            # Limitation: a transaction that raises just before an outage is repeated without delay.
            is_repeat = name.startswith("transaction") and later.run is call.run
            is_delayed &= not is_repeat or history.is_calm(call.ended, later.began, call.run.worker)
            is_reset = job.was_redriven(call.began, later.began) or later.run.is_disturbed
            if is_delayed and not is_reset and later.wall < call.wall + RETRY_DELAY_S:
                yield "early", f"{job} retried {name} after {later.wall - call.wall:.1f} s"


def _queues(history, job):
    """A job runs only on a worker that serves its queue."""
    queue = history.options(job).get("queue")
    for run in job.runs if job.enqueue else ():
        if not run.worker.serves(queue):
            yield "queues", f"{job} ran on {run.worker}, which does not serve {queue}"


def _cancellation(history, job):
    """A job that was cancelled does not start again."""
    for cancel in job.cancels:
        is_live = any(
            run.began < cancel.began and cancel.ended < run.ended and run.claim.is_saved
            for run in job.runs
        )
        if is_live and cancel.answer is False:
            yield "cancellation", f"{job} was running, but could not be cancelled"
        for run in job.runs if cancel.answer else ():
            is_late = run.began > cancel.ended + 1 and history.is_calm(
                cancel.began, run.began, run.worker
            )
            if is_late and not job.was_redriven(cancel.began, run.began):
                yield "cancellation", f"{job} started after it was cancelled"


def _alerts(history, job):
    """`on_dead` is enqueued once per death. A redrive may forestall it after a crash or expiry."""
    if not (history.scenario.get("on_dead") and job.enqueue):
        return
    is_dead = job.state == "dead"
    deaths = [each for each in job.redrives if not must_be_cancelled(history, job, each.began)]
    certain = (each for each in deaths if not history.may_be_cancelled(job, each.began))
    least = is_dead + sum("scripted" in each.answer for each in certain)
    most = is_dead + len(deaths) + len(history.late_successes(job))
    alerted = max((history.claims[ref][0].began for ref in job.alerts), default=0)
    if len(job.alerts) > most or len(job.alerts) < (least):
        yield "on_dead", f"{job} died {most} times, and had {len(job.alerts)} alerts"
    elif is_dead and any(alerted < each.began for each in job.redrives):
        yield "on_dead", f"{job} died again after a redrive, and had no new alert"


def _waiters(history, job):
    """A caller of `result` learns of the job's end at once, and not before."""
    ends = [run.claim for run in job.runs if run.claim.action in {"ack", "dead"}]
    is_kept = history.options(job).get("keep_result", True)
    if job.awaited and ends and is_kept and not history.was_touched(job):
        late = job.awaited.ended - ends[0].settled
        is_wrong = ends[0].action != job.awaited.answer or not 0 < late < 0.5
        if is_wrong and not (job.was_redriven(0, ends[0].settled + 0.5) or job.cancels):
            yield "result", f"the caller of {job} saw {job.awaited.answer} after {late:.2f} s"


def _ledger(history):
    """`once` and `transaction` commit at most once, and `once` has if the job got past it."""
    counts = Counter((ref, name) for ref, name, _ in history.ledger)
    calls = {(ref, c.name, c.value) for ref, job in history.jobs.items() for c in job.calls}
    for ref, name, _ in (each for each in history.ledger if tuple(each) not in calls):
        yield "commit order", f"{name} of {history.jobs.get(ref)} committed after a lost commit"
    for (ref, name), count in counts.items():
        if count > 1:
            yield "exactly once", f"{name} of {history.jobs[ref]} committed {count} times"
    for job in history.jobs.values():
        for run in job.runs:
            if run.ending == "returned":
                (model := Model(run.seen, run.worker.version)).run(history.body(job))
                for name in model.reached:
                    if name.startswith("once") and not counts[job.id, name]:
                        yield "exactly once", f"{name} of {job} never committed"


def _transactions(history):
    """A `transaction` gives the value that it committed, and fails only if it committed nothing."""
    counts = Counter((ref, name) for ref, name, _ in history.ledger)
    for job in history.jobs.values():
        for run in job.runs:
            for name, seen in run.seen.items():
                if name.startswith("transaction"):
                    is_booked = [job.id, name, seen.value] in history.ledger
                    is_final = not job.was_redriven(seen.at, math.inf)
                    if (counts[job.id, name] and is_final) if seen.failed else not is_booked:
                        yield (
                            "exactly once",
                            f"{name} of {job} gave {seen.value}, unlike the ledger",
                        )


def _pauses(history):
    """No job starts while its task or named queue is paused."""
    for method, name, pause, resume in history.pauses:
        for job in history.jobs.values() if method == "pause" else ():
            # A schedule's options may have put its job in another queue.
            queue = history.options(job).get("queue") if job.task != "report" else None
            for run in job.runs if name in {job.task, queue} else ():
                is_inside = pause.ended + 1 < run.began < resume.began
                if is_inside and history.is_calm(pause.began, run.began, run.worker):
                    yield "pause", f"{job} started while {name} was paused"
