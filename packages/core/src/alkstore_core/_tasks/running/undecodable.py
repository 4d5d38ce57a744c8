"""Keep a job that this worker cannot decode for a newer worker."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Final

from alkstore_core._attempts.exceptions import Postponed, Retry
from alkstore_core.support.logs import event

if TYPE_CHECKING:
    from alkstore_core.errors import CodecError
    from alkstore_core.values import Job

DEPLOY_DELAY_S: Final = 60
"""Seconds to delay a job whose arguments cannot be decoded, in case a newer worker can do it."""

DEPLOY_S: Final = 3600
"""A job with undecodable arguments is postponed, not dead-lettered, until this age in seconds."""

_log = logging.getLogger("alkstore_core.worker.tasks")


def undecodable(job: Job, error: CodecError) -> Exception:
    """Return the `Retry` or `Postponed` to raise for a job whose arguments cannot be decoded.

    During a deploy, a newer worker may be able to decode them.
    """
    if job.attempts < job.max_attempts or (job.claimed_at or 0) - job.created_at >= DEPLOY_S:
        return Retry(str(error), DEPLOY_DELAY_S)
    extra = event("job.undecodable", queue=job.queue, job_id=job.id)
    _log.warning("job %d is postponed for a newer worker: %s", job.id, error, extra=extra)
    return Postponed(DEPLOY_DELAY_S)
