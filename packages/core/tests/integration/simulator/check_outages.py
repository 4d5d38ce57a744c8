"""A worker keeps every outcome through an outage, and starts no jobs while it cannot save any.

`check_promptness` finds a worker that is not back at work `BACK_AT_WORK_S` after an outage.
"""

import itertools

from alkstore_core.support.outages import REMINDER_S

from .check_prefetch import MAX_WAIT_S


def check_outages(history):
    """Run this module's checks."""
    failed = [claim for claim in history.all_claims if claim.failures and not claim.is_lost]
    for claim in failed:
        yield from _is_retried(history, claim)
    yield from _stops_starting(history, failed)
    yield from _releases(history)
    for worker in history.workers:
        yield from _is_logged_once(worker)


def _is_logged_once(worker):
    """All loops share the warnings about an error: a start, and then one reminder a minute."""
    warned = {}
    for record in worker.records:
        stage, text = getattr(record, "outage", None), record.getMessage()
        if stage is None and record.event.endswith(".refused") and not hasattr(record, "job_id"):
            yield "outage log", f"{worker} logged {text} at each retry"
        elif stage in {"started", "continues"}:
            error = str(record.args[-1])
            last = warned.get(error)
            if stage == "continues" and (last is None or record.at < last.at + REMINDER_S - 0.01):
                yield "outage log", f"{worker} logged {text} too early"
            # An error can start again once the loops that had it have given up.
            if stage == "started" and last and record.at < last.at + 1:
                yield "outage log", f"{worker} logged the start of {error} twice"
            warned[error] = record


def _is_retried(history, claim):
    """An outcome that was not written is saved after the fault, if its claim is still valid."""
    first, worker = claim.failures[0], claim.worker
    # A release of unknown outcome has to be read back first, in a later second than its claim.
    extra = 0 if all(each.answer for each in claim.failures) else 2
    for at, rows in history.snapshots:
        row = first.ended < at < min(claim.settled, worker.ended) and rows.get(claim.ref)
        if (
            row
            and history.claim_at(claim.ref, at) is claim
            and (row["claim_expires_at"] or 0) > history.wall_at(at)
            and history.is_calm(at - extra - history.margin, at, worker)
            and not history.jumps
        ):
            text = f"{first.value.action} of {history.jobs.get(claim.ref)}"
            yield "outcome kept", f"the {text} is still unsaved at {at - 1000:.2f} s"
            return


def _stops_starting(history, failed):
    """A worker starts no job while it has as many unsaved outcomes as slots."""
    longest = MAX_WAIT_S + history.margin
    certain = [claim for claim in failed if all(each.answer for each in claim.failures)]
    for claim in (each for each in history.all_claims if each.run):
        # It may still start the jobs that it has prefetched or is claiming, perhaps behind a lock.
        unsaved = sum(
            claim.started < each.failures[-1].ended
            and history.unlocked_seconds(each.failures[0].ended, claim.started) > longest
            for each in certain
            if each.worker is claim.worker and claim.worker.thawed < each.began
        )
        if unsaved >= history.scenario.get("concurrency", 10):
            yield "runs on", f"{claim.run.job} started while {unsaved} outcomes were unsaved"


def _releases(history):
    """A release uses no attempt, and repeating it does not end the job's next claim."""
    for ref, claims in history.claims.items():
        for claim, later in itertools.pairwise(claims):
            if claim.action == "release" and claim.is_saved and claim.row.id == later.row.id:
                if later.row.attempts > claim.row.attempts:
                    yield "attempts", f"{history.jobs.get(ref)} lost an attempt to a release"
                if later.settlement is claim.settlement and later.is_saved:
                    yield "repeated release", f"it ended a later claim of {history.jobs.get(ref)}"
