"""Check the values that a caller passes to `Task.using` or `App.send`.

Options that are already stored, such as those of a schedule, are not held to these limits.
"""

from __future__ import annotations

import functools
import json
import logging
from typing import TYPE_CHECKING, Final
from uuid import UUID

from alkstore_core._attempts.validation import check_options
from alkstore_core.errors import InvalidArgument
from alkstore_core.support.durations import check_duration_text, round_up
from alkstore_core.support.logs import event
from alkstore_core.support.quoting import quoted
from alkstore_core.support.times import checked_time

if TYPE_CHECKING:
    from collections.abc import Mapping

MAX_KEY_LENGTH: Final = 65_536
MAX_NAME_BYTES: Final = 2000
"""The size of a lock or group name as JSON. Both must fit into a job's headers."""

_SECONDS_END: Final = 10**11
"""Unix time in the year 5138, or in 1973 if taken as milliseconds."""

_log = logging.getLogger("alkstore_core.worker.tasks")


def check_option_values(task: str, options: Mapping[str, object]) -> None:
    """Raise `InvalidArgument` for an overlong or unreadable value. Warn about an odd `run_at`."""
    check_options(timeout=options.get("timeout"))
    for name, value in options.items():
        if value is None:
            continue
        if name in {"delay", "expires"}:
            check_duration_text(name, value)
        elif name in {"idempotency_key", "idempotency_ttl"}:
            _check_idempotency(name, value)
        elif name == "unique_key" and len(text := str(value)) > MAX_KEY_LENGTH:
            raise _too_long(name, text, f"{MAX_KEY_LENGTH:,} characters")
        elif name in {"lock", "group"} and not _fits(text := str(value)):
            raise _too_long(name, text, f"{MAX_NAME_BYTES:,} bytes")
        elif name == "replace" and not isinstance(value, bool):
            raise InvalidArgument(f"replace must be True or False, not {quoted(value)}")
        elif name == "run_at" and isinstance(value, str):
            checked_time(name, value)
        elif name == "run_at" and _looks_like_milliseconds(value):
            _warn_once(task)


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


@functools.lru_cache(maxsize=1024)
def _warn_once(task: str) -> None:
    text = (
        "task %r: run_at is thousands of years away and looks like milliseconds; pass Unix "
        "seconds or a datetime"
    )
    _log.warning(text, task, extra=event("enqueue.distant_run_at", queue=task))
