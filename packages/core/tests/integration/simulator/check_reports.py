"""What `Fleet` and a job's status report is what happened."""

import itertools
import math
from collections import Counter

from alkstore_core.fleet import Fleet
from alkstore_core.support.stored_names import SENT_HEADER

from .model import find, stored_name
from .workflow import has_failure

REPORT_S = 2
HEARTBEAT_S = 15
ALIVE_S = 45
_KEPT_ERRORS = 25
_SAMPLE = 6
"""How many jobs of each task to look up, which saves time on bursts."""
_ATTEMPTS = {"ack": "succeeded", "retry": "failed", "dead": "failed"}


async def check_workers(world):
    """Compare the list of workers with the processes and their running jobs."""
    history, infos = world.history, await Fleet(world.client.store).workers()
    if world.client.engine.database.writer:
        return  # It may be holding up the reports, which the history records only at its end.
    now = history.now()
    since = now - REPORT_S - history.margin
    steady = [each for each in world.workers if each.began < since]
    steady = [each for each in steady if history.is_calm(since, now, each)]
    # After a jump of the clock, a report has the old time until the worker measures it again.
    if any(at > now - 80 for at, _ in history.jumps):
        steady = []
    # A failover can lose a report until the next heartbeat, and the deletion of one for good.
    if any(ended > since - HEARTBEAT_S for _, ended in history.losses):
        steady = []
    present = sum(not w.has_left or history.may_be_lost(w.exited) for w in history.workers)
    if not len(steady) <= len(infos) <= present:
        history.violate("workers", f"{len(infos)} are listed at {now - 1000:.2f} s")
    for worker in steady:
        claims = [claim for claim in history.all_claims if claim.worker is worker]
        ids = {claim.row.worker_id for claim in claims}
        for info in (each for each in infos if ids & {queue.worker_id for queue in each.queues}):
            listed = {(job.id, job.attempt) for job in info.jobs}
            most = {(c.row.id, c.row.attempts) for c in claims if c.settled > since}
            most |= {(c.row.id, c.row.attempts) for c in history.lost_claims if c.worker is worker}
            running = (c for c in claims if c.started < since and c.run.ended > now)
            least = {(c.row.id, c.row.attempts) for c in running if history.is_sound(c)}
            is_stale = not 0 <= world.loop.now() - info.seen_at <= 18
            is_wrong = info.running != len(info.jobs) or any(q.stopping for q in info.queues)
            if is_stale or is_wrong or not least <= listed <= most:
                history.violate("workers", f"{worker} runs {least}, but is listed as {info}")


async def check_listed_schedules(world):
    """Compare the listed schedules with the saved ones, and their last runs with the jobs."""
    history, fleet = world.history, Fleet(world.client.store)
    began, saved = history.now(), {each.name: each.value for each in history.schedules}
    listed = await fleet.task_schedules() if saved else []
    if {each.name for each in listed} != {name for name in saved if saved[name]}:
        history.violate("schedule list", f"it has {listed} instead of {saved}")
    for each in listed + (await fleet.periodic() if "tick" in world.scenario["tasks"] else []):
        job = each.last_run and history.jobs.get(each.last_run.ref)
        if job and (claim := history.claims[job.id][-1]).is_saved and claim.settled < began:
            state = {"ack": "succeeded", "dead": "failed"}.get(claim.action, "pending")
            if claim.action != "refund" and (each.last_run.state, each.last_run.at) != (
                state,
                job.scheduled_at,
            ):
                history.violate("last run", f"{job} is {state}, but listed as {each.last_run}")


