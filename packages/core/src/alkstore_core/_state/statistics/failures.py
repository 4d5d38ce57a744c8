"""The records of failed attempts."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Final

from alkstore_core._state import keys
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.history import short_error
from alkstore_core._store.records import record, ref_of
from alkstore_core.support.stored_names import ATTEMPT_PART, ERROR_PART, FAILURE_PREFIX

if TYPE_CHECKING:
    from alkstore_core._attempts.decision import Failure
    from alkstore_core.spi import RecordWrite
    from alkstore_core.values import Job

KEPT_ERRORS: Final = 25
KEEP_S: Final = 7 * 86_400


def failures_of(job: Job) -> str:
    """Return the key prefix of the failure records of a job that is not a task call.

    The prefix includes the creation time, because job ids may be reused after a database is
    restored.
    """
    return f"{FAILURE_PREFIX}{job.created_at}/{job.id}/"


def error_key(job: Job) -> str:
    """Return the key of the record of the error of a job's latest attempt."""
    if ref := ref_of(job):
        return keys.job(ref, f"{ERROR_PART}{job.attempts % KEPT_ERRORS}")
    return f"{failures_of(job)}{job.attempts % KEPT_ERRORS}"


def failure_record(job: Job, failure: Failure, task_ttl: int = keys.STATUS_TTL) -> RecordWrite:
    """Build the record of a failed attempt. For a task's job, it is kept while the job exists."""
    value = {
        "attempt": job.attempts,
        "at": time.time(),
        "error": failure.error,
        "traceback": failure.traceback,
    }
    if ref := ref_of(job):
        return record(error_key(job), value, task_ttl, ref)
    retention = job.dead_letter_retention_s
    ttl = KEEP_S if retention is None else min(max(retention, 3600), KEEP_S)
    return record(error_key(job), value, ttl)


def attempt_key(job: Job) -> str:
    """Return the key of the record of a task's latest attempt, once that has ended."""
    return f"{layout.steps(ref_of(job))}{ATTEMPT_PART}{job.id}-{job.attempts % KEPT_ERRORS}"


def attempt_record(
    job: Job, state: str, span: tuple[float | None, float | None], error: str | None, ttl: int
) -> RecordWrite:
    """Build the timeline's record of a task's attempt. `state` is `waiting` if it has not ended."""
    ref, end = ref_of(job), "-start" if state == "waiting" else ""
    key = attempt_key(job) + end
    value = {"attempt": job.attempts, "state": state, "from": span[0], "to": span[1]}
    return record(key, {**value, "worker": job.worker_id, "error": short_error(error)}, ttl, ref)
