"""A job never runs beside itself, a late return is a success, and one attempt means one start."""

import itertools
import math
from collections import defaultdict


def check_overlaps(history):
    """Run this module's checks."""
    for job in history.jobs.values():
        for check in (_runs, _steps, _one_start, _late_steps, _expired_successes):
            yield from check(history, job)


def is_only_late(history, run):
    """Return whether a plain function has returned after a timeout that did not tell it to stop."""
    options = history.options(run.job)
    is_late = run.ended - run.began > options.get("timeout", math.inf)
    may_be_told = options.get("interrupt") or history.is_workflow(run.job)
    return run.is_plain and run.ending == "returned" and is_late and not may_be_told


def _runs(_history, job):
    """Two runs overlap only on two workers, of which one has lost its claim to a fault."""
    for run, later in itertools.combinations(job.runs, 2):
        if run.worker is later.worker:
            is_excused = run.claim.row.id != later.claim.row.id or run.claim.is_lost
        else:
            is_excused = run.may_be_lost or later.may_be_lost
        if later.began < run.busy_until and not is_excused:
            yield "overlapping runs", f"{job} ran on {run.worker} and {later.worker} at once"


def _steps(_history, job):
    """A run does not retry a step whose thread is still running."""
    for run in job.runs:
        for call, later in itertools.combinations(run.calls, 2):
            if call.name == later.name and later.began < call.ended:
                yield "overlapping steps", f"{call.name} of {job} ran twice at once"


def _one_start(history, job):
    """Only a redrive, a `Snooze` or lost commits restart a task or step that has one attempt."""
    starts = defaultdict(list)
    if history.is_workflow(job):
        for call in (each for each in job.calls if each.name.startswith("step")):
            if history.options(job, call.name).get("max_attempts") == 1:
                starts[call.name].append((call.began, call.run, [call]))
    elif history.options(job).get("max_attempts") == 1:
        starts["the function"] = [(run.began, run, run.calls) for run in job.runs]
    for name, found in starts.items():
        for (began, run, calls), (again, later, _) in itertools.pairwise(found):
            is_excused = run.claim.is_lost or any(call.outcome == "snooze" for call in calls)
            is_excused |= job.was_redriven(min(run.claim.began, later.claim.began), again)
            if not is_excused:
                yield "one start", f"{name} of {job} started at {began - 1000:.2f} s, and again"


def _late_steps(history, job):
    """A plain step that returns after its own timeout, or that of its workflow, is not repeated."""
    if history.was_touched(job) or history.may_be_cancelled(job):
        return
    for node in (each for each in history.body(job) if each["do"] == "step" and each.get("plain")):
        calls = [call for call in job.calls if call.name == node["name"]]
        if any(call.outcome == "ok" for call in calls[:-1]):
            yield "late return", f"{node['name']} of {job} returned, and ran again"
        for call in (each for each in calls if each.outcome == "ok"):
            if (seen := call.run.seen.get(call.name)) and seen.failed:
                yield "late return", f"{call.name} of {job} returned, but gave {seen.value!r}"


def _expired_successes(history, job):
    """A success counts although its claim has expired, unless another worker has taken the job."""
    if history.epochs or history.may_be_cancelled(job) or "expires" in history.options(job):
        return
    for claim in history.claims[job.id]:
        if not (claim.run and claim.action == "ack"):
            continue
        saved = claim.settled + history.margin
        rivals = (each for each in history.claims[job.id] if each.worker is not claim.worker)
        is_taken = any(claim.began < each.began < saved for each in rivals)
        is_taken |= job.was_redriven(claim.began, saved)
        if is_taken or not history.is_calm(claim.settled, saved, claim.worker):
            continue
        if job.state == "dead" or any(run.began > saved for run in job.runs):
            yield "late success", f"{job} succeeded at {claim.settled - 1000:.2f} s, in vain"
