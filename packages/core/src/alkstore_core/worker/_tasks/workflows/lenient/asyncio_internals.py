"""Read the private state of asyncio's tasks. No other module of this package does.

Python may remove any of these names. The functions then give a neutral answer instead of raising,
because the loop hooks run for every job. A job that depends on the answers calls `missing` first.
"""

# ruff: noqa: SLF001
from __future__ import annotations

import asyncio
import functools
import inspect
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence
    from contextvars import Context
    from types import FrameType

_OF_TASKS: Final = (
    "_asyncio_future_blocking",
    "_callbacks",
    "_fut_waiter",
    "_log_destroy_pending",
    "_log_traceback",
)


@functools.cache
def missing() -> list[str]:
    """Return the private names that this Python lacks."""
    names = [f"Task.{name}" for name in _OF_TASKS if not hasattr(asyncio.Task, name)]
    gathering = getattr(asyncio.tasks, "_GatheringFuture", None)
    if gathering is None or "_children" not in gathering.__init__.__code__.co_names:
        names.append("_GatheringFuture._children")
    if "fs" not in inspect.signature(asyncio.wait).parameters:
        names.append("the parameter fs of wait")
    return names


def running_loop() -> asyncio.AbstractEventLoop | None:
    """Return the running event loop, if any."""
    return asyncio._get_running_loop()  # Documented, despite its name.


def awaited(task: object) -> object:
    """Return what a task is blocked on, or `None` if it can run."""
    return getattr(task, "_fut_waiter", None)


def callbacks(task: object) -> Sequence[tuple[object, Context]]:
    """Return what a task calls when it ends, each with its context."""
    return getattr(task, "_callbacks", None) or ()


def members(future: object) -> Sequence[Any]:
    """Return the futures of a `gather`, or none for any other future."""
    return getattr(future, "_children", ())


def is_made_by_gather(task: object) -> bool:
    """Return whether `gather` created a task, which it reveals by clearing this attribute."""
    return not getattr(task, "_log_destroy_pending", True)


def has_unread_error(task: object) -> bool:
    """Return whether a task has raised an exception that nobody has retrieved."""
    return bool(getattr(task, "_log_traceback", False))


def waited_in(frame: FrameType) -> Collection[Any]:
    """Return what was passed to `asyncio.wait`, given the frame of that call."""
    return list(frame.f_locals.get("fs", ()))


def set_blocking(future: Any, *, is_blocking: bool) -> None:
    """Set the flag by which a task recognizes a future that it has to wait for."""
    future._asyncio_future_blocking = is_blocking
