"""What a checkpoint gives to the function is what happened in the outside world.

Each function returns what is wrong with an outcome, or something false.
"""

import math

from .check_starts import ONE_START
from .model import forks_around, signal_of

_ERROR_TYPES = {"error": "ServiceError", "other": "LookupError", "database": "DatabaseError"}
_ERROR_TYPES["timeout"] = "TimeoutError"


def outcomes(workflow):
    """Check every outcome that a run of the job has seen."""
    for name, pairs in workflow.seen.items():
        kind = workflow.node(name)["do"]
        for seen, run in pairs if kind in _PROBLEMS else ():
            if problem := _PROBLEMS[kind](workflow, name, seen, run):
                text = f"{name} of {workflow.job} gave {seen.value!r}, but {problem}"
                yield f"outcome of {kind}", text


def _step(workflow, name, seen, _run):
    node, job = workflow.node(name), workflow.job
    options = workflow.history.options(job, name)
    calls = [call for call in workflow.calls if call.name == name and call.began < seen.at]
    if not seen.failed:
        values = [call.value for call in calls if call.outcome == "ok"]
        return seen.value not in values and f"it returned {values}"
    is_touched = workflow.history.was_touched(job, before=seen.at)
    if ONE_START in seen.value:
        may_be_cut = is_touched or any(each.is_disturbed for each in job.runs) or job.cancels
        is_due = may_be_cut and options.get("max_attempts") == 1
        return not is_due and "nothing ended its only attempt"
    if node["do"] == "transaction" and is_touched:
        return None  # The failure of a transaction's own statements uses an attempt.
    fatal = {"fail", "other", "database"} if options.get("retry_on") else {"fail"}
    failed = [call.outcome for call in calls if call.outcome not in {"ok", "snooze"}]
    limit = options.get("max_attempts", 3)
    may_repeat = (
        is_touched
        or any(call.run.is_disturbed for call in calls)
        or job.cancels
        or job.was_redriven(0, seen.at)
    )
    # A call that outlasts its time limit uses an attempt, unless its run can save its late value.
    seconds = node.get("using", {}).get("timeout", math.inf)
    late = [call for call in calls if call.ended - call.began > seconds]
    unsaved = sum(call.outcome == "ok" and call.run.is_disturbed for call in late)
    if (len(failed) + unsaved < limit and not fatal & set(failed)) or (
        len(failed) > limit and not may_repeat
    ):
        return f"{len(failed)} of {limit} attempts failed"
    kinds = [_ERROR_TYPES.get(outcome, "") for outcome in failed]
    # A function in a thread that fails after its time limit has timed out.
    kinds += ["TimeoutError"] * len(late)
    described, error_type = seen.value.partition("[type ")[1:]
    return described and not any(kind in error_type for kind in kinds) and f"it raised {kinds}"


def _too_soon(workflow, name, seen, seconds):
    entered = min(run.entered[name][1] for run in workflow.job.runs if name in run.entered)
    is_early = seen.wall - entered < seconds and not workflow.history.went_back
    return is_early and f"only {seen.wall - entered:.1f} s had passed"


def _sleep(workflow, name, seen, _run):
    return _too_soon(workflow, name, seen, workflow.node(name).get("seconds", 1))


def _wait(workflow, name, seen, run):
    node, job = workflow.node(name), workflow.job
    sent = workflow.accepted(signal_of(node, name))
    (earliest, latest), wall_at = workflow.deadline(name), workflow.history.wall_at
    stays_open = "signal" in node or forks_around(workflow.body, name)
    if not seen.failed:
        # A wait that closes its name hears any sender that could not see its deadline yet.
        claims = (each.claim for each in job.runs if name in each.parked and each.claim.is_saved)
        known_at = 0 if stays_open else min((each.settled for each in claims), default=math.inf)
        if any(wall_at(each.began) > latest and each.began > known_at for each in sent):
            return "it was sent after the deadline"
        return seen.value not in [each.value for each in sent] and "nobody sent that"
    if stays_open:
        # Only a signal that came before the deadline must win.
        is_due = any(wall_at(each.ended) < earliest for each in sent)
    else:
        # The job's death opens the signal again.
        deaths = [each.ended for each in job.runs if each.ending == "raised"]
        opens_at = min((at for at in deaths if at > seen.at), default=math.inf)
        is_due = any(each.ended < opens_at for each in sent)
    if is_due and not run.is_disturbed:
        return "the signal was accepted"
    return _too_soon(workflow, name, seen, node.get("timeout", math.inf))


def _children(workflow, name, seen, _run):
    node = workflow.node(name)
    tasks = node.get("tasks", [])
    children = [
        [job for job in workflow.children(name) if job.key == f"{workflow.job.key}/{name}/{n}"]
        for n in range(len(tasks))
    ]
    may_fail = [_may_fail(workflow, *each) for each in zip(children, tasks, strict=True)]
    if seen.failed and ": calls' failed" in seen.value:
        return ONE_START not in seen.value and "its function cannot fail"
    if seen.failed:
        return not any(may_fail) and "no child failed"
    if node.get("batch"):
        return _batch(workflow, children, may_fail, seen.value)
    values = [seen.value] if node.get("style") == "call" and tasks else seen.value
    for jobs, task, value, is_fragile in zip(children, tasks, values, may_fail, strict=True):
        returned = [run.value for job in jobs for run in job.runs if run.ending == "returned"]
        if not (is_fragile if isinstance(value, str) else value in returned):
            return f"{task} returned {returned}"
        if len(jobs) > 1 and not workflow.job.was_redriven(0, math.inf):
            return f"it started {task} {len(jobs)} times"
    return None


def _batch(workflow, children, may_fail, values):
    """Each child counts once, and as a success only if it has returned."""
    runs = [[run for job in jobs for run in job.runs] for jobs in children]
    returned = sum(any(run.ending == "returned" for run in each) for each in runs)
    least = may_fail.count(False)
    if len(values) != len(children) or not least <= values.count(None) <= returned:
        return f"{returned} of {len(children)} children returned, and {least} cannot have failed"
    is_repeated = any(len(jobs) > 1 for jobs in children)
    return is_repeated and not workflow.job.was_redriven(0, math.inf) and "it started a child twice"


def _may_fail(workflow, jobs, task):
    history = workflow.history
    return (
        workflow.has_troubled_child(task)
        or "timeout" in history.scenario["tasks"][task].get("options", {})
        or history.may_be_cancelled(workflow.job)
        or any(job.cancels or any(run.ending == "raised" for run in job.runs) for job in jobs)
    )


_PROBLEMS = {
    "step": _step,
    "transaction": _step,
    "sleep": _sleep,
    "wait": _wait,
    "children": _children,
}
