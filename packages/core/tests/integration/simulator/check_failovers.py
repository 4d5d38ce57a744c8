"""Only a loss makes a job start over. That uses no attempt, and never repeats a single one."""

import itertools
import math

from alkstore_core.support.stored_names import LOCK_HEADER, UNIQUE_HEADER


def check_failovers(history):
    """Run this module's checks, which apply to every kind of scenario."""
    for worker in history.workers:
        count = sum(each.event == "epoch.changed" for each in worker.records)
        if count > len(history.epochs):
            yield "epoch log", f"{worker} logged {count} of {len(history.epochs)} new epochs"
        for record in worker.records:
            if record.event == "job.commits_lost":
                yield from _starts_over(history, worker, record)
    yield from _carries_on(history)
    yield from _single_attempts(history)


def _starts_over(history, worker, record):
    """A job that reports a loss has had one, and is released unless it has a single attempt."""
    claims = [
        each
        for each in history.all_claims
        if each.worker is worker and each.row.id == record.job_id
        if each.began < record.at < each.settled
        if each.is_lost or _may_have_lost_key(history, each)
    ]
    if not claims:
        yield "starts over", f"{worker} lost nothing, but logged {record.getMessage()}"
    elif saved := (claim := claims[-1]).lost_settlement or claim.settlement:
        is_single = claim.row.max_attempts == 1 or claim.marked < math.inf
        expected = "dead" if is_single else "release"
        if saved.action != expected:
            job = history.jobs.get(claim.ref)
            yield "outcome after a loss", f"{job} ended with {saved.action} instead of {expected}"


def _may_have_lost_key(history, claim):
    """Return whether the commit that took a job's lock or freed its unique key may be lost."""
    has_key = {LOCK_HEADER, UNIQUE_HEADER} & claim.row.headers.keys()
    return has_key and any(claim.began < at < claim.started for at, _ in history.losses)


def _carries_on(history):
    """A new epoch alone does not make a worker abandon a claim."""
    for ref, claims in history.claims.items():
        for claim, later in itertools.pairwise(claims):
            if claim.settlement or not any(claim.began < at < later.began for at in history.epochs):
                continue
            if history.is_calm(claim.began, later.began, claim.worker):
                yield "carries on", f"{claim.worker} abandoned {history.jobs.get(ref, ref)}"


def _single_attempts(history):
    """A job with one attempt runs again only after a redrive, or if its claim was lost too."""
    for claim in history.lost_claims:
        if claim.run and claim.row.max_attempts == 1 and claim.settled == math.inf:
            # Limitation: a lost claim passes for one that its worker made in the same second.
            if sum(each.identity == claim.identity for each in history.lost_claims) > 1:
                continue
            job = claim.run.job
            later = (run.began for run in job.runs if run.began > claim.run.began)
            if not all(job.was_redriven(claim.began, at) for at in later):
                yield "single attempt", f"{job} was replayed after a loss"
