"""Read the options of a call back from its job, for a new job that takes them over."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._state import keys
from alkstore_core._tasks.enqueuing.producer import KeyDigest
from alkstore_core.support.stored_names import (
    CONCURRENCY_HEADER,
    GROUP_HEADER,
    KEY_HEADER,
    LOCK_HEADER,
    RATE_HEADER,
    TENANT_HEADER,
    TIMEOUT_HEADER,
    UNIQUE_HEADER,
)

if TYPE_CHECKING:
    from collections.abc import Collection

    from alkstore_core.values import Job

_TRACE: Final = re.compile(
    r"traceparent|tracestate|baggage|b3|x-b3-.*|uber-trace-id|x-amzn-trace-id|sentry-trace",
    re.IGNORECASE,
)
_OPTIONS: Final = {
    LOCK_HEADER: ("lock", str),
    TIMEOUT_HEADER: ("timeout", float),
    KEY_HEADER: ("unique_key", KeyDigest),
    UNIQUE_HEADER: ("unique_key", KeyDigest),
    GROUP_HEADER: ("group", str),
    CONCURRENCY_HEADER: ("group_concurrency", int),
    RATE_HEADER: ("group_rate_limit", str),
}
"""The call option that each header stores, and its type."""


def options_in_headers(job: Job) -> dict[str, Any]:
    """Return the job's lock, timeout, unique key and group as call options."""
    headers = job.headers or {}
    options: dict[str, Any] = {
        option: kind(headers[name]) for name, (option, kind) in _OPTIONS.items() if name in headers
    }
    if UNIQUE_HEADER in headers:
        options["unique_until"] = "started"
    return options


def headers_to_copy(job: Job, reserved: Collection[str] = ()) -> dict[str, str]:
    """Return the tenant, the `reserved` headers, and the application's without trace context."""
    return {
        name: value
        for name, value in (job.headers or {}).items()
        if name in reserved
        or name == TENANT_HEADER
        or not (keys.is_reserved(name) or _TRACE.fullmatch(name))
    }
