"""Decide what becomes of a job whose attempt relies on commits that the database has lost."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from alkstore_core._attempts.exceptions import Fail, Snooze

if TYPE_CHECKING:
    from alkstore_core.values import Job

_NOT_REPEATED: Final = (
    "the database has lost commits that this attempt relies on, as in a failover, and "
    "max_attempts=1 forbids running the job again; a redrive runs it from the start: it skips "
    "the once blocks and checkpoints that the database still has, and repeats everything else, "
    "including effects outside the database"
)


def after_loss(job: Job) -> Fail | Snooze:
    """Return the exception that ends the attempt."""
    return Fail(_NOT_REPEATED) if job.max_attempts == 1 else Snooze(0)
