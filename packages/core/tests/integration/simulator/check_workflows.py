"""The promise of workflows: where one is suspended changes neither its result nor its effects."""

import itertools
import math

from .check_outcomes import outcomes
from .model import (
    Model,
    are_concurrent,
    enclosing,
    forks_around,
    has_asyncio_tasks,
    stored_name,
    walk,
)
from .workflow import Workflow, has_failure

_FAILURES = ("TaskFailed", "TaskCancelled", "TimeoutError")


def check_workflows(history):
    """Run this module's checks."""
    checks = (_agreement, _effects, _abandoned_branches, outcomes, _meaning)
    checks += (_endings, _redrives, _needless_runs, _signals)
    for job in history.jobs.values():
        workflow = Workflow(history, job)
        for check in checks:
            yield from check(workflow)


def _agreement(workflow):
    """Every run gets the same from a checkpoint, unless a redrive resumes an open failure."""
    job = workflow.job
    for name, pairs in workflow.seen.items():
        node = workflow.node(name)
        for (seen, run), (later, later_run) in itertools.pairwise(pairs):
            if (seen.failed, seen.value) == (later.failed, later.value):
                continue
            # New code may change which branch finishes first.
            if run.worker.version != later_run.worker.version and _changes_branches(node):
                continue
            # Limitation: `except*` also runs while a branch in its body is being suspended, and
            # that branch can add its own failure in a later run.
            around = (
                each for at in run.parked for _, each, _ in enclosing(workflow.body, at, "body")
            )
            if node.get("star") and name in around:
                continue
            may_change = has_failure(seen)
            is_open = may_change and workflow.final_at(name) > later_run.began
            # A run that lost its claim can go on with what it read before a redrive.
            is_stale = (run.is_disturbed or later_run.is_disturbed) and (
                may_change or has_failure(later)
            )
            is_reset = job.was_redriven(min(run.began, later_run.began), later.at)
            # A death already deletes the open failures, so such a run can then save its value.
            has_died = run.claim.action == "dead" and run.claim.settled < later.at
            is_reset |= has_died and later_run.began < run.began
            if not (is_reset and (is_open or is_stale)):
                text = f"{name} of {job} gave {seen.value!r}, and then {later.value!r}"
                yield f"runs disagree at {node['do']}", text


def _changes_branches(node):
    return node["do"] == "try" and any(
        "only" in inner and any("branches" in outer for outer, _ in path)
        for inner, path in walk([node])
    )


def _effects(workflow):
    """A step that has started is saved, and repeats only after a lost claim."""
    job = workflow.job
    calls = [call for call in workflow.calls if not call.run.is_disturbed]
    for index, call in enumerate(calls):
        values = [seen for seen, _ in workflow.seen.get(call.name, ()) if not seen.failed]
        if values and values[0].at < call.run.began:
            yield "effect repeats", f"{call.name} of {job} ran again after it was saved"
        is_cancelled = workflow.history.may_be_cancelled(job, call.run.busy_until + 1)
        if is_cancelled or workflow.node(call.name)["do"] != "step":
            continue
        is_overdue = call.ended - call.run.began > workflow.options.get("timeout", math.inf) - 1
        if call.outcome == "interrupted" and not is_overdue:
            yield "step is interrupted", f"{call.name} of {job} was cancelled"
        # Of two overlapping deliveries, the one that lost its claim may save its failure first.
        is_overruled = any(
            each.name == call.name and each.run.is_disturbed and each.outcome != "ok"
            for each in workflow.calls
            if each.began < call.ended and each.ended > call.run.began
        )
        is_repeated = any(later.name == call.name for later in calls[index + 1 :])
        if call.outcome == "ok" and is_repeated and not is_overruled:
            yield "effect repeats", f"{call.name} of {job} ran again without a lost claim"


def _abandoned_branches(workflow):
    """Once a failure has been compensated, no step starts in the code that it has ended."""
    for call in [call for call in workflow.calls if not call.run.is_disturbed]:
        if "only" in workflow.node(call.name) and workflow.history.has_new_code(workflow.job):
            continue  # A step that a deploy adds runs even before the point that the job reached.
        for _, name, _ in enclosing(workflow.body, call.name, "body"):
            if workflow.final_at(name) < call.began:
                yield "abandoned branch", f"{call.name} of {workflow.job} ran after {name} caught"


def _meaning(workflow):
    """The job's result and effects are those of the function run once, without suspension."""
    job = workflow.job
    for run in job.runs:
        if run.ending == "returned" and not run.is_disturbed:
            verdict = Model(_known(workflow, run.ended), run.worker.version).run(workflow.body)
            if verdict != ("returned", tuple(run.value)):
                yield "result differs", f"{job} returned {run.value} instead of {verdict}"
    # A redrive or a deploy can change the path, so also follow it up to the start of each run.
    versions, reached = {run.worker.version for run in job.runs}, set()
    ends = [run.began for run in job.runs if len(versions) > 1 or job.was_redriven(0, run.began)]
    for end, version in itertools.product([*ends, math.inf], versions):
        (model := Model(_known(workflow, end), version)).run(workflow.body)
        reached |= model.reached
    for call in workflow.calls:
        if call.name not in reached:
            yield "effects differ", f"{job} ran {call.name}, which is not on its path"


