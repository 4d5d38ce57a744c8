"""The rules of `job.map`, `job.parallel` and `job.race`, and of waits beside other branches."""

import itertools
import math

from .model import branches_of, forks_around, has_asyncio_tasks, retry_delays, signal_of
from .workflow import Workflow


def check_forks(history):
    """Run this module's checks."""
    for job in history.jobs.values():
        workflow = Workflow(history, job)
        for run in job.runs:
            checks = [_concurrency, _joins, _losers, _arguments]
            if history.is_sound(run.claim) and not run.is_disturbed:
                # Beside an asyncio task, a step's retry waits until the running steps have ended.
                checks += [] if has_asyncio_tasks(workflow.body) else [_live_waits, _suspension]
            for check in checks if run.entered else ():
                for problem in check(workflow, run):
                    yield f"branch {check.__name__[1:]}", f"{job} {problem}"
        yield from _order(workflow)
        yield from _winners(workflow)


def _concurrency(workflow, run):
    """A `map` has at most `concurrency` unfinished branches, and starts as many as it may."""
    for name, branches in run.branches.items():
        node = workflow.node(name)
        limit, parts = node.get("concurrency") or math.inf, branches_of(node, name)
        spans = [span for index in branches for span in _spans(workflow, run, name, index)]
        for began, _ in spans:
            if sum(start <= began < end for start, end in spans) > limit:
                yield f"ran more than {limit} branches of {name}"
        waiting = {
            index
            for inner in run.parked
            for _, fork, index in forks_around(workflow.body, inner)
            if fork == name
        }
        if run.ending == "suspended" and run.claim.action == "release" and not run.is_disturbed:
            has_more = node["style"] == "map" and len(branches) < len(parts)
            # A worker starts no more steps in branches after half of its grace period.
            is_closing = run.ended >= (run.worker.ended + run.worker.grace_ends) / 2
            if has_more and 0 < len(waiting) < limit and not is_closing:
                yield f"was suspended although {name} had room for another item"


def _spans(workflow, run, fork, index):
    """Yield from when until when a branch counts against `concurrency`."""
    branch, job = run.branches[fork][index], workflow.job
    began = branch.began
    if job.was_redriven(0, run.began) or workflow.history.has_new_code(job):
        # Later items may have to be replayed while earlier ones are unfinished again.
        own = workflow.node(fork), fork, index
        calls = [call for call in run.calls if own in forks_around(workflow.body, call.name)]
        began = min((c.began for c in calls if not _is_inserted(workflow, c)), default=math.inf)
        # Limitation: a step that a deploy has put before saved checkpoints is part of that replay,
        # so its item counts only while the step runs.
        yield from ((call.began, call.ended) for call in calls if call.began < began)
    yield began, math.inf if branch.ending == "stopped" else branch.ended


def _is_inserted(workflow, call):
    """Return whether new code makes a call before a checkpoint that its branch has saved."""
    branch = forks_around(workflow.body, call.name)
    return workflow.history.has_new_code(workflow.job) and any(
        name in run.entered
        and forks_around(workflow.body, name) == branch
        and call.run.entered.get(name, (math.inf,))[0] > call.began
        for run in workflow.job.runs
        if run.began < call.run.began
        for name in (*run.seen, *run.branches, *(each.name for each in run.calls))
    )


def _joins(workflow, run):
    """A fork outlasts its branches. Except in a race, all finish and the first failure counts."""
    for name in run.branches.keys() & run.seen.keys():
        seen, branches = run.seen[name], [each for _, each in sorted(run.branches[name].items())]
        errors = [each.error for each in branches if each.error]
        is_race = workflow.node(name)["style"] == "race"
        if any(b.ended > seen.at or (b.ending == "stopped" and not is_race) for b in branches):
            yield f"left {name} before its branches had ended"
        if seen.failed and seen.value not in (errors if is_race else errors[:1]):
            yield f"got {seen.value!r} from {name}, whose branches raised {errors}"


def _losers(workflow, run):
    """A loser gets the value of its running step, and starts nothing once a race has returned."""
    for call in run.calls:
        for node, name, _ in forks_around(workflow.body, call.name):
            if node["style"] != "race" or name not in workflow.seen:
                continue
            has_value = call.outcome == "ok" and call.name.startswith("step")
            if has_value and name in run.seen and call.name not in run.seen:
                yield f"left {name} without the value of {call.name}"
            first, _ = workflow.seen[name][0]
            is_reset = workflow.job.was_redriven(first.at, call.began)
            is_exempt = is_reset or run.is_disturbed or workflow.history.has_new_code(workflow.job)
            if first.at < call.began and not is_exempt:
                yield f"called {call.name} after {name} had ended"


def _arguments(workflow, run):
    """A job does not succeed with a value that a step has computed from another shared list."""
    if run.ending != "returned" or run.is_disturbed or workflow.history.has_new_code(workflow.job):
        return
    for call in workflow.calls:
        given, used = run.arguments.get(call.name), call.run.arguments.get(call.name)
        is_saved = call.name in run.seen and run.seen[call.name].value == call.value
        if is_saved and given != used:
            yield f"gave {given} to {call.name}, and got the value for {used}"


