"""Claims that stay distinguishable after the database loses commits."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.spi import Claim

if TYPE_CHECKING:
    from alkstore_core.values import Job


class TimedClaim(Claim):
    """A claim that also records when it was made.

    After a failover loses commits, a job can be claimed again with the same attempt number, and
    only the time tells the two claims apart. The object still unpacks and compares as the pair (id,
    attempt), so engines may ignore the time.
    """

    claimed_at: int | None = None


def claim_of(job: Job) -> Claim:
    """Return the claim under which an engine handed out `job`."""
    claim = tuple.__new__(TimedClaim, (job.id, job.attempts))
    claim.claimed_at = job.claimed_at
    return claim
