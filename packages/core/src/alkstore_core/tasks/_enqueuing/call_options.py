"""The options of one call of a task."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Literal, TypedDict

from alkstore_core.headers import with_unset
from alkstore_core.support.stored_names import SQL_HEADER

if TYPE_CHECKING:
    from datetime import datetime, timedelta
    from uuid import UUID


class CallOptions(TypedDict, total=False):
    """The keyword arguments of `Task.using`. Durations are as in `TaskOptions`."""

    tx: object
    """Enqueue in this transaction: a transaction handle, or anything that `store.join` takes."""
    shard: str | None
    """Enqueue in this shard, or in the main store if `None`.

    Default: the shard on which `tx` is open, or else the shard of the running job.
    """
    delay: float | timedelta | str | None
    """Run no sooner than this long from now. Rounding can add up to two seconds."""
    run_at: float | datetime | str | None
    """Run no sooner than this Unix time, aware datetime or text such as `"2026-01-31"`."""
    expires: float | timedelta | str | None
    """Do not start the job once this much time has passed since the enqueue.

    The deadline is rounded down to a whole second, unless that would leave the job no time to
    start.
    """
    queue: str | None
    """Enqueue in this queue instead of the task's usual one. The App must declare the queue."""
    priority: int
    """Override the task's priority."""
    max_attempts: int | None
    """Override the task's attempt limit."""
    timeout: float | timedelta | str | None
    """Override the task's time limit of one attempt."""
    headers: dict[str, str] | None
    """Metadata to store with the job."""
    unique_key: str | int | UUID | None
    """If a pending or running job of this task has this key, return it instead of enqueuing."""
    unique_until: Literal["finished", "started"]
    """When the job frees its `unique_key`. Default: `"finished"`, or `"started"` with `replace`."""
    replace: bool
    """Give this call's arguments and options to the job with this `unique_key`.

    If a worker has already claimed or started that job, enqueue a new one.
    """
    idempotency_key: str | int | UUID | None
    """If an earlier call of this task had this key, return its job, even if that has ended."""
    idempotency_ttl: float | timedelta | str | None
    """How long the `idempotency_key` lasts, counted from the first call. Default: seven days."""
    lock: str | int | UUID | None
    """Run at most one job with this lock name at a time, across all tasks and processes."""
    group: str | int | UUID | None
    """Jobs with the same group name start in the order they were enqueued, across all tasks."""
    group_concurrency: int | None
    """The most jobs of the group that may be in progress at once, up to 1,000. Default: 1."""
    group_rate_limit: str | None
    """The most job starts per period in this group, such as `"10/s"`."""


def check_option_names(caller: str, options: CallOptions) -> None:
    """Raise `TypeError` for a keyword argument that is not one of the `CallOptions`."""
    if unknown := options.keys() - CallOptions.__optional_keys__:
        known = ", ".join(sorted(CallOptions.__optional_keys__))
        raise TypeError(f"{caller}() has no option {min(unknown)!r}; use {known}")


def for_payload(options: CallOptions, unset: Any) -> CallOptions:
    """Return a call's options, with the headers that describe its payload."""
    if unset is None and "headers" not in options:
        return options
    headers = with_unset(options.get("headers"), unset)
    if headers and SQL_HEADER in headers:  # The caller has copied another job's headers.
        headers = {name: value for name, value in headers.items() if name != SQL_HEADER}
    return {**options, "headers": headers}
