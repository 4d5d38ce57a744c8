"""The history of one job, arranged by checkpoint."""

import math
from collections import defaultdict

from .model import are_concurrent, enclosing, find, forks_around


def has_failure(seen):
    """Return whether a checkpoint raised, or returned the failure of a child in its list."""
    return seen.failed or (isinstance(seen.value, list) and str in map(type, seen.value))


class Workflow:
    """A job with its code, its calls in order, and what its runs got from each checkpoint."""

    def __init__(self, history, job):
        self.history = history
        self.job = job
        self.body = history.body(job)
        self.options = history.options(job)
        self.calls = sorted(job.calls, key=lambda call: call.began)
        pairs = defaultdict(list)
        for run in job.runs:
            for name, seen in run.seen.items():
                pairs[name].append((seen, run))
        self.seen = {
            name: sorted(each, key=lambda pair: pair[0].at) for name, each in pairs.items()
        }

    def node(self, name):
        """Return the node of a checkpoint."""
        return find(self.body, name)

    def children(self, name, index=""):
        """Return the jobs that a `gather` has started, or those for one of its calls."""
        prefix = f"{self.job.key}/{name}/{index}"
        return [job for job in self.history.jobs.values() if job.key.startswith(prefix)]

    def has_troubled_child(self, task=None):
        """Return whether a fault happened during the claim of a child, which may never have run."""
        return any(
            self.job.id in claim.row.headers.values() and not self.history.is_sound(claim)
            for claim in self.history.all_claims
            if claim.ref != self.job.id and task in {None, claim.task}
        )

    def accepted(self, signal):
        """Return the requests that sent a signal successfully."""
        return [each for each in self.job.signals if each.name == signal and each.answer]

    def deadline(self, name):
        """Return the earliest and the latest wall time at which a sleep or a wait can be due."""
        node, history = self.node(name), self.history
        seconds = node.get("seconds", 1) if node["do"] == "sleep" else node.get("timeout")
        runs = [run for run in self.job.runs if name in run.entered]
        if seconds is None or not runs:
            return math.inf, math.inf
        # A fault can lose the deadline before it is saved, and a redrive can reset it.
        saved = [run for run in runs if history.is_sound(run.claim) and not run.is_disturbed]
        is_kept = saved and not (self.job.was_redriven(0, math.inf) or history.went_back)
        latest = saved[0].entered[name][1] + 1 + history.margin if is_kept else math.inf
        return -math.inf if history.went_back else runs[0].entered[name][
            1
        ] + seconds, latest + seconds

    def final_at(self, name):
        """Return when a checkpoint's failure became final, because another checkpoint followed."""
        node = self.node(name)
        handlers = [each for _, each, _ in enclosing(self.body, name, "body")]
        forks = forks_around(self.body, name)
        handlers += [each for fork, each, _ in forks if fork.get("collects")]
        is_handled = node["do"] == "wait" and not node.get("raises")
        if is_handled or node["do"] == "try" or node.get("style") == "collect":
            handlers.append(name)
        times = [
            seen.at
            for handler in handlers
            for caught, run in self.seen.get(handler, ())
            if has_failure(caught) and name in run.seen and run.seen[name].at <= caught.at
            for other, seen in run.seen.items()
            if other in run.entered
            and run.entered[other][0] > caught.at
            and not are_concurrent(self.body, name, other)
        ]
        return min(times, default=math.inf)
