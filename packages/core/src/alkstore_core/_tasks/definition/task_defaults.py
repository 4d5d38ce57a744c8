"""The options that an App gives to each task that does not set them itself."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, cast

from alkstore_core._tasks.definition.definition import Definition

if TYPE_CHECKING:
    from alkstore_core._tasks.definition.definition import TaskOptions


def checked_defaults(defaults: object) -> TaskOptions:
    """Validate an App's `task_defaults` now, instead of at its first task, and return a copy.

    Raises:
        TypeError: An option is unknown or has the wrong type.
        ValueError: An option has an invalid value, or belongs to a single task.

    """
    if not isinstance(defaults, Mapping):
        raise TypeError(f"task_defaults must be a dict of task options, not {defaults!r}")
    if own := defaults.keys() & {"name", "cron", "every"}:
        raise ValueError(f"task_defaults cannot have {min(own)!r}; give it to each task")
    # Only the first task could read an iterator.
    copy: Any = {
        name: tuple(value) if isinstance(value, Iterator) else value
        for name, value in defaults.items()
    }
    if copy:
        try:
            Definition(lambda: None, copy | {"name": "*", "cron": "@daily"})
        except (TypeError, ValueError) as error:
            problem = str(error).removeprefix("task '*': ")
            raise type(error)(f"task_defaults: {problem}") from None
    return cast("TaskOptions", copy)


def with_defaults(defaults: TaskOptions, options: TaskOptions) -> TaskOptions:
    """Return a task's own options, and the defaults that apply to such a task."""
    applicable = defaults.copy()
    if options.get("cron") is None:
        applicable.pop("timezone", None)
        if options.get("every") is None:
            applicable.pop("overlap", None)
    # As with the App's `keep_logs`, a task that keeps no jobs may have secrets in its logs too.
    if "keep_finished" in options and options["keep_finished"] is None:
        applicable.pop("keep_logs", None)
    return applicable | options
