"""Claims that stay distinguishable after the database loses commits."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.spi import Claim

if TYPE_CHECKING:
    from alkstore_core.values import Job


class TimedClaim(Claim):
    """A claim with its time, because a failover can reissue the same id and attempt.

    It unpacks and compares as the same pair, so engines are free to ignore the time.
    """

    claimed_at: int | None = None


def claim_of(job: Job) -> Claim:
    """Return the claim under which an engine handed out `job`."""
    claim = tuple.__new__(TimedClaim, (job.id, job.attempts))
    claim.claimed_at = job.claimed_at
    return claim
