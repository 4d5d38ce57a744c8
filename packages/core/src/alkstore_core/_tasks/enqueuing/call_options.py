"""The options of one call of a task, and the checks of `Task.using` and `App.send`.

Options that are already stored, such as those of a schedule, are not held to these limits.
"""

from __future__ import annotations

import json
from datetime import date, time
from decimal import Decimal
from enum import Enum
from numbers import Integral
from typing import TYPE_CHECKING, Any, Final, Literal, TypeAlias, TypedDict
from uuid import UUID

from alkstore_core._attempts.validation import check_options
from alkstore_core.errors import InvalidArgument
from alkstore_core.headers import with_unset
from alkstore_core.support.durations import check_duration_text, round_up
from alkstore_core.support.quoting import quoted
from alkstore_core.support.stored_names import SQL_HEADER
from alkstore_core.support.times import checked_time

if TYPE_CHECKING:
    from collections.abc import Mapping
    from datetime import datetime, timedelta

MAX_KEY_LENGTH: Final = 65_536
MAX_NAME_BYTES: Final = 2000
"""The size of a lock or group name as JSON. Both must fit into a job's headers."""

_SECONDS_END: Final = 10**11
"""Unix time in the year 5138, or in 1973 if taken as milliseconds."""

UniqueKey: TypeAlias = "str | int | UUID | Decimal | date | time | Enum | tuple[UniqueKey, ...]"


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
    unique_key: UniqueKey | None
    """If a pending or running job of this task has this key, return it instead of enqueuing.

    If that job is being cancelled, enqueue a new one, which starts when the other has stopped.
    """
    unique_until: Literal["finished", "started"]
    """When the job frees its `unique_key`. Default: `"finished"`, or `"started"` with `replace`."""
    replace: bool
    """Give this call's arguments and options to the job with this `unique_key`.

    If a worker has already claimed or started that job, enqueue a new one.
    """
    idempotency_key: str | int | UUID | None
    """If an earlier call of this task had this key, return its job, even if that has ended.

    If that call had other arguments, raise `IdempotencyConflict`.
    """
    idempotency_ttl: float | timedelta | str | None
    """How long the `idempotency_key` lasts, counted from the first call. Default: seven days."""
    lock: str | int | UUID | None
    """Run one job with this lock name at a time, across all tasks and processes.

    A job whose claim has expired loses the lock, even if its function is still running.
    """
    group: str | int | UUID | None
    """Jobs with the same group name start in the order they were enqueued, across all tasks.

    A function that outlasts its job's claim can overlap the later jobs.
    """
    group_concurrency: int | None
    """The most jobs of the group that may be in progress at once, up to 1,000. Default: 1.

    Above 1, jobs that become available together can start in any order.
    """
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


def check_option_values(task: str, options: Mapping[str, object]) -> None:
    """Raise `InvalidArgument` for an overlong, unreadable or ambiguous value."""
    check_options(timeout=options.get("timeout"))
    for name, value in options.items():
        if value is None:
            continue
        if name in {"delay", "expires"}:
            check_duration_text(name, value)
        elif name in {"idempotency_key", "idempotency_ttl"}:
            _check_idempotency(name, value)
        elif name == "unique_key":
            _check_unique_key(value)
        elif name in {"lock", "group"}:
            _check_name(name, value)
        elif name == "replace" and not isinstance(value, bool):
            raise InvalidArgument(f"replace must be True or False, not {quoted(value)}")
        elif name == "run_at" and isinstance(value, str):
            checked_time(name, value)
        elif name == "run_at" and _looks_like_milliseconds(value):
            raise InvalidArgument(
                f"task {task!r}: run_at={value!r} is thousands of years away, and looks like "
                "milliseconds; pass Unix seconds or a datetime"
            )


def check_replace(task: str, options: Mapping[str, object]) -> None:
    """Raise `InvalidArgument` if a call's other options rule out `replace=True`."""
    if options.get("unique_key") is None:
        problem = "needs a unique_key that names the job to replace"
    elif options.get("unique_until") == "finished":
        problem = "frees the key when the job starts; remove unique_until='finished'"
    elif options.get("group") is not None:
        problem = "would break the order of a group; use lock instead of group"
    else:
        return
    raise InvalidArgument(f"task {task!r}: replace=True {problem}")


def _check_unique_key(key: object) -> None:
    if isinstance(key, bool) or not _is_identified_by_text(key):
        shown = quoted(key) if isinstance(key, str | bool) else f"this {type(key).__name__}"
        raise InvalidArgument(
            f"unique_key cannot be {shown}, which unrelated calls could share; pass an id: a "
            "non-blank string, an integer, a UUID, a Decimal, a date or time, an enum's member, or "
            "a tuple of those. Pass None for a call without a key"
        )
    if len(text := str(key)) > MAX_KEY_LENGTH:
        raise _too_long("unique_key", text, f"{MAX_KEY_LENGTH:,} characters")


def _check_name(option: str, name: object) -> None:
    if option == "lock" and not (isinstance(name, str) or _is_identified_by_text(name)):
        raise InvalidArgument(
            f"lock cannot be this {type(name).__name__}, whose text may differ between calls "
            "that must take turns; pass its id"
        )
    if not _fits(text := str(name)):
        raise _too_long(option, text, f"{MAX_NAME_BYTES:,} bytes")


def _is_identified_by_text(key: object) -> bool:
    if isinstance(key, Integral | UUID | Decimal | date | time | Enum):
        return True
    if isinstance(key, tuple):
        return bool(key) and all(map(_is_identified_by_text, key))
    return isinstance(key, str) and bool(key.strip())


def _check_idempotency(name: str, value: object) -> None:
    if name == "idempotency_ttl":
        check_duration_text(name, value)
        if type(seconds := round_up(value)) is not int or seconds <= 0:
            raise InvalidArgument(f"{name} must be a positive duration, not {quoted(value)}")
    elif isinstance(value, bool) or not isinstance(value, str | int | UUID):
        # The text of another object may differ between two deliveries, or be the same for all.
        raise InvalidArgument(f"{name} must be a string, an integer or a UUID, not {quoted(value)}")
    elif not str(value).strip():
        raise InvalidArgument(
            f"{name} is empty, so unrelated calls would share it; pass None for a call without one"
        )


def _fits(name: str) -> bool:
    text = json.dumps(name[: MAX_NAME_BYTES + 1], ensure_ascii=False)[1:-1]
    return len(text.encode(errors="surrogatepass")) <= MAX_NAME_BYTES


def _too_long(option: str, text: str, limit: str) -> InvalidArgument:
    return InvalidArgument(
        f"{option} {quoted(text)} is longer than the limit of {limit}; use an id or a hash"
    )


def _looks_like_milliseconds(value: object) -> bool:
    return isinstance(value, int | float) and _SECONDS_END <= value < _SECONDS_END * 1000
