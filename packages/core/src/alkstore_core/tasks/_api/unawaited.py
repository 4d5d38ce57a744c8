"""Log a call of `Task.enqueue` that is never awaited.

Python's own warning names no task, appears once per line of code and bypasses logging.
"""

from __future__ import annotations

import functools
import logging
from types import MethodType
from typing import Any, TypeVar, cast

from alkstore_core.support.logs import event

F = TypeVar("F")

_log = logging.getLogger("alkstore_core.worker")


def log_if_dropped(method: F) -> F:
    """Make an async method of a task log an error if its coroutine never starts."""
    return cast("F", _WatchedMethod(method))


class _Call:
    def __init__(self, name: str) -> None:
        self.name = name
        self.started = False

    def __del__(self) -> None:
        if not self.started:
            _log.error(
                "task %r was not enqueued: enqueue() was never awaited, or was cancelled before "
                "it started; in synchronous code, call enqueue_sync()",
                self.name,
                extra=event("enqueue.dropped", queue=self.name),
            )


class _WatchedMethod:
    def __init__(self, method: Any) -> None:
        self._method = method
        # Frameworks await a callable only if `inspect.iscoroutinefunction` accepts it, which needs
        # these attributes. Python 3.11 has no `inspect.markcoroutinefunction`.
        copied = ("__code__", "__defaults__", "__kwdefaults__", "__annotations__")
        functools.update_wrapper(self, method, (*functools.WRAPPER_ASSIGNMENTS, *copied))

    def __get__(self, task: object, owner: type | None = None) -> Any:
        return self._method if task is None else MethodType(self, task)

    def __call__(self, task: Any, /, *args: Any, **kwargs: Any) -> Any:
        async def run(call: _Call) -> Any:
            call.started = True
            return await self._method(task, *args, **kwargs)

        run.__qualname__ = self._method.__qualname__
        return run(_Call(task.name))