async def check_statistics(world):
    """Compare each task's counts and run times with its claims, once the workers have stopped."""
    history, fleet = world.history, Fleet(world.client.store)
    age = history.wall() - history.wall_at(1000)
    if age > 80_000 or history.went_back or len(world.databases) > 1:
        return
    period = 3600 if age < 3000 else 86_400
    summaries = {each.name: each for each in await fleet.tasks(period=period)}
    stored = {row["key"] for row in await world.stored_rows("records")} if history.losses else ()
    for task in world.scenario["tasks"]:
        # Limitation: a worker does not list its tasks again after a failover has lost that commit.
        if history.losses and f"task/{task}" not in stored:
            continue
        claims = _attempts_of(history, task)
        claims = [each for each in claims if SENT_HEADER not in each.row.headers]
        sure = [each for each in claims if _is_counted(history, each)]
        # A release that comes too late has lost its claim, which counts as a failure.
        unsure = [c for c in claims if c not in sure and (c.action != "release" or not c.is_saved)]
        actions = Counter(each.action for each in sure)
        steps, more_steps = _failed_steps(claims, sure)
        least = actions["ack"], actions["retry"] + actions["dead"] + steps, actions["dead"]
        slack = len(unsure), len(unsure) + more_steps, len(unsure)
        points = await fleet.history(task, period=period, step=period // 12)
        found = [sum(getattr(p, name) for p in points) for name in ("succeeded", "failed", "dead")]
        if not all(0 <= a - b <= c for a, b, c in zip(found, least, slack, strict=True)):
            history.violate("statistics", f"{task} has the counts {found} instead of {least}")
        elif not unsure and (ended := [each for each in sure if each.action in _ATTEMPTS]):
            summary = summaries[task]
            low = sorted(each.run.ended - each.started for each in ended)
            high = sorted(each.settled - each.began for each in ended)
            p95 = math.ceil(len(ended) * 95 / 100) - 1
            waits = {c: c.row.claimed_at - max(c.row.run_at, c.row.created_at) for c in claims}
            longest = max(each.wait_max_s or 0 for each in points)
            if not (
                [summary.succeeded, summary.failed] == found[:2]
                and sum(low) - 0.001 < summary.run_mean_s * len(ended) < sum(high) + 0.001
                and low[p95] - 0.001 < summary.run_p95_s < 1.1 * high[p95] + 0.001
                and max(map(waits.get, sure)) <= longest <= max(waits.values())
                and all((p.wait_mean_s or 0) <= (p.wait_max_s or 0) for p in points)
                and any(each.wait_mean_s for each in points) == bool(longest)
            ):
                history.violate("statistics", f"{summary}, wait {longest}, after runs of {low} s")


def _attempts_of(history, task):
    """Return a task's claims. Workers also count those that a failover has lost."""
    claims = dict.fromkeys(history.all_claims + history.lost_claims)
    return [each for each in claims if each.task == task]


def _failed_steps(claims, sure):
    """Return how many failures of steps the history must add to those of jobs, and may add."""
    least = most = 0
    for claim in (each for each in claims if each.lost_run or each.run):
        run = claim.lost_run or claim.run
        calls = [call for call in run.calls if call.name in run.entered]
        most += sum(call.outcome not in {"ok", "snooze"} for call in calls)
        failed = sum(call.has_failed for call in calls)
        if failed and claim in sure and not claim.run.is_disturbed:
            least += failed - (claim.action == "dead")  # It may have died of that failure.
    return least, most - least


async def check_findings(world):
    """Once all jobs have ended, nothing is slow or retrying, and only failures are reported."""
    history = world.history
    # The last report of a killed worker lists its jobs until it expires.
    is_stale = any(
        not each.has_left and history.wall_at(each.exited) + ALIVE_S + 1 > world.loop.wall()
        for each in history.workers
    )
    for found in await Fleet(world.client.store).findings(max_age=0):
        if found.code == "job.slow" and is_stale:
            continue
        # If a failover has lost the list of tasks, the subject is only a queue.
        claims = _attempts_of(history, found.subject.task or found.subject.name.partition("@")[0])
        failures = sum(
            each.action not in {"ack", "release"} or not each.is_saved for each in claims
        )
        is_failing = found.code in {"queue.failing", "queue.dying"}
        is_false = is_failing and failures + _failed_steps(claims, ())[1] < 5
        is_over = found.code in {"job.slow", "job.snoozing", "job.unread", "queue.retrying"}
        if is_false or is_over or found.severity == "error":
            history.violate("findings", f"{found.code}: {found.text}")


def _is_counted(history, claim):
    is_reported = history.is_calm(claim.began, claim.settled + REPORT_S + 1, claim.worker)
    is_plain = claim.run and claim.is_saved and not history.may_be_cancelled(claim.run.job)
    return is_plain and is_reported


async def check_details(world):
    """Compare the status and timeline of each job that no fault has touched with its runs."""
    history, fleet, counts = world.history, Fleet(world.client.store), Counter()
    for job in history.jobs.values():
        claims = [run.claim for run in job.runs]
        is_known = job.state == "dead" or history.options(job).get("keep_result", True)
        if job.state not in {"succeeded", "dead"} or not (claims and is_known):
            continue
        if history.was_touched(job) or history.may_be_cancelled(job):
            continue
        counts[job.task] += 1
        if counts[job.task] > _SAMPLE or claims[-1].action not in {"ack", "dead"}:
            continue
        events = await fleet.timeline(job.id)
        for what, found, expected in (
            *_status(history, job, claims),
            *_attempts(history, claims, events),
            *_checkpoints(history, job, events),
        ):
            if found != expected:
                history.violate(f"reported {what}", f"{job} has {found} instead of {expected}")


def _status(history, job, claims):
    status, last = job.status, claims[-1]
    if last is history.claims[job.id][-1] and "expired" not in job.error:
        yield "attempts", status.attempts, last.row.attempts
    reports = any(find(history.body(job), call.name).get("progress") for call in job.calls)
    counts = status.children
    share = (counts.total - counts.pending) / counts.total if counts and counts.total else None
    yield "progress", status.progress, 0.5 if reports else share
    yield from _children(history, job, counts)
    yield "tracebacks", all(each.traceback for each in status.errors), True
    if not (job.was_redriven(0, math.inf) or any(run.is_disturbed for run in job.runs)):
        failures = sum(each.action in {"retry", "dead"} for each in claims)
        failures += sum(call.has_failed and call.name in call.run.entered for call in job.calls)
        yield "errors", min(len(status.errors), 20), min(failures, 20)


def _children(history, job, counts):
    """The status of a job that has finished its only `gather` or `batch` has those counts."""
    body, run = history.body(job), job.runs[-1]
    entered = {name for each in job.runs for name in each.entered}
    names = [name for name in entered if find(body, name).get("style") in {"gather", "collect"}]
    names = [name for name in names if find(body, name)["do"] == "children"]
    if not names:
        yield "children", counts, None
    elif len(names) == 1 and (seen := run.seen.get(names[0])) and not seen.failed:
        succeeded = sum(not isinstance(value, str) for value in seen.value)
        found = counts and (counts.total, counts.succeeded, counts.pending)
        yield "children", found, (len(seen.value), succeeded, 0)


def _attempts(history, claims, events):
    ended = [each for each in claims if each.action in _ATTEMPTS]
    attempts = [each for each in events if each.kind == "attempt"]
    job = claims[0].run.job
    if job.options.keys() & {"unique_key", "expires"} or history.went_back:
        return
    if any(b.run.ended - a.began < 0.002 for a, b in itertools.pairwise(claims)):
        return  # A timeline cannot order the events of one millisecond.
    # Limitation: a job that is both redriven and copied can get an id that it had before. A new
    # attempt then replaces the old one with the same number in the timeline.
    ids = {((c.row.id, c.row.attempts), c.worker.engine.database) for c in claims}
    if len(dict(ids)) < len(ids) and job.was_redriven(0, math.inf):
        return
    expected = [(f"attempt {c.row.attempts}", _ATTEMPTS[c.action], c.row.worker_id) for c in ended]
    yield "timeline", [(each.name, each.state, each.worker) for each in attempts], expected
    for event, claim in zip(attempts, ended, strict=False):
        yield "error", bool(event.error), claim.action != "ack"
        yield from _time(history, event.finished_at, claim.run.ended, claim.settled)
        first = claims[0] if claim.run.entered or claims[0].run.parked else claim
        yield from _time(history, event.started_at, first.began, claim.started)


def _checkpoints(history, job, events):
    run = job.runs[-1]
    for name, seen in run.seen.items() if not history.went_back else ():
        node, stored = find(history.body(job), name), stored_name(history.body(job), name)
        own = [each for each in events if each.name == stored and each.state != "excused"]
        own = [each for each in own if each.kind != "child"]
        if name not in run.entered or has_failure(seen):
            continue
        state = "received" if node["do"] == "wait" else "done"
        yield f"state of {node['do']}", [each.state for each in own[-1:]], [state]
        calls = [call for call in job.calls if call.name == name]
        if calls and own and not any(each.run.is_disturbed for each in calls):
            call = calls[-1]
            yield "worker", own[-1].worker, call.run.claim.row.worker_id
            yield from _time(history, own[-1].started_at, call.run.entered[name][0], call.began)
            yield from _time(history, own[-1].finished_at, call.ended, call.ended)
            has_all_errors = sum(each.has_failed for each in job.calls) <= _KEPT_ERRORS
            if has_all_errors and not job.was_redriven(0, math.inf):
                yield "tries", len(own), 1 + sum(each.has_failed for each in calls)


def _time(history, wall, earliest, latest):
    # A worker measures the database's clock once a minute.
    if not any(earliest - 60 < at < latest for at, _ in history.jumps):
        least, most = history.wall_at(earliest) - 0.1, history.wall_at(latest) + 0.1
        yield "time", wall, min(max(wall or 0, least), most)
