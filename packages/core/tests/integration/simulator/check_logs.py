"""Workers log what happened and nothing else, and do not call the database without need."""

import itertools
import logging
import re
from collections import Counter

from .check_last_cancels import must_be_cancelled
from .check_limits import LIMITS
from .loop import PROCESS
from .model import stored_name, walk

_OF_FAILURES = {"job.dead", "job.failed", "step.failed"}
_OF_TIMEOUTS = {"job.left_running", "job.raised_late", "job.lost", "settling.late"}
_OF_TIMEOUTS |= {"thread.raised_late", "jobs.unsettled"}
_OF_FAILOVERS = {"epoch.changed", "job.commits_lost"}
"""`check_failovers` checks these."""
_OF_CLAIMS = {
    "job.isolated": lambda history, claim: history.may_be_suspect(claim),
    "branch.failed": lambda _, claim: claim.run and claim.run.branches and claim.run.parked,
    "job.saved_late": lambda history, claim: claim.action == "ack" and not history.is_sound(claim),
    "job.hung": lambda history, claim: (
        claim.run and history.hangs_at(claim.run) < claim.run.busy_until
    ),
    "job.cancelled_after_start": lambda history, claim: (
        "at_most_once" in history.task_options(claim.task)
        # An interruption can reach a plain function's thread before the function's first line.
        and (not claim.run or history.may_be_cancelled(claim.run.job))
    ),
    "deploy.check_failed": lambda _, claim: claim.has_typo,
}
"""For each of these events, whether a claim of its job explains it."""
_BUGS = (AttributeError, TypeError, NameError, KeyError, IndexError, AssertionError, ValueError)
_PLACES = re.compile(r"\nfuture: .*| at 0x\w+|<_Task .*>|/\S*/(?=shop_|simulator/)")
"""The paths and addresses in a message, which differ between two runs of a seed."""


class Recorder(logging.Handler):
    """Gives each log record to the process that wrote it."""

    def emit(self, record):
        if (worker := PROCESS.get()) is not None and not worker.is_killed:
            history = worker.world.history
            record.at = history.now()
            record.event = getattr(record, "event_name", "").removeprefix("alkstore.")
            worker.records.append(record)
            history.note(f"{worker} logs {record.event}: {_PLACES.sub('', record.getMessage())}")


def check_logs(history):
    """Run this module's checks."""
    for worker in history.workers:
        claims = [claim for claim in history.all_claims if claim.worker is worker]
        for record in worker.records:
            if not _is_explained(history, worker, claims, record):
                yield f"log {record.event}", f"{worker} logged {record.getMessage()}"
        for claim in claims:
            if claim.run and claim.is_saved and history.is_sound(claim):
                yield from _failures(history, claim)
        yield from _shutdown(history, worker, claims)
        yield from _load(history, worker, claims)
    yield from _deaths(history)


def is_rejected_check(history, job, record):
    """Return whether a record says that a job keeps its wait, after a deploy that is rejected."""
    if record.event != "deploy.check_failed":
        return False
    # Limitation: if a deploy removes the wait for which a failed fork was waiting, the check raises
    # that saved failure. The job then dies only when the wait ends.
    body = history.body(job)
    waits = [node for node, path in walk(body) if node.get("only") == 1 and path]
    is_removed = any(node["do"] in {"sleep", "wait"} for node in waits)
    return is_removed and record.error.startswith("TaskFailed") and history.has_new_code(job)


def was_rejected_check(history, run):
    """Return whether a run only found that new code cannot replay the job, which waits on."""
    records = (each for each in run.worker.records if run.began < each.at < run.claim.settled)
    return any(is_rejected_check(history, run.job, each) for each in records)


def _is_explained(history, worker, claims, record):
    if record.exc_info and isinstance(record.exc_info[1], _BUGS):
        return False
    if record.event in _OF_FAILOVERS or _is_of_lost_claim(history, worker, record):
        return True
    return _has_cause(history, worker, claims, record)


