"""Tracebacks of jobs that have no ref. Tasks keep theirs with the job's other records."""

from __future__ import annotations

import time
import traceback
from typing import TYPE_CHECKING, Final

from alkstore_core._policy.error_text import storable_error
from alkstore_core._records import record

if TYPE_CHECKING:
    from alkstore_core.spi import RecordWrite
    from alkstore_core.values import Job

KEPT_ERRORS: Final = 25
TRACEBACK_CHARS: Final = 16_384
KEEP_S: Final = 7 * 86_400


def failures_of(job: Job) -> str:
    """Return the key prefix of a job's failures. An id alone may recur after a restore."""
    return f"failure/{job.created_at}/{job.id}/"


def failure(job: Job, error: BaseException) -> RecordWrite:
    """Build the record of a failed attempt."""
    try:
        text = "".join(traceback.format_exception(error))[-TRACEBACK_CHARS:]
    except (Exception, SystemExit):  # noqa: BLE001 - formatting runs the application's code.
        text = storable_error(error)
    value = {
        "attempt": job.attempts,
        "at": time.time(),
        "error": storable_error(error),
        "traceback": text.encode("utf-8", "backslashreplace").decode(),
    }
    retention = job.dead_letter_retention_s
    ttl = KEEP_S if retention is None else min(max(retention, 3600), KEEP_S)
    return record(f"{failures_of(job)}{job.attempts % KEPT_ERRORS}", value, ttl)
