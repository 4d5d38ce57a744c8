"""Make some tasks log, and check `job.is_replaying` and what `keep_logs` stores.

A task with the key `logs` logs a line at its start, around each node and in each step. The choices
come from a random stream of their own, so the rest of a seed's scenario is the same without them.
"""

import math
import random
from collections import Counter

from alkstore_core.fleet import Fleet

from .model import stored_name, walk
from .probe import LOGGER

SHARE = 0.4
"""The share of the seeds whose tasks log."""

LINE_CHARACTERS = 2000
RUN_BYTES = 32 * 1024
JOB_BYTES = 128 * 1024
JOB_RUNS = 50
STATUS_S = 3600
_OVERHEAD = 150
"""An upper bound for the bytes that a line needs besides its message."""


def with_logs(scenario, without=(), always=()):
    """Let the tasks log in a share of the scenarios. `chatty` ones exceed the limits."""
    rng = random.Random(f"logs {scenario['seed']}")
    if "logs" in without or not (rng.random() < SHARE or "logs" in always):
        return scenario
    for task in scenario["tasks"].values():
        task["logs"] = "chatty" if rng.random() < 0.15 else "brief"
        if rng.random() < 0.85:
            task["options"] = task.get("options", {}) | {"keep_logs": True}
    return scenario


async def check_job_logs(world):
    """Compare each job's stored log with what its runs have logged."""
    history, fleet = world.history, Fleet(world.client.store)
    owners = {
        row["owner"] for row in await world.stored_rows("records") if row["key"].startswith("log/")
    }
    for job in history.jobs.values():
        history.violations += _replaying(history, job)
        if history.options(job).get("keep_logs") and not job.is_deleted:
            logs = await fleet.logs(job.id)
            for check in (_faithful, _complete, _once, _bounded):
                history.violations += check(history, job, logs)
        elif job.id in owners:
            history.violate("unwanted log", f"{job} has a stored log")


def _stored(logs):
    """Return the application's stored lines, each with its index in `Job.lines`."""
    lines = (line for log in logs for line in log.lines if line.logger == LOGGER.name)
    return [(int(line.message.partition(" ")[0]), line) for line in lines]


def _new_lines(history, job):
    """Yield the lines of steps, and those from places that no earlier run has passed."""
    passed = set()
    # Limitation: code that a deploy inserts before a saved checkpoint counts as replayed.
    has_new_code = history.has_new_code(job)
    for line in job.lines:
        is_deployed = has_new_code and line.run is not job.runs[0]
        if line.step or not (line.place in passed or is_deployed):
            yield line
        passed.add(line.place)


def _replaying(history, job):
    for line in _new_lines(history, job):
        if line.is_replaying:
            yield "false replay", f"{job} is said to replay the new line {line}"


def _faithful(history, job, logs):
    """A stored log has the lines of one run, in order, with their attempt and step."""
    # Limitation: the replayed lines that a run keeps after all can follow newer ones.
    new = {line.number for line in _new_lines(history, job)}
    for log in logs:
        stored = _stored([log])
        numbers = [number for number, _ in stored]
        ordered = [number for number in numbers if number in new]
        if ordered != sorted(ordered) or len(set(numbers)) < len(numbers):
            yield "log order", f"{job} has stored the lines {numbers}"
        if len({job.lines[number].run.claim for number in numbers}) > 1:
            yield "wrong line", f"{job} has the lines {numbers} of several runs in one log"
        for number, found in stored:
            line = job.lines[number]
            step = stored_name(history.body(job), line.step) if line.step else found.step
            is_same = found.message.startswith(f"{line} of {job.key}")
            if not is_same or (log.attempt, found.step) != (line.run.attempt, step):
                yield "wrong line", f"{job} has {line} in attempt {log.attempt}, step {found.step}"


def _may_have_expired(history, job):
    is_kept = history.scenario.get("keeps") or history.options(job).get("keep_result", True)
    is_old = job.runs and history.wall() - history.wall_at(job.runs[-1].began) > STATUS_S
    return is_old and not is_kept and job.state not in {"live", "dead"}


def _is_full(log):
    """Return whether a log shows a gap, and has no room for another line on each side of it."""
    room = RUN_BYTES - sum(len(line.message) + _OVERHEAD for line in log.lines)
    return room < 2 * LINE_CHARACTERS and any(line.omitted_before for line in log.lines)


def _complete(history, job, logs):
    """A run that saved its outcome has stored its new lines, except those over a limit."""
    if _may_have_expired(history, job):
        return
    stored = {number for number, _ in _stored(logs)}
    kept_runs = {job.lines[number].run for number in stored}
    cut = filter(_is_full, logs)
    cut_runs = {job.lines[number].run for number, _ in _stored(cut)}
    size = sum(min(line.length, LINE_CHARACTERS) + _OVERHEAD for line in job.lines)
    is_long = len(job.runs) > JOB_RUNS or size + 1000 * len(job.runs) > JOB_BYTES
    is_trimmed = is_long and any(log.omitted_before for log in logs)
    timeout = history.options(job).get("timeout", math.inf) - history.margin
    for line in _new_lines(history, job):
        run = line.run
        # A thread or a step may go on after the worker has decided the outcome.
        until = min(run.ended, run.began + timeout, run.worker.grace_ends, run.claim.settled)
        # The first run may be one that a failover has taken out of the history.
        is_kept = run in kept_runs or run in {job.lines[0].run, *job.runs[-1:]}
        is_dropped = is_trimmed and not is_kept
        # The log of a thread that a shutdown leaves running is a separate write, which can fail.
        is_saved = run.claim.is_saved and run.claim.action != "refund"
        is_saved &= not _has_lost_late_log(history, run)
        is_due = is_saved and line.at < until and not (run in cut_runs or is_dropped)
        if is_due and line.number not in stored:
            yield "lost line", f"{job} has not stored {line}"


def _has_lost_late_log(history, run):
    """Return whether a second fault hit a log that follows its outcome, as it does in a retry."""
    claim = run.claim
    own = (each for each in history.troubles if each.worker in {None, run.worker})
    is_hit = any(0 <= each.began - claim.settled < history.margin for each in own)
    return is_hit and not history.is_calm(run.ended, claim.settled, run.worker)


def _once(history, job, logs):
    """Without faults and failures, an `App.workflow` stores the line of each place once."""
    is_strict = history.scenario["tasks"][job.task].get("strict") == [1, 2]
    is_smooth = all(run.ending in {"suspended", "returned"} for run in job.runs)
    # Limitation: a replay may never reach a checkpoint that `job.changed` names, so the lines
    # before it count as new.
    has_changes = any("only" in node for node, _ in walk(history.body(job)))
    if not (is_strict and is_smooth) or history.was_touched(job) or has_changes:
        return
    lines = (job.lines[number] for number, _ in _stored(logs))
    for place, count in Counter(line.place for line in lines if not line.call).items():
        if count > 1:
            yield "repeated line", f"{job} has stored {place!r} {count} times"


def _bounded(history, job, logs):
    lengths = [[len(line.message) for line in log.lines] for log in logs]
    for run in lengths:
        if max(run, default=0) > LINE_CHARACTERS or sum(run) > RUN_BYTES:
            yield "log limits", f"a run of {job} has lines of the lengths {run}"
    size = sum(map(sum, lengths))
    # Only a run that reads the earlier logs and saves its outcome trims them.
    if (len(logs) > JOB_RUNS or size > JOB_BYTES) and not history.was_touched(job):
        yield "log limits", f"{job} has {size} characters in the logs of {len(logs)} runs"