def _has_cause(history, worker, claims, record):
    if record.event == "job.cancelled_instead_of_dead":
        # The worker that finds the death need not be the one that had the job.
        # Find it by its ref, because a copy gives it another row id.
        claims = (each for each in history.all_claims if each.ref in record.getMessage())
        return any(not each.run or history.may_be_cancelled(each.run.job) for each in claims)
    if explains := _OF_CLAIMS.get(record.event):
        return any(
            explains(history, c) or (c.run and is_rejected_check(history, c.run.job, record))
            for c in claims
            if c.row.id == record.job_id
        )
    if record.event in _OF_FAILURES:
        is_death = record.event == "job.dead"
        lacks_exception = is_death and "scripted" in record.error and not record.exc_info
        return (record.levelno == logging.ERROR) == is_death and not lacks_exception
    if record.event in _OF_TIMEOUTS and any(
        claim.row.id == getattr(record, "job_id", claim.row.id)
        and (not history.is_sound(claim) or (claim.run and _is_cut(history, claim.run, record)))
        for claim in claims
    ):
        return True
    since = record.at - (60 if record.event == "schedules.lost" else 0)
    return record.levelno == logging.WARNING and (
        record.event == "burst.missed" or not history.is_calm(since, record.at, worker)
    )


def _is_of_lost_claim(history, worker, record):
    """Return whether a record may be about a run that a failover has taken out of the history."""
    ids = {c.row.id for c in history.lost_claims if c.worker is worker and c.began < record.at}
    if hasattr(record, "job_id"):
        return record.job_id in ids
    return bool(ids) and record.event in _OF_TIMEOUTS


def _is_cut(history, run, record):
    """Return whether a run may have ended while its work went on."""
    has_late_call = record.event == "thread.raised_late" and any(
        call.ended < record.at and call.outcome != "ok" for call in run.calls
    )
    may_abandon = history.may_be_cancelled(run.job, record.at)
    has_left_thread = record.event == "job.left_running" and run.ended < record.at < run.busy_until
    return run.is_disturbed or ((has_late_call or has_left_thread) and may_abandon)


def _failures(history, claim):
    """Each failed attempt of a job or a step is logged once, with its outcome."""
    run, saved = claim.run, claim.settlement
    records = [
        each
        for each in claim.worker.records
        if claim.began < each.at < claim.settled and getattr(each, "job_id", 0) == claim.row.id
    ]
    # A run whose claim has expired can go on beside this one, and logs its own failures.
    lost = [each for each in run.job.runs if each.worker is run.worker and each.began < run.began]
    lost = [each for each in lost if claim.began < each.claim.settled and not each.claim.is_saved]
    found = [(r.outcome, r.delay_s is None, r.attempt) for r in records if r.event == "job.failed"]
    found = [f for f in found if f[2] not in {each.attempt for each in lost} - {run.attempt}]
    outcome = {"retry": "retried", "dead": "dead"}.get(saved.action)
    if found != [(outcome, outcome == "dead", run.attempt)] * bool(outcome):
        yield "failure log", f"{run.job} ended with {saved.action}, but logged {found}"
    others = [call.ended for each in lost for call in each.calls if call.has_failed]
    records = [each for each in records if not any(0 <= each.at - at < 0.01 for at in others)]
    steps = sorted(each.step for each in records if each.event == "step.failed")
    # The thread of a step that a timeout has abandoned logs its failure in another way.
    late = [each.at for each in claim.worker.records if each.event == "thread.raised_late"]
    failures = (call for call in run.calls if call.has_failed)
    calls = [call for call in failures if not any(0 <= at - call.ended < 0.01 for at in late)]
    calls = [call for call in calls if not any(0 <= call.ended - at < 0.01 for at in others)]
    names = [call.name for call in calls if call.name in run.entered]
    failed = sorted(stored_name(history.body(run.job), name) for name in names)
    # A step that has left only its marker fails in the next run, without a call.
    is_marked = any(each.is_disturbed for each in run.job.runs if each.began < run.began)
    is_marked &= not Counter(failed) - Counter(steps)
    if steps != failed and not (is_marked or run.is_disturbed or history.may_be_cancelled(run.job)):
        yield "failure log", f"{failed} of {run.job} failed, but it logged {steps}"


