"""Convert the group options of a call to headers, and read them back from a job."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final
from uuid import UUID

from alkstore_core._state.limits import Limits, parse_rate
from alkstore_core._store.job_records import layout
from alkstore_core.errors import InvalidArgument
from alkstore_core.integers import check_i64
from alkstore_core.support.stored_names import (
    CONCURRENCY_HEADER,
    GROUP_HEADER,
    GROUP_LIMIT_PREFIX,
    RATE_HEADER,
)

if TYPE_CHECKING:
    from collections.abc import Mapping

    from alkstore_core.values import Job

_LIMITS: Final = ("group_concurrency", "group_rate_limit")

MAX_CONCURRENCY: Final = 1000
"""The highest `group_concurrency`. One record lists a group's running jobs and must stay small."""


def group_headers(options: Mapping[str, Any], *, may_delay: bool = False) -> dict[str, str]:
    """Validate the options of a call, and return the headers for its group.

    Raises:
        InvalidArgument: A value is invalid, or the options do not go together.

    """
    group = options.get("group")
    if group is None:
        for name in _LIMITS:
            if options.get(name) is not None:
                raise InvalidArgument(f"{name}={options[name]!r} has no effect without group")
        return {}
    if not isinstance(group, (str, int, UUID)) or isinstance(group, bool):
        raise InvalidArgument(f"group must be a string, an integer or a UUID, not {group!r}")
    for name in () if may_delay else ("delay", "run_at"):
        if options.get(name):
            raise InvalidArgument(
                f"{name}={options[name]!r} would stall group {group!r}; remove it, or delay a "
                "task that enqueues this one"
            )
    return {GROUP_HEADER: str(group), **_limit_headers(options)}


def _limit_headers(options: Mapping[str, Any]) -> dict[str, str]:
    headers = {}
    if (count := options.get("group_concurrency")) is not None:
        if not 1 <= check_i64("group_concurrency", count) <= MAX_CONCURRENCY:
            raise InvalidArgument(
                f"group_concurrency must be from 1 to {MAX_CONCURRENCY}, not {count!r}"
            )
        headers[CONCURRENCY_HEADER] = str(int(count))
    try:
        rate = parse_rate(options.get("group_rate_limit"), "group_rate_limit")
    except ValueError as error:
        raise InvalidArgument(str(error)) from None
    if rate is not None:
        headers[RATE_HEADER] = f"{rate.starts}/{rate.period}s"
    return headers


def concurrency_of(job: Job) -> int:
    """Return how many jobs of this job's group may run at once, including this job."""
    # Tolerate an invalid value, because `Queue.enqueue` can set any header.
    text = (job.headers or {}).get(CONCURRENCY_HEADER, "1")
    return min(max(int(text), 1), MAX_CONCURRENCY) if text.isdecimal() else 1


def rate_of(job: Job) -> Limits | None:
    """Return the rate limit of a job's group."""
    headers = job.headers or {}
    if RATE_HEADER not in headers:
        return None
    try:
        rate = parse_rate(headers[RATE_HEADER])
    except ValueError:
        return None
    group = layout.group_of(headers)
    if rate is None or group is None:
        return None
    # Include the period in the key. A record forgets starts older than its period, so limits with
    # different periods cannot share a record.
    key = f"{GROUP_LIMIT_PREFIX}{group.removeprefix(layout.GROUP)}/{rate.period}"
    return Limits(headers[GROUP_HEADER], key, rate, None, expires=True)
