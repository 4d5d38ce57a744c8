"""Convert between named fields and the forms in which releases up to 0.4 passed the same data.

An older engine receives the old forms. It may change them, and pass them on to a current engine
that it wraps or extends, so the named fields of its values are read from the old forms.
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
from alkstore_core.spi._settlements import FollowUp, Settlement
from alkstore_core.spi._waits import NewWait

if TYPE_CHECKING:
    from collections.abc import Generator, Sequence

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


class _OlderSettlement(Settlement):
    @functools.cached_property
    def wait(self) -> NewWait | None:  # type: ignore[override]
        return _wait_in(self.delay)

    @functools.cached_property
    def finished(self) -> FinishedJob | PlainFinish | None:  # type: ignore[override]
        if type(self.claim) is KeepingClaim:
            return vars(self.claim).get("finished") or self.claim.plain
        return None


class _OlderFollowUp(FollowUp):
    @functools.cached_property
    def wait(self) -> NewWait | None:  # type: ignore[override]
        return _wait_in(self.spec.delay)


def older_settlement(each: Settlement) -> Settlement:
    """Move a release's `wait` into its delay, or an ack's `finished` into its claim."""
    if each.wait:
        return _OlderSettlement(*each._replace(delay=WaitDelay(each.delay, *each.wait)))
    if each.finished:
        claim = KeepingClaim(*each.claim)
        claim.claimed_at = getattr(each.claim, "claimed_at", None)
        if isinstance(each.finished, PlainFinish):
            claim.plain = each.finished
        else:
            claim.finished = each.finished
        return _OlderSettlement(*each._replace(claim=claim))
    return each


def older_job(job: FollowUp) -> FollowUp:
    """Move a job's `wait` into its delay."""
    if job.wait and job.spec.delay:
        spec = evolve(job.spec, delay=WaitDelay(job.spec.delay, *job.wait))
        return _OlderFollowUp(job.queue, job.payload, spec)
    return job


def named_settlements(settlements: Sequence[Settlement]) -> Sequence[Settlement]:
    """Fill in the `wait` and `finished` of the settlements that have them in the older form."""
    for each in settlements:
        if type(each.claim) is KeepingClaim or type(each.delay) is not int:
            return [s if s.wait or s.finished else _OlderSettlement(*s) for s in settlements]
    return settlements


def named_jobs(jobs: Sequence[FollowUp]) -> Sequence[FollowUp]:
    """Fill in the `wait` of the jobs that have it in the older form."""
    if WaitDelay not in map(type, map(attrgetter("spec.delay"), jobs)):
        return jobs
    return [job if job.wait else _OlderFollowUp(*job) for job in jobs]


def _wait_in(delay: int | None) -> NewWait | None:
    return NewWait(delay.reason, delay.since) if isinstance(delay, WaitDelay) else None
