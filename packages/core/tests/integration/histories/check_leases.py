"""The rules that claims and locks share: one holder at a time, and no power without a lease.

The database acts on a call at an unknown moment between its logged start and end. Each rule uses
whichever of the two favours the database, so a slow or frozen process cannot break one.
"""

import dataclasses
import itertools
import math
from collections import defaultdict

from .history import Violation
from .log import Call

EXTENSIONS = ("heartbeat", "renew")
ENDINGS = ("ack", "retry", "release", "unlock")


def expiry(moment, seconds):
    """Return when a lease that is set at this moment expires. It lasts through its last second."""
    return int(moment) + seconds + 1


@dataclasses.dataclass
class Lease:
    """A claim of a job, or a lease on a lock."""

    grant: Call
    """The call that has returned it."""
    earliest_expiry: int
    latest_expiry: int
    calls: list[Call]
    """The calls of its handle, in order."""

    def expiries(self, moment=math.inf):
        """Return the earliest and the latest expiry, after the extensions before this moment."""
        earliest, latest = self.earliest_expiry, self.latest_expiry
        for call in self.calls:
            if call.op in EXTENSIONS and call.result and call.start < moment:
                earliest, latest = expiry(call.start, call.seconds), expiry(call.end, call.seconds)
        return earliest, latest

    def held_until(self):
        """Return the time until which the lease was certainly live."""
        earliest, _ = self.expiries()
        return min([earliest, *(call.start for call in self.calls if call.op in ENDINGS)])


def calls_by_lease(history, *ops):
    """Map the name of each lease to its calls of these operations."""
    calls = defaultdict(list)
    for call in history.calls(*ops):
        calls[call.lease].append(call)
    return calls


def check_leases(subject, leases, cancelled_at=math.inf):
    """Yield the violations among the leases of one job or lock, as `subject` says.

    A cancel that has started at `cancelled_at` excuses any later refusal.
    """
    leases = sorted(leases, key=lambda lease: lease.grant.end)
    for index, lease in enumerate(leases):
        later = leases[index + 1 :]
        for other in _granted_before(lease.held_until(), later):
            if other.grant.end < other.held_until():
                yield Violation(f"{subject} held twice", (lease, other))
        for call in lease.calls:
            earliest, latest = lease.expiries(call.start)
            if call.result is False and call.end < min(earliest, cancelled_at):
                yield Violation(f"live {subject} handle refused", (call, lease))
            if not call.result:
                continue
            if any(o.grant.start > lease.grant.end for o in _granted_before(call.start, later)):
                yield Violation(f"replaced {subject} handle accepted", (call, lease))
            elif call.start >= latest:
                yield Violation(f"expired {subject} handle accepted", (call, lease))


def _granted_before(moment, leases):
    return itertools.takewhile(lambda lease: lease.grant.end < moment, leases)
