"""A job whose task has `at_most_once` starts once, and then succeeds, is cancelled or dies."""

import itertools
import math

ALREADY_STARTED = "the job had already started"
ONE_START = "max_attempts=1 forbids another start"
ASKED_TO_WAIT = "the job asked to wait or run later"


def check_starts(history):
    """Run this module's checks. They include the runs that a failover has taken out."""
    for job in history.jobs.values():
        if history.options(job).get("at_most_once"):
            claims = _claims_of(history, job)
            yield from _repeats(history, job, claims)
            for claim in claims:
                if problem := _outcome(history, job, claim, claims):
                    yield problem[0], f"{job}, claimed at {claim.began - 1000:.2f} s, {problem[1]}"


def _claims_of(history, job):
    lost = (each for each in history.lost_claims if each.ref == job.id)
    return sorted({*history.claims[job.id], *lost}, key=lambda claim: claim.began)


def _has_started(claim):
    return bool(claim.run or claim.lost_run)


def _is_same_stay(job, claim, later):
    """Return whether no redrive came between two claims. A copy also gives a job a new id."""
    if _was_copied(claim, later):
        since = 0 if job.root else claim.began  # A parent can redrive its child much later.
        return not any(since < each.began < later.began for each in (job.root or job).redrives)
    return claim.row.id == later.row.id


def _was_copied(claim, later):
    return claim.worker.engine.database is not later.worker.engine.database


def _repeats(history, job, claims):
    """Only a redrive, or a failover that has lost the marker, allows another start."""
    started = sorted(filter(_has_started, claims), key=lambda c: (c.lost_run or c.run).began)
    for claim, later in itertools.combinations(started, 2):
        is_excused = history.may_be_lost(claim.marked) or history.may_be_lost(later.marked)
        if _is_same_stay(job, claim, later) and not is_excused:
            yield "at most once", f"{job} started on {claim.worker}, and again on {later.worker}"


def _outcome(history, job, claim, claims):
    if claim.run and claim.action == "retry":
        return "dead after a start", "has started, but was retried"
    if not is_refusal(claim):
        return None
    earlier = [each for each in claims if each is not claim and each.marked < claim.settled]
    if any(
        _has_started(each) or _was_cut_off(history, each)
        for each in earlier
        # Nothing records when a parent redrives its child, and a copy hides the new id.
        if _is_same_stay(job, each, claim) or (job.root and _was_copied(each, claim))
    ):
        return None
    return "dead without a start", "died, although no worker had started it or lost its claim"


def _was_cut_off(history, claim):
    """Return whether a worker was killed, or lost its claim, after it had written the marker."""
    return not (claim.is_saved or history.is_sound(claim)) or (
        claim.settled == math.inf and not history.is_calm(claim.marked, math.inf, claim.worker)
    )


def is_refusal(claim):
    """Return whether a worker has dead-lettered a job because it found a marker."""
    return claim.action == "dead" and not claim.run and ALREADY_STARTED in claim.settlement.error


def explains_death(history, job, error):
    """Return whether the option may cause an error. `check_starts` checks the marker."""
    has_snoozed = any(call.outcome == "snooze" for call in job.calls)
    # A job that has to start over after a loss asks to run again too.
    has_asked = ASKED_TO_WAIT in error and (has_snoozed or history.losses)
    return history.options(job).get("at_most_once") and (ALREADY_STARTED in error or has_asked)
