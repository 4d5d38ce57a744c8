"""A worker ends each claim as its run demands, and interrupts a run only when it must."""

import itertools
import math

from alkstore_core.support.stored_names import SENT_HEADER

from .check_logs import was_rejected_check
from .check_overlaps import is_only_late
from .check_starts import is_refusal
from .history import VISIBILITY_S
from .model import retry_delays


def check_claims(history):
    """Run this module's checks."""
    for job in history.jobs.values():
        claims = [each for each in history.claims[job.id] if SENT_HEADER not in each.row.headers]
        for claim in claims:
            checks = (_options, _outcome, _interruption, _isolation, _turn)
            for check in checks if claim.run else (_unused,):
                if problem := check(history, job, claim):
                    at = f"{claim.began - 1000:.2f} s"
                    yield f"claim {check.__name__[1:]}", f"{job}, claimed at {at}, {problem}"
        yield from _step_delays(history, job)
    yield from _heartbeats(history)


def _options(history, job, claim):
    row, options = claim.row, history.options(job)
    found = row.attempts, row.max_attempts, row.priority, row.visibility_timeout_s
    defaults = {"max_attempts": 3, "priority": 0, "visibility_timeout": VISIBILITY_S}
    expected = claim.run.attempt, *(options.get(*each) for each in defaults.items())
    if job.enqueue and claim is history.claims[job.id][0] and not (job.redrives or job.hurried):
        latest = job.enqueue.value + job.enqueue.ended - job.enqueue.began + 2
        if "delay" in options and row.run_at > latest + options["delay"] and not history.jumps:
            return f"was due at {row.run_at}"
        if ("expires" in options) != bool(row.expires_at):
            return f"expired at {row.expires_at}"
    return found != expected and f"had {found} instead of {expected}"


def _unused(history, job, claim):
    """A job that was claimed but not started keeps its attempt."""
    allowed = {None, "release", "refund"}
    if claim.has_typo and history.is_sound(claim):
        allowed = {"release"}
    if history.may_be_cancelled(job, claim.settled) or history.late_successes(job):
        allowed.add("ack")
    # The worker tries to save the success of its earlier run, whose claim a failover has lost.
    own = (e for e in history.lost_claims if e.ref == claim.ref and e.worker is claim.worker)
    if any(each.lost_run and each.began < claim.began for each in own):
        allowed.add("ack")
    if "unique_key" in job.options or not history.is_sound(claim):
        allowed |= {"dead", "retry"}
    if is_refusal(claim):
        allowed.add("dead")  # `check_starts` checks the cause.
    return claim.action not in allowed and f"did not run, but ended with {claim.action}"


def _outcome(history, job, claim):
    if claim.settlement is None or history.may_be_cancelled(job, claim.settled):
        return None
    if claim.worker.grace_ends < claim.settled:
        return _outcome_of_shutdown(history, job, claim)
    return _usual_outcome(history, job, claim)


def _usual_outcome(history, job, claim):
    run, options, saved = claim.run, history.options(job), claim.settlement
    is_single = options.get("at_most_once", False)
    failure = "dead" if is_single or run.attempt >= options.get("max_attempts", 3) else "retry"
    kind = run.calls[-1].outcome if run.calls and not run.entered else None
    overtime = run.ended - run.began - options.get("timeout", math.inf)
    if is_only_late(history, run) and history.is_sound(claim):
        expected, kind = "ack", None
    elif overtime > -0.02 and kind and history.is_sound(claim):
        expected, kind = failure, "timeout"
    elif run.is_disturbed or run.ending == "interrupted":
        return None
    elif is_single and kind == "snooze":
        expected, kind = "dead", None
    elif run.ending != "raised" or kind == "snooze" or was_rejected_check(history, run):
        expected = "ack" if run.ending == "returned" else "release"
    elif run.entered or kind == "fail" or (kind == "other" and options.get("retry_on")):
        expected = "dead"
    elif "scripted" in run.value:
        expected = failure
    else:
        return None
    if saved.action != expected:
        return f"{run.ending}, but ended with {saved.action} instead of {expected}"
    return _delay_and_error(options, kind, claim)


def _outcome_of_shutdown(history, job, claim):
    """A shutdown gives the attempt back, unless the job may start only once."""
    run, options, saved = claim.run, history.options(job), claim.settlement
    overtime = run.ended - run.began - options.get("timeout", math.inf)
    is_single = options.get("at_most_once", False)
    is_cut = run.ended > claim.worker.grace_ends + 0.009 and overtime < -0.1
    is_strict = claim.worker.version in history.scenario["tasks"][job.task].get("strict", ())
    is_only = is_single or (options.get("max_attempts") == 1 and not is_strict)
    allowed = {"release", "refund", *["dead"] * is_only}  # `check_overlaps` checks the starts.
    is_wrong = is_cut and not run.is_plain and saved.action not in allowed
    return is_wrong and run.ending == "interrupted" and "lost an attempt to a shutdown"


