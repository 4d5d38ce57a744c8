"""Decide what becomes of a job whose attempt relies on commits that the database has lost."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from alkstore_core._attempts.deliberate import imposed_failure
from alkstore_core._attempts.exceptions import Fail, Snooze

if TYPE_CHECKING:
    from alkstore_core.values import Job

# Findings show only the start of an error, so the risk comes early.
_NOT_REPEATED: Final = (
    "the database has lost commits of this job, and max_attempts=1 or at_most_once forbids "
    "another run; a redrive runs it from the start and may repeat effects outside the database, "
    "because it skips only the once blocks and checkpoints that the database still has"
)


def after_loss(job: Job, *, at_most_once: bool = False) -> Fail | Snooze:
    """Return the exception that ends the attempt."""
    return imposed_failure(_NOT_REPEATED) if at_most_once or job.max_attempts == 1 else Snooze(0)
