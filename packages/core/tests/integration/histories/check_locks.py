"""A lock has one holder at a time, and each new lease has a higher token."""

import itertools
from collections import defaultdict

from .check_leases import Lease, calls_by_lease, check_leases, expiry
from .history import Violation


def check_locks(history):
    """Yield the violations of all locks."""
    grants = [call for call in history.answered("lock") if call.result is not None]
    handle_calls = calls_by_lease(history, "renew", "unlock")
    leases = defaultdict(list)
    for grant in grants:
        expiries = expiry(grant.start, grant.seconds), expiry(grant.end, grant.seconds)
        leases[grant.name].append(Lease(grant, *expiries, handle_calls[grant.lease]))
    for of_one_lock in leases.values():
        yield from check_leases("lock", of_one_lock)
    yield from _check_tokens(grants)


def _check_tokens(grants):
    """Tokens increase across all locks, so no call gets a lower one than an earlier call."""
    latest = None  # The call that started last, of those with a lower token.
    for lower, grant in itertools.pairwise(sorted(grants, key=lambda call: call.result)):
        if latest is None or lower.start > latest.start:
            latest = lower
        if lower.result == grant.result:
            yield Violation("token issued twice", (lower, grant))
        if latest.start > grant.end:
            yield Violation("token decreased", (grant, latest))
