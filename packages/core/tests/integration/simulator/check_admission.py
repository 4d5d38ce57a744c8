"""A job that is prefetched without a slot takes nothing that other jobs need.

`check_limits` compares the limits with real start times. `check_promptness` finds the jobs that
still wait for the lock or the limit of a job that has gone back.
"""

import itertools
import math

from .model import RATES

NEARLY = 0.75
"""The share of a limit above which it counts as nearly reached."""

CONFIRM_S = 3
"""A start is dated when its worker confirms it, which may be this much later."""


def check_admission(history):
    """Run this module's checks."""
    yield from _absorbed(history)
    for task, writes in history.limits.items():
        yield from _hoarding(history, task, writes)
        if history.task_options(task).get("global_concurrency"):
            yield from _listed(history, task, writes)
        if rate := history.task_options(task).get("rate_limit"):
            yield from _counted_starts(history, task, writes, RATES[rate][1])


def _absorbed(history):
    """A job with `unique_until="started"` starts after every enqueue that it has absorbed."""
    for request, ref in history.duplicates:
        job, event = history.jobs.get(ref), request.value
        if not (job and job.runs) or job.redrives or event.get("tx") == "rollback":
            continue
        applies = all("unique_until" in each for each in (job.options, event["options"]))
        if applies and (late := request.ended - job.runs[-1].began) > 0.001:
            yield "absorbed change", f"{job} absorbed an enqueue {late:.3f} s after its last start"


def _listed(history, task, writes):
    """Every version of a limit's record lists the running jobs, even far below the limit."""
    shared = 0
    for claim in history.all_claims:
        if claim.task != task or not (run := claim.run) or run.is_disturbed:
            continue
        before = [each for each in writes if each[0] <= run.began]
        for at, worker, value in writes[max(len(before) - 1, 0) :]:
            if at < run.ended and claim.ref not in value["running"]:
                yield "exclusion", f"{worker} left {run.job} out of its limit at {at - 1000:.3f} s"
        if not any(at >= claim.began and worker is claim.worker for at, worker, _ in before):
            shared += 1
    if shared:
        history.log.insert(0, f"another worker has admitted {shared} runs of {task}")


def _hoarding(history, task, writes):
    """A worker takes the last shares of a limit only for slots that are free."""
    options = history.task_options(task)
    for (_, _, old), (at, worker, new) in itertools.pairwise(writes):
        taken = 0
        if rate := options.get("rate_limit"):
            known = {"", *(name for _, _, name in old["starts"])}
            if sum(jobs for _, jobs, _ in new["starts"]) > NEARLY * RATES[rate][0]:
                taken = sum(jobs for _, jobs, name in new["starts"] if name not in known)
        if limit := options.get("global_concurrency"):
            live = {ref for ref in new["running"] if at < history.claim_at(ref, at).settled}
            if len(live) > NEARLY * limit:
                taken = max(taken, len(live.difference(old["running"])))
        if taken and history.is_calm(at - 1, at):
            own = (each for each in history.all_claims if each.worker is worker)
            runs = (each.run for each in own if each.started < at < each.run.ended)
            free = history.scenario.get("concurrency", 10) - sum(not r.is_disturbed for r in runs)
            if taken > free:
                text = f"{taken} of the last shares of {task} for {free} free slots"
                yield "hoarding", f"{worker} took {text} at {at - 1000:.3f} s"


def _counted_starts(history, task, writes, period):
    """A rate limit counts no job that has gone back, and dates no start before it happens."""
    claims = [each for each in history.all_claims if each.task == task]
    if any(map(history.may_be_cancelled, (j for j in history.jobs.values() if j.task == task))):
        return  # A cancellation can stop a job between its start and its function's first line.
    before, redated = [], []
    for at, _, value in writes:
        since = at - period - CONFIRM_S - history.margin
        # keys-and-limits.md: after the clock is set back, future starts count as happening now.
        latest = max((time for time, _, _ in value["starts"]), default=math.inf)
        redated += [(at, jobs) for time, jobs, name in before if not name and time > latest + 1]
        before = value["starts"]
        counted = sum(jobs for _, jobs, reservation in value["starts"] if not reservation)
        until = at + 0.011
        started = sum(since < each.started < until for each in claims)
        started += sum(jobs for when, jobs in redated if when > since)
        if counted > started and history.is_calm(since - CONFIRM_S, until):
            yield "rate share", f"{task} counts {counted} of {started} starts at {at - 1000:.3f} s"
