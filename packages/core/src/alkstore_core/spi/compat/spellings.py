"""Convert between named fields and the forms in which releases up to 0.4 passed the same data.

An older engine receives the old forms, and may pass them on to a current engine that it wraps.
"""

from __future__ import annotations

import contextlib
import functools
from contextvars import ContextVar
from operator import attrgetter
from typing import TYPE_CHECKING, Final, Self, cast

from attrs import evolve

from alkstore_core.spi._finished import FinishedJob, PlainFinish
from alkstore_core.spi._job_control import Claim
from alkstore_core.spi._waits import NewWait

if TYPE_CHECKING:
    from collections.abc import Generator, Sequence

    from alkstore_core.spi._settlements import FollowUp, Settlement

CLAIM_BYTES: Final[ContextVar[int | None]] = ContextVar("alkstore_claim_bytes", default=None)
"""The older form of the `max_bytes` of `Session.claim_many`. It also applies to `claim`."""

ambient_max_bytes: Final = CLAIM_BYTES.get


@contextlib.contextmanager
def limiting_claims(max_bytes: int | None) -> Generator[None]:
    """Pass `max_bytes` to the methods in the block that have no such parameter."""
    outer = CLAIM_BYTES.get()
    CLAIM_BYTES.set(max_bytes or outer)
    try:
        yield
    finally:
        # `reset` would raise if an abandoned call is collected in another context.
        CLAIM_BYTES.set(outer)


class WaitDelay(int):
    """The older form of `Settlement.wait` and `FollowUp.wait`: a delay that has their fields."""

    reason: str
    since: int | None

    def __new__(cls, seconds: int, reason: str = "", since: int | None = None) -> Self:
        """Attach the reason and the start of a wait to a delay."""
        delay = super().__new__(cls, seconds)
        delay.reason, delay.since = reason, since
        return delay


class KeepingClaim(Claim):
    """The older form of `Settlement.finished`: a claim whose job is kept by an `ack`."""

    claimed_at: int | None = None
    plain: PlainFinish | None = None
    """A cheaper description of `finished`, if there is one. An engine may ignore it."""

    @functools.cached_property
    def finished(self) -> FinishedJob:
        """The row to store. Core assigns it, unless it has set `plain`."""
        return cast("PlainFinish", self.plain).row()


def older_settlement(each: Settlement) -> Settlement:
    """Move a settlement's `wait` into its delay, and its `finished` into its claim."""
    if each.wait:
        each = each._replace(delay=WaitDelay(each.delay, *each.wait), wait=None)
    if each.finished:
        claim = KeepingClaim(*each.claim)
        claim.claimed_at = getattr(each.claim, "claimed_at", None)
        if isinstance(each.finished, PlainFinish):
            claim.plain = each.finished
        else:
            claim.finished = each.finished
        each = each._replace(claim=claim, finished=None)
    return each


def older_job(job: FollowUp) -> FollowUp:
    """Move a job's `wait` into its delay."""
    if job.wait and job.spec.delay:
        spec = evolve(job.spec, delay=WaitDelay(job.spec.delay, *job.wait))
        job = job._replace(spec=spec, wait=None)
    return job


def named_settlements(settlements: Sequence[Settlement]) -> Sequence[Settlement]:
    """Fill in the `wait` and `finished` of the settlements that have them in the older form."""
    for each in settlements:
        if type(each.claim) is KeepingClaim or type(each.delay) is not int:
            return list(map(_named_settlement, settlements))
    return settlements


def named_jobs(jobs: Sequence[FollowUp]) -> Sequence[FollowUp]:
    """Fill in the `wait` of the jobs that have it in the older form."""
    if WaitDelay not in map(type, map(attrgetter("spec.delay"), jobs)):
        return jobs
    return [job._replace(wait=job.wait or _wait_in(job.spec.delay)) for job in jobs]


def _named_settlement(each: Settlement) -> Settlement:
    finished = each.finished
    if type(each.claim) is KeepingClaim:
        finished = vars(each.claim).get("finished") or each.claim.plain
    return each._replace(wait=each.wait or _wait_in(each.delay), finished=finished)


def _wait_in(delay: int | None) -> NewWait | None:
    return NewWait(delay.reason, delay.since) if isinstance(delay, WaitDelay) else None
