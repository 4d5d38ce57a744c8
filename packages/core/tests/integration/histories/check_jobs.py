"""A job has one claim at a time, and ends exactly once."""

import math
from collections import defaultdict

from .check_leases import Lease, calls_by_lease, check_leases
from .history import QUEUE, Violation


def check_jobs(history):
    """Yield the violations of all jobs."""
    handle_calls = calls_by_lease(history, "heartbeat", "ack", "retry", "release")
    deleting_calls = calls_by_lease(history, "ack", "cancel")
    leases, deletions = defaultdict(list), defaultdict(list)
    for claim in history.answered("claim"):
        for each in claim.result:
            job, name, expiry = each["job"], each["lease"], each["deadline"] + 1
            leases[job].append(Lease(claim, expiry, expiry, handle_calls[name]))
            deletions[job] += deleting_calls[name]
    left = set(history.final.jobs_left)
    for job in sorted(left):
        yield Violation("job left over", job)
    for job, write in history.committed.items():
        # A call without an answer may have deleted the job.
        may_have_ended = any(call.result is not False for call in deletions[job])
        if write.target == QUEUE and job not in left and not may_have_ended:
            yield Violation("job lost", job)
    for job, claims in leases.items():
        yield from _check_job(claims, deletions[job])


def _check_job(leases, deletions):
    cancels = [call.start for call in deletions if call.op == "cancel"]
    yield from check_leases("job", leases, min(cancels, default=math.inf))
    finishes = [call for call in deletions if call.result]
    if len(finishes) > 1:
        yield Violation("job finished twice", finishes)
    for lease in leases:
        if any(call.end < lease.grant.start for call in finishes):
            yield Violation("finished job claimed", (finishes, lease))
