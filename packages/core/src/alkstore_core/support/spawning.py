"""Start and wake asyncio tasks.

With `asyncio.eager_task_factory`, a task starts inside `create_task`: before its creator has
stored it or finished the state that it reads. Those started here wait until their creator yields.
"""

from __future__ import annotations

import asyncio
import contextlib
import sys
from contextvars import Context
from typing import TYPE_CHECKING, Any, Final, TypeVar

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Coroutine
    from concurrent.futures import Future

T = TypeVar("T")

_HAS_EAGER_TASKS: Final = sys.version_info >= (3, 12)


def start_task(
    work: Coroutine[Any, Any, T], loop: asyncio.AbstractEventLoop | None = None, **options: Any
) -> asyncio.Task[T]:
    """Create a task, like `asyncio.create_task`, but never start it eagerly."""
    loop = loop or asyncio.get_running_loop()
    if not _HAS_EAGER_TASKS or loop.get_task_factory() is None:
        return loop.create_task(work, **options)

    # Tracing libraries need their factory to see every task, and it may wrap the eager one.
    async def deferred() -> T:
        if not is_created:
            await asyncio.sleep(0)
        return await work

    deferred.__qualname__ = getattr(work, "__qualname__", deferred.__qualname__)
    is_created = False
    task = loop.create_task(deferred(), **options)
    is_created = True
    # Avoid the "never awaited" warning if the task is cancelled before it starts.
    task.add_done_callback(lambda _: work.close(), context=Context())
    return task


def as_future(work: Awaitable[T]) -> asyncio.Future[T]:
    """Return a future, like `asyncio.ensure_future`, but never start a coroutine eagerly."""
    return start_task(work) if asyncio.iscoroutine(work) else asyncio.ensure_future(work)


def set_done(future: asyncio.Future[None] | Future[None]) -> None:
    """Complete a future, unless it is already done or cancelled."""
    if not future.done():
        future.set_result(None)


def call_on(loop: asyncio.AbstractEventLoop, callback: Callable[..., object], *args: Any) -> None:
    """Schedule a callback unless the loop has closed. Safe in any thread or signal handler."""
    with contextlib.suppress(RuntimeError):
        loop.call_soon_threadsafe(callback, *args)
