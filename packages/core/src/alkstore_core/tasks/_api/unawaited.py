"""Log a call of `enqueue`, `send` or `ask` that is never awaited.

Python's own warning names no task, appears once per line of code and bypasses logging.
"""

from __future__ import annotations

import functools
import logging
from typing import Any, TypeVar, cast

from alkstore_core.support.dropping import if_dropped
from alkstore_core.support.logs import event

F = TypeVar("F")

_log = logging.getLogger("alkstore_core.worker")


def log_if_dropped(method: F) -> F:
    """Make an async method of a task log an error if its coroutine never starts."""
    name = cast("Any", method).__name__
    return if_dropped(method, lambda task: functools.partial(_log_drop, task.name, name))


def _log_drop(name: str, method: str) -> None:
    _log.error(
        "task %r was not enqueued: %s() was never awaited, or was cancelled before "
        "it started; in synchronous code, call %s_sync()",
        *(name, method, method),
        extra=event("enqueue.dropped", queue=name),
    )
