"""Tell an application's logging which job is running."""

from __future__ import annotations

import logging
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._tasks.running.context import running_job
from alkstore_core.support.logs import is_own
from alkstore_core.support.shards import public_id

if TYPE_CHECKING:
    from alkstore_core._tasks.running.job_context import JobContext

wrapped_job: Final[ContextVar[JobContext]] = ContextVar("alkstore_wrapped_job")
"""Stands in for `running_job` in middlewares, which begin before that is set."""

_OUTSIDE: Final = {
    **dict.fromkeys(("task_id", "job_id", "task", "attempt", "step")),
    "replaying": False,
}


def logging_job() -> JobContext | None:
    """Return the attempt to which the caller's log records belong."""
    context = running_job.get(None) or wrapped_job.get(None)
    # A client's background task keeps the context of the job that happened to start it.
    return None if context is None or context.has_ended else context


def job_log_fields() -> dict[str, Any]:
    """Return the fields of `JobLogFilter` for the calling code, or `{}` outside a task's job."""
    return {} if (context := logging_job()) is None else _fields(context)


class JobLogFilter(logging.Filter):
    """Adds `task_id`, `job_id`, `task`, `attempt`, `step` and `replaying` to log records.

    Add it to a handler; with a `QueueHandler`, to that one. It never replaces a field from `extra`.
    Outside a job, `replaying` is false and the others are `None`.

    Args:
        drop_replayed: Whether to drop the application's records while a workflow replays.

    """

    def __init__(self, drop_replayed: bool = False) -> None:
        super().__init__()
        self._drops = drop_replayed

    def filter(self, record: logging.LogRecord) -> bool:
        """Add the fields, and return whether to emit the record."""
        fields = _own_fields(record) if is_own(record.name) else job_log_fields()
        for name, value in (fields or _OUTSIDE).items():
            record.__dict__.setdefault(name, value)
        return not (self._drops and fields.get("replaying"))


def _fields(context: JobContext) -> dict[str, Any]:
    step, replaying = context.position()
    return {
        "task_id": public_id(context.shard, context.ref),
        "job_id": context.job.id,
        "task": context.task_name,
        "attempt": context.job.attempts,
        "step": step,
        "replaying": replaying,
    }


def _own_fields(record: logging.LogRecord) -> dict[str, Any]:
    """Return the fields for a record of the worker, if that is about the calling job."""
    context = running_job.get(None) or wrapped_job.get(None)
    if context is None or getattr(record, "job_id", None) != context.job.id:
        return {}
    return _fields(context) | {"replaying": False}