def _live_waits(workflow, run):
    """A sleep, a signal, children or a retry delay end on time while other branches run."""
    history = workflow.history
    for name, (entered, _) in run.entered.items():
        earlier = (seen for seen, _ in workflow.seen.get(name, ()) if seen.at < run.began)
        if any(not (s.failed and run.job.was_redriven(s.at, run.began)) for s in earlier):
            continue  # It only waits for its turn in a replay.
        forks = forks_around(workflow.body, name)
        for due, ended in _waits(workflow, run, name):
            # In a race, an overdue wait gives its rivals the time that they would have had.
            may_be_delayed = any(f["style"] == "race" for f, _, _ in forks)
            late = history.unlocked_seconds(max(due, entered), min(ended, run.ended))
            if late > 2 * history.margin and not (
                may_be_delayed and run is not workflow.job.runs[0]
            ):
                yield f"stayed at {name} for {late:.2f} s too long"


def _waits(workflow, run, name):
    """Yield when each wait at a checkpoint was due at the latest, and when it ended."""
    history, node, left = workflow.history, workflow.node(name), run.left.get(name, math.inf)
    if node["do"] in {"sleep", "wait"}:
        yield workflow.deadline(name)[1] - run.wall + run.began + 1, left
        yield from ((each.ended, left) for each in workflow.accepted(signal_of(node, name)))
    elif node["do"] == "children":
        claims = [job.runs[-1].claim for job in workflow.children(name) if job.runs]
        are_done = all(each.action == "ack" and history.is_sound(each) for each in claims)
        if claims and are_done and len(claims) == len(node["tasks"]):
            yield max(each.settled for each in claims), left
    calls = [call for call in workflow.calls if call.name == name]
    for attempt, (call, later) in enumerate(itertools.pairwise([*calls, None]), 1):
        if call.run is run and call.outcome not in {"ok", "interrupted"}:
            is_final = name in run.seen and not (later and later.run is run)
            if is_final and _is_inserted(workflow, call):
                continue  # "The other branches wait for" a new step before saved or removed ones.
            _, most = retry_delays(history.options(run.job, name), call.outcome, attempt)
            yield call.ended + most, min(left, later.began if later else left)


def _suspension(workflow, run):
    """A job frees its slot as soon as all its branches wait."""
    if run.ending == "suspended" and run.branches:
        times = [at for at, *_ in (*run.entered.values(), *run.seen.values())]
        since = max(times + [call.ended for call in run.calls])
        idle = workflow.history.unlocked_seconds(since, run.ended)
        if idle > 2 * workflow.history.margin:
            yield f"was suspended {idle:.2f} s after its last branch had begun to wait"


def _order(workflow):
    """Every run gives the branches of a fork their outcomes in the same order."""
    job = workflow.job
    if workflow.history.has_new_code(job):
        return
    orders = [
        (run, [n for n in run.seen if n in run.entered and forks_around(workflow.body, n)])
        for run in job.runs
        if run.branches
    ]
    for (run, first), (later, second) in itertools.combinations(orders, 2):
        differs = any(a != b for a, b in zip(first, second, strict=False))
        if differs and not job.was_redriven(run.began, max(run.ended, later.ended)):
            yield "branch order", f"{job} got {first}, and then {second}"


def _winners(workflow):
    """A branch does not beat a rival that was certain to end before it."""
    history, job = workflow.history, workflow.job
    is_touched = history.was_touched(job) or any(run.is_disturbed for run in job.runs)
    if (
        is_touched
        or history.went_back
        or history.has_new_code(job)
        or job.was_redriven(0, math.inf)
    ):
        return
    for name, pairs in workflow.seen.items():
        node, (seen, run) = workflow.node(name), pairs[-1]
        if node.get("style") != "race" or seen.failed:
            continue
        began = min(each.entered[name][1] for each in job.runs if name in each.entered)
        limit = min(_latest_end(workflow, began, *each) for each in branches_of(node, name)) - began
        nodes, at = branches_of(node, name)[seen.value]
        passed = [each["name"] + at for each in nodes if each["name"] + at in run.seen]
        least = sum(_least_seconds(workflow, each) for each in passed)
        if least > limit + history.margin:
            yield "branch winner", f"{name} of {job} was won in {least:.1f} s, not {limit:.1f} s"


def _least_seconds(workflow, name):
    node = workflow.node(name)
    if node["do"] == "sleep":
        return node.get("seconds", 1)
    if node["do"] == "wait":
        return node.get("timeout", 0) * workflow.seen[name][-1][0].failed
    return sum(c.ended - c.began for c in workflow.calls if c.name == name)


def _latest_end(workflow, end, nodes, at):
    """Return when a branch ends at the latest, if it has only a first wait and reliable steps."""
    history = workflow.history
    for node in nodes:
        name = node["name"] + at
        if any(map(node.get, ("fails", "using", "only", "then", "otherwise"))):
            return math.inf
        if node["do"] == "step":
            end += node.get("takes", 0) + history.margin
        elif node["do"] in {"sleep", "wait"} and node is nodes[0]:
            sent = [history.wall_at(s.ended) for s in workflow.accepted(signal_of(node, name))]
            end = max(end, min([workflow.deadline(name)[1], *sent])) + history.margin
        else:
            return math.inf
    return end