def _delay_and_error(options, kind, claim):
    run, saved = claim.run, claim.settlement
    least, most = retry_delays(options, kind, run.attempt)
    if (saved.action == "retry" or kind == "snooze") and not least <= saved.delay <= most:
        return f"was delayed by {saved.delay} s instead of {least} to {most}"
    text = "timed out" if kind == "timeout" else "scripted"
    is_mute = kind and saved.action in {"retry", "dead"} and text not in (saved.error or "")
    return is_mute and f"failed with {saved.error!r}"


def _interruption(history, job, claim):
    """A timeout, a cancellation or the end of the grace period stops an async function at once."""
    run, options = claim.run, history.options(job)
    if not history.is_calm(claim.began, min(run.ended, claim.worker.grace_ends), claim.worker):
        return None
    due = min(run.began + options.get("timeout", math.inf), claim.worker.grace_ends)
    is_early = run.ending == "interrupted" and run.ended < due - history.margin
    if is_early and not history.may_be_cancelled(job, run.ended):
        return "was interrupted without a reason"
    cancels = [each.ended for each in job.cancels if each.answer and each.began > run.began]
    due = min([due, *(at for at in cancels if at + history.margin < claim.worker.ended)])
    if run.ended < due + history.margin or run.entered:
        return None
    if run.is_plain:
        return options.get("interrupt") and due < claim.worker.ended and run.ending == "returned"
    return f"ran {run.ended - due:.2f} s too long"


def _turn(history, _job, claim):
    """A job keeps its claim until its code has returned, and no longer."""
    end = claim.run.busy_until
    if claim.settled < end and claim.action != "refund" and not claim.run.may_be_lost:
        return f"ended {end - claim.settled:.2f} s before its code did"
    if claim.run.ended == end or not claim.settlement or not history.is_sound(claim):
        return None
    late = history.unlocked_seconds(end, claim.settled)
    return late > history.margin and f"kept its claim {late:.2f} s too long"


def _isolation(history, job, claim):
    """A job runs alone after two crashes, or after one if this is its last attempt."""
    row, run = claim.row, claim.run
    is_suspect = row.attempts >= min(max(row.max_attempts, 2), 3) and row.last_error is None
    if (
        not is_suspect
        or "timeout" in history.options(job)
        or row.run_at > row.created_at
        or history.went_back
    ):
        return None
    if not _is_isolated(claim):
        return "was a crash suspect, but did not run in isolation"
    resumed = _pause_began(history, claim) + 60 - history.margin
    others = [
        str(each.run.job)
        for each in history.all_claims
        if each.worker is claim.worker and each is not claim and each.run and each.is_saved
        if each.started < run.ended and run.began < min(each.run.ended, history.hangs_at(each.run))
        if run.began - each.started < 30 - history.margin  # It waits no longer for running jobs.
        if each.started < resumed or _is_isolated(each)  # "The pause lasts 60 seconds at most."
    ]
    return history.is_sound(claim) and others and f"was a crash suspect, but ran beside {others}"


def _is_isolated(claim):
    logged = (each for each in claim.worker.records if claim.began < each.at < claim.started)
    return any(each.event == "job.isolated" and each.job_id == claim.row.id for each in logged)


def _pause_began(history, claim):
    """Return since when a worker has had suspects without a break, up to the one in a claim."""
    began = claim.began
    for each in reversed(history.all_claims):
        if each.worker is claim.worker and each.began < began and history.may_be_suspect(each):
            # It releases a suspect that has to wait for the running jobs.
            ended = each.settled if each.run else each.began + 30
            began = each.began if began < ended + history.margin else began
    return began


def _step_delays(history, job):
    """A step's backoff doubles, as a job's does."""
    if job.hurried or job.was_redriven(0, math.inf) or history.was_touched(job):
        return
    for name in {call.name for call in job.calls if call.outcome == "error"}:
        calls = [call for call in job.calls if call.name == name]
        for attempt, (call, later) in enumerate(itertools.pairwise(calls), 1):
            least, _ = retry_delays(history.options(job, name), call.outcome, attempt)
            is_sound = not any(each.run.is_disturbed for each in calls) and not history.went_back
            if is_sound and later.wall - call.wall < call.ended - call.began + least - 1:
                yield "early", f"{job} retried {name} before its backoff of {least} s"


def _heartbeats(history):
    """A claim is renewed at each third of its time, and an async function does not outlive it."""
    for at, rows in history.snapshots:
        for ref, row in rows.items():
            claim = row["state"] == "processing" and history.claim_at(ref, at)
            if not (claim and claim.started < at < claim.run.ended):
                continue
            run, seconds = claim.run, row["visibility_timeout_s"]
            left = row["claim_expires_at"] + 1 - history.wall_at(at)
            if not run.is_disturbed and history.is_calm(claim.began, at, claim.worker):
                is_wrong = not seconds * 2 / 3 - history.margin < left <= seconds + 1
            else:
                has_jumped = any(claim.began < when < at for when, _ in history.jumps)
                can_stop = not (run.is_plain or run.entered or claim.worker.thawed > claim.began)
                is_wrong = left < 0.5 and can_stop and not has_jumped
            if is_wrong:
                yield "heartbeat", f"{run.job} had {left:.1f} s of its claim at {at - 1000:.2f} s"
