"""Add the asyncio tasks and timers that `loop_hooks.py` reports to a function's `Branches`."""

from __future__ import annotations

import asyncio
import functools
import weakref
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.tasks._running.context import running_job
from alkstore_core.worker._tasks.workflows.engine.current import inside
from alkstore_core.worker._tasks.workflows.lenient import asyncio_internals
from alkstore_core.worker._tasks.workflows.lenient.branches import Branch, Branches, Sleep, Timeout

if TYPE_CHECKING:
    from collections.abc import Callable
    from contextvars import Context

    from alkstore_core.tasks._running.job_context import JobContext

MAX_SPINS: Final = 1000
"""Protects `settle` from a branch that never blocks, such as a loop around `sleep(0)`."""


def on_task(attempt: JobContext, create: Callable[..., Any], coro: Any, **options: Any) -> Any:
    """Start an asyncio task, which is a branch unless a step has started it."""
    if (branches := _branches(attempt)) is None:
        return create(coro, **options)
    outer, branches.starter = branches.starter, branches.current()
    try:
        task = create(coro, **options)
        branches.note_moved(branches.tasks.setdefault(task, Branch(task, branches.starter)))
    finally:
        branches.starter = outer
    return task


def start_sleep(attempt: JobContext, start: Callable[..., Any], *given: Any, **options: Any) -> Any:
    """Start the timer of an `asyncio.sleep`."""
    tracked: Branches | None = attempt.branches if inside.get() is None else None
    if tracked is None or not (given[2:] and asyncio.isfuture(given[2])):
        return start(*given, **options)
    sleep = Sleep(tracked.current(), functools.partial(given[1], *given[2:]))
    sleep.handle = start(*given, **options)
    # asyncio's `call_later` calls `call_at`, so this function runs twice for one sleep.
    if tracked.sleeps.setdefault(given[2], sleep) is sleep:
        given[2].add_done_callback(tracked.sleeps.pop)
    # The outer call, `call_later`, sets the delay last.
    tracked.sleeps[given[2]].seconds = given[0]
    return sleep.handle


def start_timeout(
    attempt: JobContext, start: Callable[..., Any], *given: Any, **options: Any
) -> Any:
    """Start the timer of an asyncio timeout, which may have to wait for its turn."""
    branches = _branches(attempt)
    branch = branches.current() if branches else inside.get()
    # A fork branch is a `Branch` too, so that its checkpoints can reject timeouts.
    if not isinstance(branch, Branch):
        return start(*given, **options)
    timeout = Timeout(branch, functools.partial(given[1], *given[2:]))
    timeout.handle = start(given[0], _ring, branches, timeout, **options)
    branch.timeouts = [weakref.ref(each) for each in (*branch.live_timeouts(), timeout)]
    return timeout.handle


async def settle(branches: Branches) -> None:
    """Return once the event loop has no callback left to run for any branch."""
    if (hooks := getattr(asyncio.get_running_loop(), "alkstore_hooks", None)) is None:
        return  # The run has ended.
    hooks.watch(1, _note_callback)
    try:
        for _ in range(MAX_SPINS):
            # Callbacks run in order, so all those that are scheduled now run during the sleep.
            branches.has_scheduled = False
            await asyncio.sleep(0)
            if not branches.has_scheduled:
                return
    finally:
        hooks.watch(-1, _note_callback)


def awaited_by(attempt: object) -> list[asyncio.Task[Any]]:
    """Return the tasks that a plain function waits for, which may be older than the loop hooks."""
    return [
        task
        for task in asyncio.all_tasks()
        if any(each.get(running_job) is attempt for _, each in asyncio_internals.callbacks(task))
    ]


def _branches(attempt: JobContext) -> Branches | None:
    """Return the branches of the task function to which the current code belongs."""
    if inside.get() is not None or asyncio_internals.running_loop() is None:
        return None
    if attempt.branches is None and attempt.root is not None:
        attempt.branches = Branches(attempt.root)
    branches: Branches | None = attempt.branches
    return branches


def _note_callback(context: Context | None) -> None:
    attempt = running_job.get(None) if context is None else context.get(running_job)
    point = inside.get() if context is None else context.get(inside)
    if attempt is not None and attempt.branches is not None and point is None:
        attempt.branches.has_scheduled = True


def _ring(branches: Branches | None, timeout: Timeout) -> None:
    if not (branches and branches.defer and branches.defer(timeout)):
        timeout.expire()
