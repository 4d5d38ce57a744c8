"""Protect a coroutine from the cancellation of its asyncio task.

`asyncio.shield` would move it to another task, away from everything that belongs to the current
one, such as the session of SQLAlchemy's `async_scoped_session`.
"""

from __future__ import annotations

import asyncio
import types
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core.worker._tasks.workflows.lenient.asyncio_internals import set_blocking

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine, Generator
    from contextvars import Context

T = TypeVar("T")


@types.coroutine
def shield(
    work: Coroutine[Any, Any, T], intercept: Callable[[Any], bool]
) -> Generator[Any, Any, T]:
    """Await `work`. Drop each `Task.cancel(msg)` for which `intercept(msg)` returns true."""
    try:
        awaited = work.send(None)
        while True:
            try:
                yield _Guard(awaited, intercept)
            except BaseException as error:  # noqa: BLE001 - raised in `work`.
                thrown = [error]
            else:
                thrown = []
            awaited = work.throw(thrown.pop()) if thrown else work.send(None)
    except StopIteration as stop:
        value: T = stop.value
        return value


class _Guard:
    """Stands in for the future that a task awaits, or for the bare yield of `asyncio.sleep(0)`."""

    def __init__(
        self, future: asyncio.Future[Any] | None, intercept: Callable[[Any], bool]
    ) -> None:
        self._future = future
        self._intercept = intercept
        set_blocking(self, is_blocking=True)
        if future is not None:
            set_blocking(future, is_blocking=False)

    def get_loop(self) -> asyncio.AbstractEventLoop:
        return asyncio.get_running_loop() if self._future is None else self._future.get_loop()

    def add_done_callback(self, callback: Callable[[Any], object], *, context: Context) -> None:
        if self._future is None:
            self.get_loop().call_soon(callback, self, context=context)
        else:
            self._future.add_done_callback(callback, context=context)

    def result(self) -> None:
        """Do nothing: a task calls this when it wakes."""

    def cancel(self, msg: Any = None) -> bool:
        return self._intercept(msg) or (self._future is not None and self._future.cancel(msg))
