"""Recognize jobs that may have crashed a worker process.

Engines do not record that a claim expired, so it is inferred: the job has used attempts, has no
error to show for them, and has been due for long enough that its claims could have expired.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from alkstore_core._store.job_records.history import CRASHED as CRASHED  # noqa: PLC0414 - used through this module

if TYPE_CHECKING:
    from alkstore_core.values import Job

REPEATED: Final = 2
"""After this many crashes a job runs alone. One crash is usually due to a deploy or a lost host."""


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
    # A retry would have moved `run_at`. It has not moved, so the earlier claims probably expired.
    # Check that the job has been due long enough for them to expire. Require only 2 s per claim,
    # not the visibility timeout, because a handler may have shortened its claim.
    if job.run_at <= job.created_at and not silent_retries:
        return _seconds_due(job) >= 2 * (job.attempts - 1)
    if job.run_at > job.created_at and silent_retries:
        return False
    return _seconds_due(job) > job.visibility_timeout_s


def is_suspect(job: Job, *, silent_retries: bool, recent_crash: bool) -> bool:
    """Return whether a claimed job must run alone because it may crash the process.

    It must after repeated crashes, or after one crash if this is its last attempt. If a job has an
    error from an earlier attempt, that error hides any later crash. Such a job runs alone on its
    last attempt if `recent_crash` is true, which means that other jobs have recently crashed.
    """
    last_attempt = job.attempts >= max(job.max_attempts, 2)
    if was_interrupted(job, silent_retries=silent_retries):
        return last_attempt or job.attempts > REPEATED
    return last_attempt and recent_crash and _seconds_due(job) > job.visibility_timeout_s


def cleared_error(job: Job) -> str:
    """Reword a crashed job's `last_error`, so that `was_interrupted` no longer detects a crash."""
    return f"an earlier attempt was interrupted: {job.last_error or 'its claim expired'}"


def _seconds_due(job: Job) -> int:
    return 0 if job.claimed_at is None else job.claimed_at - job.run_at