def _known(workflow, end):
    """Return the latest outcome of each checkpoint at a time."""
    return {
        name: seen for name, pairs in workflow.seen.items() for seen, _ in pairs if seen.at < end
    }


def _endings(workflow):
    """A function that has raised a checkpoint's failure has ended the job."""
    job = workflow.job
    for run, later in itertools.pairwise(job.runs):
        is_final = run.ending == "raised" and run.value.startswith(_FAILURES)
        is_sound = not (run.is_disturbed or later.is_disturbed)
        if is_final and is_sound and not job.was_redriven(run.began, later.began):
            yield "runs after raising", f"{job} raised {run.value}, and ran again"


def _redrives(workflow):
    """One redrive resumes every failure that the function does not catch."""
    job = workflow.job
    for redrive, (name, pairs) in itertools.product(job.redrives, workflow.seen.items()):
        kind = workflow.node(name)["do"]
        before = [run for run in job.runs if run.began < redrive.began]
        died_of_failure = before and before[-1].ending == "raised" and not before[-1].is_disturbed
        if not died_of_failure or not any(text in redrive.answer for text in ("scripted", "child")):
            continue
        tries = [node for node, _, _ in enclosing(workflow.body, name, "body")]
        is_caught = any(node.get("handler") or not node.get("reraise") for node in tries)
        is_caught |= any(
            fork.get("collects")
            or (fork["style"] == "race" and not _is_named(workflow, name, redrive))
            for fork, _, _ in forks_around(workflow.body, name)
        )
        # Another asyncio task's checkpoint may have acted on any failure that was not raised.
        is_caught |= has_asyncio_tasks(workflow.body) and not _is_named(workflow, name, redrive)
        is_caught |= _went_on(workflow, name, before[-1])
        if is_caught or kind not in {"step", "transaction", "children"}:
            continue
        later = [seen for seen, run in pairs if run.began > redrive.began and not run.is_disturbed]
        if any(seen.failed for seen in later) and not _may_fail_anew(workflow, name, redrive.began):
            yield f"redrive of {kind}", f"{name} of {job} failed again without running"


def _went_on(workflow, name, run):
    """Return whether a run left a failure behind, as in an abandoned asyncio task, and went on."""
    failed_at = run.seen[name].at if name in run.seen else math.inf
    later = (other for other, (at, _) in run.entered.items() if at > failed_at)
    return any(not are_concurrent(workflow.body, name, other) for other in later)


def _is_named(workflow, name, redrive):
    return f"{stored_name(workflow.body, name)}'" in redrive.answer


def _may_fail_anew(workflow, name, since):
    kind = workflow.node(name)["do"]
    times = [call.began for call in workflow.calls if call.name == name]
    if kind == "transaction" and workflow.history.was_touched(workflow.job, since):
        return True
    if kind == "children" and workflow.has_troubled_child():
        return True
    if kind == "children":
        children = workflow.children(name)
        if any(workflow.history.options(child).get("at_most_once") for child in children):
            return True  # A redrive of the parent does not start it again.
        times += [each.began for child in children for each in (*child.runs, *child.cancels)]
        # A child that was still running at the redrive can fail afterwards.
        times += [run.claim.settled for child in children for run in child.runs]
        times.append(next(seen.at for seen, _ in workflow.seen[name] if seen.failed))
    return any(at > since for at in times)


def _needless_runs(workflow):
    """Nothing wakes a waiting job without a reason, not even a deploy of other code."""
    job = workflow.job
    if (
        job.signals
        or job.hurried
        or workflow.history.was_touched(job)
        or workflow.history.went_back
        or workflow.history.has_new_code(job)
        or workflow.history.has_switched(job)
    ):
        return
    for run, later in itertools.pairwise(job.runs):
        is_same = run.waits == later.waits and run.seen.keys() == later.seen.keys()
        is_idle = not later.calls and not any(
            "children" in name and (name not in run.parked or len(run.waits) > 1)
            for name in run.waits
        )
        is_idle &= not job.was_redriven(run.began, later.began)
        if run.ending == later.ending == "suspended" and is_same and is_idle:
            yield "needless run", f"{job} ran only to wait at {run.waits} again"


def _signals(workflow):
    """A name takes one signal, and only while the job exists."""
    job, history = workflow.job, workflow.history
    runs = [run for run in job.runs if not run.is_disturbed]
    for signal in job.signals:
        accepted = workflow.accepted(signal.name)
        has_ended = any(
            run.ending == "returned" and run.busy_until + 1 < signal.began
            for run in runs
            if history.is_sound(run.claim)
        )
        if signal.answer and (has_ended or len(accepted) > 1):
            yield "signal", f"{job} accepted {signal.name} twice, or after it had ended"
        if signal.answer is False and job.enqueue and job.enqueue.ended < signal.began:
            is_closed = accepted or _may_be_closed(workflow, signal)
            if any(run.began > signal.ended for run in runs) and not is_closed:
                yield "signal", f"{job} refused {signal.name}"


def _may_be_closed(workflow, signal):
    """Return whether a signal came after the deadline of a wait that closes its name."""
    waits = {node["name"] for node, _ in walk(workflow.body) if node["do"] == "wait"}
    if signal.name.partition("-")[0] not in waits or forks_around(workflow.body, signal.name):
        return False
    return workflow.history.wall_at(signal.ended) >= workflow.deadline(signal.name)[0]
