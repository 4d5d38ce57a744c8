"""Manage alkstore's loggers, and build a record's `extra`: a stable event name and fields."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.support.log_limits import limit_loggers
from alkstore_core.support.names import outbox_behind
from alkstore_core.support.shards import active_shard

if TYPE_CHECKING:
    from alkstore_core.values import Job

LOOP_LOGGER: Final = "alkstore_core.worker.jobs"
"""The logger of the worker loop, which reports failed and dead jobs."""

_PACKAGES: Final = {
    f"alkstore_{name}" for name in ("celery", "core", "localstores", "mem", "postgres", "sqlite")
}

limit_loggers()


def is_own(name: object) -> bool:
    """Return whether the name of a logger or module belongs to alkstore."""
    return str(name).partition(".")[0] in _PACKAGES


def enable_loggers() -> None:
    """Enable alkstore's loggers for a worker that starts. Their levels and filters stay.

    By default, `dictConfig` and `fileConfig` disable all existing loggers, so that a job would die
    without a log line.
    """
    for name, logger in logging.root.manager.loggerDict.copy().items():
        if name.startswith(("alkstore_", "alkstore.")) and isinstance(logger, logging.Logger):
            logger.disabled = False


def event(name: str, **fields: Any) -> dict[str, Any]:
    """Return the `extra` of a log record with an event name and fields."""
    if (shard := active_shard.get()) is not None:
        fields["shard"] = shard
    return {"event_name": f"alkstore.{name}", **fields}


class Events:
    """Builds the `extra` of log records, adding the fields that identify a worker or consumer."""

    def __init__(self, **whose: str) -> None:
        self._whose = whose

    def __call__(self, name: str, **fields: Any) -> dict[str, Any]:
        """Return the `extra` of one log record."""
        return event(name, **self._whose, **fields)


def job_event(name: str, job: Job, **fields: Any) -> dict[str, Any]:
    """Return the `extra` of a log record about one job."""
    return event(
        name,
        **source(job.queue),
        job_id=job.id,
        attempt=job.attempts,
        max_attempts=job.max_attempts,
        worker_id=job.worker_id,
        **fields,
    )


def source(queue: str) -> dict[str, str]:
    """Return the log field that names a queue, or the outbox that the queue backs."""
    outbox = outbox_behind(queue)
    return {"queue": queue} if outbox is None else {"outbox": outbox}


def handlers_of(name: str) -> list[logging.Handler]:
    """Return the handlers of a logger and of the ancestors that it propagates to."""
    handlers: list[logging.Handler] = []
    logger: logging.Logger | None = logging.getLogger(name)
    while logger is not None:
        handlers += logger.handlers
        logger = logger.parent if logger.propagate else None
    return handlers