def _deaths(history):
    """Each death is logged once. A crash can lose the line."""
    records = [r for worker in history.workers for r in worker.records if r.event == "job.dead"]
    counts = Counter(each.task_id for each in records)
    for job in history.jobs.values():
        deaths = [each for each in history.claims[job.id] if each.action == "dead"]
        certain = (each for each in deaths if not history.may_be_cancelled(job, each.settled))
        least = sum(each.is_saved and history.is_sound(each) for each in certain)
        most = sum(not must_be_cancelled(history, job, each.began) for each in job.redrives)
        most += (job.state == "dead") + len(history.late_successes(job))  # It undoes a death.
        if job.error == "max attempts exceeded" and not deaths:
            # No worker has saved this death, so one has to find it.
            # A jump of the clock can end its claim before any snapshot has shown it.
            seen = (at for at, rows in history.snapshots if job.id in rows)
            died = max(seen, default=history.claims[job.id][-1].began)
            due = died + 11
            # worker-failures.md: the periodic checks can be late after the clock is set back.
            due += 10 * any(by < 0 and died - 10 < at < due for at, by in history.jumps)
            is_steady = history.is_calm(died, due) and all(
                not died - 5 < at < due for at in history.stops
            )
            if is_steady and not any(r.task_id == job.id and r.at < due for r in records):
                yield "death log", f"{job} died at {died - 1000:.2f} s, which was not logged soon"
        lost = sum(r.task_id == job.id and history.may_be_lost(r.at) for r in records)
        if job.enqueue and not least <= counts[job.id] <= most + lost:
            yield "death log", f"{job} died {most} times, and was logged {counts[job.id]} times"


def _shutdown(history, worker, claims):
    """A worker that is told to stop starts nothing, and exits as soon as its jobs have ended."""
    if not history.is_calm(worker.ended, min(worker.exited, worker.grace_ends + 1), worker):
        return
    runs = [claim.run for claim in claims if claim.run]
    runs += [c.lost_run for c in history.lost_claims if c.worker is worker and c.lost_run]
    idle = max([worker.ended, *(run.busy_until for run in runs)])
    if any(run.began > worker.ended + history.margin for run in runs):
        yield "shutdown", f"{worker} started a job after it was told to stop"
    is_late = worker.exited > min(idle, worker.grace_ends + 6) + 2 * history.margin
    if is_late and not any(
        each.began < worker.exited and worker.ended < each.ended for each in history.transactions
    ):
        yield "shutdown", f"{worker} took {worker.exited - worker.ended:.2f} s to stop"
    if worker.has_left and worker.left_tasks and all(run.claim.is_saved for run in runs):
        yield "shutdown tasks", f"{worker} left {worker.left_tasks} running"


def _load(history, worker, claims):
    """A worker's calls of each engine method are in proportion to its time and the work."""
    seconds = worker.exited - worker.began
    work = sum(worker.began < at < worker.exited for at in history.activity)
    for method, count in Counter(method for _, method in worker.engine.calls).items():
        if count > 2 * (15 + 2 * seconds + work) + _burst_calls(worker, claims):
            yield "load", f"{worker} called {method} {count} times in {seconds:.0f} s"
    # A worker checks each limit that is reached twice a second.
    options = map(history.task_options, history.scenario["tasks"])
    polls = 3 + 2 * sum(bool(LIMITS & each.keys()) for each in options)
    for last, following in itertools.pairwise(history.activity):
        began, ended = max(last, worker.began) + 1, min(following, worker.ended) - 0.5
        if ended - began > 1 and history.is_calm(began - 6, ended):
            calls = Counter(method for at, method in worker.engine.calls if began < at < ended)
            # It does the same for a unique key that an open transaction has locked.
            locked = [t for t in history.transactions if t.began < ended and began < t.ended]
            keys = {each.value.get("options", {}).get("unique_key") for each in locked} - {None}
            # Each blocked job costs up to four scans. Repeated claims are checked below.
            blocked = {each.ref for each in claims if began - 0.5 < each.began < ended}
            most = (polls + 2 * len(keys)) * (3 + ended - began) + 4 * len(blocked)
            if max(calls.values(), default=0) > most:
                yield "load", f"{worker} was idle at {began - 1000:.2f} s, but called {calls}"
    for ref, count in Counter(c.ref for c in claims if not (c.run or c.is_ahead)).items():
        if count > 10 + work / 2:
            yield "load", f"{worker} claimed {history.jobs.get(ref)} {count} times in vain"


def _burst_calls(worker, claims):
    """Return the calls of one method that a burst may make while it waits for a group's rate."""
    starts = [each.began for each in claims if "alkstore-group-rate" in each.row.headers]
    if not worker.options.get("burst"):
        return 0
    waits = (b - a for a, b in itertools.pairwise([worker.began, *starts]))
    # Its checks slow from ten a second to one, and each has up to ten scans.
    return 10 * sum(min(10 * seconds, 7 + seconds) for seconds in waits)
