"""The promise of workflows: where one is suspended changes neither its result nor its effects."""

import itertools
import math

from .check_jobs import body_of, may_be_cancelled
from .check_limits import LIMITS, PROMPT_S
from .model import Model, are_concurrent, enclosing, find, signal_of, walk

_STEPS = ("step", "transaction")
_ERROR_TYPES = {"error": "ServiceError", "other": "LookupError"}


def check_workflows(history):
    """Run this module's checks."""
    for job in history.jobs.values():
        workflow = _Workflow(history, job)
        for check in (
            *(workflow.agreement, workflow.effects, workflow.abandoned_branches, workflow.outcomes),
            *(workflow.meaning, workflow.endings, workflow.redrives, workflow.signals),
            *(workflow.needless_runs, workflow.resumption),
        ):
            yield from check()


def _has_failure(seen):
    """Return whether a checkpoint raised, or returned the failure of a child in its list."""
    return seen.failed or (isinstance(seen.value, list) and str in map(type, seen.value))


class _Workflow:
    def __init__(self, history, job):
        self._history = history
        self._job = job
        self._body = body_of(history, job)
        self._options = history.options(job)
        self._calls = sorted(job.calls, key=lambda call: call.began)
        self._seen = {}
        """By checkpoint, what each run got from it, in order."""
        for run in job.runs:
            for name, seen in run.seen.items():
                self._seen.setdefault(name, []).append((seen, run))
        for each in self._seen.values():
            each.sort(key=lambda pair: pair[0].at)

    def _acted_at(self, name):
        """Return when a checkpoint first followed the handling of this checkpoint's failure."""
        node, body = find(self._body, name), self._body
        handlers = [each for _, each, _ in enclosing(body, name, "body")]
        is_handled = node["do"] == "wait" and not node.get("raises")
        if is_handled or node["do"] == "try" or node.get("style") == "collect":
            handlers.append(name)
        times = [
            seen.at
            for handler in handlers
            for caught, run in self._seen.get(handler, ())
            if _has_failure(caught) and name in run.seen and run.seen[name].at <= caught.at
            for other, seen in run.seen.items()
            if run.entered.get(other, [0])[0] > caught.at and not are_concurrent(body, name, other)
        ]
        return min(times, default=math.inf)

    def _changes_branches(self, name):
        nodes = walk([find(self._body, name)])
        return any(
            "only" in node and any("branches" in outer for outer, _ in path) for node, path in nodes
        )

    def _is_uncaught(self, name):
        tries = enclosing(self._body, name, "body")
        return all(node.get("reraise") and not node.get("handler") for node, _, _ in tries)

    def agreement(self):
        """Every run gets the same from a checkpoint, unless a redrive resumes an open failure."""
        for name, pairs in self._seen.items():
            for (seen, run), (later, later_run) in itertools.pairwise(pairs):
                # New code may change which branch finishes first.
                is_race = name.startswith(("try", "parallel")) and self._changes_branches(name)
                if seen[2:] == later[2:] or (
                    is_race and run.worker.version != later_run.worker.version
                ):
                    continue
                # A run that lost its claim can go on with what it read before a redrive.
                is_stale = run.is_disturbed or later_run.is_disturbed
                is_reset = self._job.was_redriven(min(run.began, later_run.began), later.at)
                is_open = (_has_failure(seen) or name.startswith("parallel")) and self._acted_at(
                    name
                ) > later_run.began
                if not (
                    is_reset
                    and (is_open or (is_stale and (_has_failure(seen) or _has_failure(later))))
                ):
                    kind = find(self._body, name)["do"]
                    text = f"{name} of {self._job} gave {seen.value!r}, and then {later.value!r}"
                    yield f"runs disagree at {kind}", text

    def effects(self):
        """A step that has started is saved, and repeats only after a lost claim."""
        job = self._job
        for call in self._calls:
            if not call.name.startswith("step") or call.run.is_disturbed:
                continue
            if may_be_cancelled(self._history, job, call.run.busy_until + 1):
                continue
            if call.outcome == "interrupted":
                yield "step is interrupted", f"{call.name} of {job} was cancelled"
            for later in self._calls if call.outcome == "ok" else ():
                if (
                    later.name == call.name
                    and later.began > call.began
                    and not later.run.is_disturbed
                ):
                    yield "effect repeats", f"{call.name} of {job} ran again without a lost claim"
        for call in self._calls:
            values = [seen for seen, _ in self._seen.get(call.name, ()) if not seen.failed]
            if values and values[0].at < call.run.began and not call.run.is_disturbed:
                yield "effect repeats", f"{call.name} of {job} ran again after it was saved"

    def abandoned_branches(self):
        """Once a failure is being handled, no step starts in the code that it has ended."""
        for call in self._calls:
            for _, name, path in enclosing(self._body, call.name, "body"):
                # `asyncio.gather` lets the other branches continue.
                if any(
                    node["do"] == "parallel" and node.get("style") != "group" for node, _ in path
                ):
                    continue
                if (
                    name in self._seen
                    and self._acted_at(name) < call.began
                    and not call.run.is_disturbed
                ):
                    yield "abandoned branch", f"{call.name} of {self._job} ran after {name} caught"

    def outcomes(self):
        """What a checkpoint gives is what happened in the outside world."""
        for name, pairs in self._seen.items():
            node = find(self._body, name)
            check = getattr(self, f"_{node['do']}_problem", None)
            for seen, run in pairs if check else ():
                if problem := check(node, name, seen, run):
                    text = f"{name} of {self._job} gave {seen.value!r}, but {problem}"
                    yield f"outcome of {node['do']}", text

    def _step_problem(self, node, name, seen, _run):
        calls = [call for call in self._calls if call.name == name and call.began < seen.at]
        if not seen.failed:
            values = [call.value for call in calls if call.outcome == "ok"]
            is_exact = not node.get("untyped") and node.get("value") != "ref"
            return (not values or (is_exact and seen.value not in values)) and f"returned {values}"
        if node["do"] == "transaction" and "DatabaseError" in seen.value and self._history.troubles:
            return None
        fatal = {"fail", "other"} if self._options.get("retry_on") else {"fail"}
        failed = [call.outcome for call in calls if call.outcome not in {"ok", "snooze"}]
        limit = self._options.get("max_attempts", 3)
        is_troubled = node["do"] == "transaction" and self._history.troubles
        if not (fatal & set(failed) or len(failed) >= limit or is_troubled):
            return f"only {len(failed)} of {limit} attempts failed"
        is_exact = not (self._history.troubles or "timeout" in self._options or self._job.cancels)
        if len(failed) > limit and is_exact and not self._job.was_redriven(0, seen.at):
            return f"it had {len(failed)} of {limit} attempts"
        kind = _ERROR_TYPES.get(node.get("error", "error"), "")
        has_type = "[type None" not in seen.value or "error_type" in self._history.scenario
        return has_type and kind not in seen.value.partition("[type")[2] and f"it raised {kind}"

    _transaction_problem = _step_problem

    def _waited(self, name, seen):
        return seen.wall - min(
            run.entered[name][1] for run in self._job.runs if name in run.entered
        )

    def _went_back(self):
        return any(seconds < 0 for _, seconds in self._history.jumps)

    def _sleep_problem(self, node, name, seen, _run):
        is_early = self._waited(name, seen) < node.get("seconds", 1) and not self._went_back()
        return is_early and f"only {self._waited(name, seen):.1f} s had passed"

    def _wait_problem(self, node, name, seen, run):
        sent = [
            each for each in self._job.signals if each.name == signal_of(node, name) and each.answer
        ]
        if not seen.failed:
            return seen.value not in [each.value for each in sent] and "nobody sent that"
        if self._waited(name, seen) < (node.get("timeout") or math.inf) and not self._went_back():
            return f"only {self._waited(name, seen):.1f} s had passed"
        if "signal" in node:
            # The signal stays open, so only one that came before the wait must win.
            began = min(each.entered[name][0] for each in self._job.runs if name in each.entered)
            first = min(each.began for each in self._job.runs if name in each.entered)
            return any(each.ended < min(began, first) for each in sent) and "the signal came first"
        # A redrive opens the signal again.
        sent = [each for each in sent if not self._job.was_redriven(run.began, each.ended)]
        return sent and not run.is_disturbed and "the signal was accepted"

    def _children_problem(self, node, name, seen, _run):
        history, count = self._history, len(node.get("tasks", []))
        keys = [f"{self._job.key}/{name}/{n}" for n in range(count)]
        children = [[job for job in history.jobs.values() if job.key == key] for key in keys]
        values = [seen.value] if node.get("style") == "call" and count else seen.value

        def may_fail(jobs, task):
            is_fragile = history.troubles or "timeout" in history.scenario["tasks"][task].get(
                "options", {}
            )
            return (
                is_fragile
                or may_be_cancelled(history, self._job)
                or any(
                    job.cancels or any(run.ending == "raised" for run in job.runs) for job in jobs
                )
            )

        if seen.failed:
            return not any(map(may_fail, children, node["tasks"])) and "no child failed"
        for jobs, task, value in zip(children, node.get("tasks", []), values, strict=True):
            runs = [run for job in jobs for run in job.runs if run.ending == "returned"]
            if isinstance(value, str) and not may_fail(jobs, task):
                return f"{task} did not fail"
            if not isinstance(value, str) and value not in [run.value for run in runs]:
                return f"{task} returned {[run.value for run in runs]}"
            if len(jobs) > 1 and not self._job.was_redriven(0, math.inf):
                return f"it started {task} {len(jobs)} times"
        return None

    def meaning(self):
        """The job's result and effects are those of the function run once, without suspension."""
        job = self._job
        outcomes = {name: pairs[-1][0] for name, pairs in self._seen.items()}
        for run in job.runs:
            if run.ending == "returned" and not (run.is_disturbed and job.redrives):
                verdict = Model(outcomes, run.worker.version).run(self._body)
                if verdict != ("returned", tuple(run.value)):
                    yield "result differs", f"{job} returned {run.value} instead of {verdict}"
        reached = set()
        # A redrive moves a failure on, so each run may have been the last before one.
        ends = [run.began for run in job.runs if self._job.was_redriven(0, run.began)]
        for end, version in itertools.product(
            [*ends, math.inf], {r.worker.version for r in job.runs}
        ):
            known = {
                name: before[-1]
                for name, pairs in self._seen.items()
                if (before := [seen for seen, _ in pairs if seen.at < end])
            }
            (model := Model(known, version)).run(self._body)
            reached |= model.reached
        for call in self._calls:
            if call.name not in reached:
                yield "effects differ", f"{job} ran {call.name}, which is not on its path"

    def endings(self):
        """A function that has raised a checkpoint's failure has ended the job."""
        for run, later in itertools.pairwise(self._job.runs):
            is_final = run.ending == "raised" and run.value.startswith(
                ("TaskFailed", "TaskCancelled", "TimeoutError")
            )
            is_sound = not (run.is_disturbed or later.is_disturbed)
            if is_final and is_sound and not self._job.was_redriven(run.began, later.began):
                yield "runs after raising", f"{self._job} raised {run.value}, and ran again"

    def redrives(self):
        """One redrive resumes every failure that the function does not catch."""
        history, job = self._history, self._job
        for redrive in job.redrives:
            before = [run for run in job.runs if run.began < redrive.began]
            if not before or before[-1].ending != "raised" or before[-1].is_disturbed:
                continue
            if not any(text in redrive.answer for text in ("scripted", "child")):
                continue
            for name, pairs in self._seen.items():
                kind = find(self._body, name)["do"]
                if kind not in {*_STEPS, "children"} or not self._is_uncaught(name):
                    continue
                for seen, run in pairs:
                    if not seen.failed or run.began < redrive.began or run.is_disturbed:
                        continue
                    if kind == "children":
                        is_old = any(old.failed and old.at < redrive.began for old, _ in pairs)
                        children = [
                            each
                            for each in history.jobs.values()
                            if each.key.startswith(f"{job.key}/{name}/")
                        ]
                        news = [
                            each.began
                            for child in children
                            for each in (*child.runs, *child.cancels)
                        ]
                        news += [each.ended for each in history.troubles] + [math.inf] * (
                            not is_old
                        )
                    else:
                        news = [call.began for call in self._calls if call.name == name]
                        news += [each.ended for each in history.troubles if kind == "transaction"]
                    if not any(at > redrive.began for at in news):
                        yield f"redrive of {kind}", f"{name} of {job} failed again without running"

    def needless_runs(self):
        """Nothing wakes a waiting job without a reason, not even a deploy of other code."""
        job, history = self._job, self._history
        is_changed = any("only" in node for node, _ in walk(self._body))
        if job.signals or job.hurried or history.troubles or is_changed:
            return
        for run, later in itertools.pairwise(job.runs):
            is_same = run.waits == later.waits and run.seen.keys() == later.seen.keys()
            is_idle = not later.calls and not any("children" in name for name in run.waits)
            if run.ending == later.ending == "suspended" and is_same and is_idle:
                yield "needless run", f"{job} ran only to wait at {run.waits} again"

    def resumption(self):
        """A signal resumes its job at once if a worker is free."""
        job, history = self._job, self._history
        if self._options.keys() & LIMITS or history.pauses or history.stops[:1] < [history.ended]:
            return
        runs = [run for each in history.jobs.values() for run in each.runs]
        for signal, (run, later) in itertools.product(job.signals, itertools.pairwise(job.runs)):
            is_awaited = signal.answer and any(
                signal_of(find(self._body, name), name) == signal.name for name in run.waits
            )
            since = max(signal.ended, run.busy_until)
            is_late = run.ending == "suspended" and later.began > since + PROMPT_S
            is_busy = any(since < each.busy_until and each.began < later.began for each in runs)
            if is_awaited and is_late and not is_busy and history.is_calm(0, later.began):
                yield "stalled", f"{job} resumed {later.began - since:.0f} s after its signal"

    def signals(self):
        """A name takes one signal, and only while the job exists."""
        job, history = self._job, self._history
        accepted = [each for each in job.signals if each.answer]
        for first, second in itertools.combinations(accepted, 2):
            if first.name == second.name:
                yield "signal", f"{job} accepted {first.name} twice"
        for signal in job.signals:
            ends = [run for run in job.runs if run.ending == "returned" and not run.is_disturbed]
            if signal.answer and any(
                run.busy_until + 1 < signal.began and history.is_calm(run.began, signal.began)
                for run in ends
            ):
                yield "signal", f"{job} accepted {signal.name} after it had ended"
            if signal.answer is False and job.enqueue and job.enqueue.ended < signal.began:
                is_live = any(run.began > signal.ended and not run.is_disturbed for run in job.runs)
                is_taken = any(each.name == signal.name for each in accepted) or any(
                    seen.failed for seen, _ in self._seen.get(signal.name, ())
                )
                if is_live and not (is_taken or history.troubles):
                    yield "signal", f"{job} refused {signal.name}"
