"""Recognize jobs that may have crashed a worker process.

Engines do not record that a claim expired, so it is inferred: the job has used attempts, has no
error to show for them, and has been due for long enough that its claims could have expired.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from alkstore_core.values import Job

CRASHED: Final = "worker process died: "
"""How the error begins that a supervisor stores on the jobs of a crashed process."""

REPEATED: Final = 2
"""Crashes that make a job a suspect. One crash is usually a deploy or a lost host."""


def was_interrupted(job: Job, *, silent_retries: bool) -> bool:
    """Return whether the earlier attempts of a claimed job seem to have ended in crashes.

    Args:
        job: The job as it was claimed.
        silent_retries: Whether its handler is known to retry jobs without recording an error.

    """
    if job.attempts > 1 and (job.last_error or "").startswith(CRASHED):
        return True
    if job.attempts == 1 or job.last_error is not None:
        return False
    # A retry moves `run_at`. If it has not moved, allow for claims that the handler shortened.
    if job.run_at <= job.created_at and not silent_retries:
        return _seconds_due(job) >= 2 * (job.attempts - 1)
    if job.run_at > job.created_at and silent_retries:
        return False
    return _seconds_due(job) > job.visibility_timeout_s


def is_suspect(job: Job, *, silent_retries: bool, recent_crash: bool) -> bool:
    """Return whether a claimed job must run in isolation.

    That is so after repeated crashes, or after one if the next would dead-letter the job. An
    earlier error hides a crash, so such a job counts only if other jobs show a `recent_crash`.
    """
    last_attempt = job.attempts >= max(job.max_attempts, 2)
    if was_interrupted(job, silent_retries=silent_retries):
        return last_attempt or job.attempts > REPEATED
    return last_attempt and recent_crash and _seconds_due(job) > job.visibility_timeout_s


def _seconds_due(job: Job) -> int:
    return 0 if job.claimed_at is None else job.claimed_at - job.run_at
