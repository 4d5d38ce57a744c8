"""Notice if a workflow's own code writes through SQLAlchemy or Django, which replays repeat."""

from __future__ import annotations

import contextlib
import inspect
import logging
import sys
import traceback
from typing import TYPE_CHECKING, Any

from alkstore_core._tasks.running.context import note_statement, running_job
from alkstore_core._worker.uncommitted import watch_statements

if TYPE_CHECKING:
    from collections.abc import Callable


def watch_writes() -> None:
    """Pass statements to `note_statement`. Call this in the thread of the workflow's function."""
    with contextlib.suppress(Exception):  # Another thread may still be importing a library.
        watch_statements()
        if "django.db" in sys.modules:
            _watch_django()


def is_logging() -> bool:
    """Return whether the caller is a log handler, which may store a workflow's lines in a table."""
    frames = traceback.walk_stack(inspect.currentframe())
    return any(frame.f_globals is vars(logging) for frame, _ in frames)


def _watch_django() -> None:
    from django.conf import settings  # noqa: PLC0415 - only if the application uses it.
    from django.db import connections  # noqa: PLC0415
    from django.db.backends.signals import connection_created  # noqa: PLC0415

    if settings.configured:
        connection_created.connect(_wrap)
        for connection in connections.all(initialized_only=True):
            _wrap(connection)


def _wrap(connection: Any, **_: object) -> None:
    job = running_job.get(None)
    if job and job.workflow and _execute not in connection.execute_wrappers:
        # Insert it first, because an open `execute_wrapper` block pops the last wrapper.
        connection.execute_wrappers.insert(0, _execute)


def _execute(execute: Callable[..., Any], sql: Any, params: Any, many: bool, context: Any) -> Any:
    note_statement(sql)
    return execute(sql, params, many, context)
