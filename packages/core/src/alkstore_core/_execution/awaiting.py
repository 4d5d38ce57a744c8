"""Await the coroutine if a task function that looked synchronous returns one."""

from __future__ import annotations

import asyncio
import inspect
from typing import TYPE_CHECKING

from alkstore_core.support.native_threads import runs_here
from alkstore_core.support.pool_threads import retire_thread

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core._execution.attempt import TaskAttempt


def call_and_await(
    call: Callable[[], object], context: TaskAttempt, loop: asyncio.AbstractEventLoop
) -> object:
    """Call a function in a worker thread. If it returns a coroutine, run that on `loop`."""
    try:
        value = context.follow_sync(call)
    except BaseException:  # An `around` function may suppress it.
        retire_thread()
        raise
    if context.overdue_seen or context.cancel_seen:
        retire_thread()
    if not inspect.iscoroutine(value) or runs_here(loop):
        return value
    return asyncio.run_coroutine_threadsafe(_interruptible(value, context), loop).result()


async def _interruptible(call: Awaitable[object], context: TaskAttempt) -> object:
    context.interruptible = task = asyncio.current_task()
    if task is not None and (context.overdue or context.cancellation):
        context.overdue_seen = True
        task.cancel()
    try:
        return await context.follow(lambda: call)
    finally:
        context.interruptible = None
