"""Track the asyncio tasks and timeouts that a task function starts.

asyncio does not report which tasks a function has started, whether they can still run, or which
timeouts surround an `await`. So the worker wraps the event loop's methods that schedule them.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import threading
import weakref
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.tasks._running.context import running_job
from alkstore_core.worker._tasks.workflows.lenient.branches import (
    Branch,
    Branches,
    Sleep,
    Timeout,
    inside,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Generator
    from contextvars import Context

MAX_SPINS: Final = 1000
"""Protects `settle` from a branch that never blocks, such as a loop around `sleep(0)`."""

_TIMEOUTS: Final = frozenset({"asyncio.timeouts", "asyncio.tasks", "anyio._backends._asyncio"})

_lock: Final = threading.RLock()
"""The worker's thread ends the tracking of a loop that a plain function has used."""


@contextlib.contextmanager
def tracking(loop: Any) -> Generator[_Hooks | None]:
    """Wrap `loop` until the last of these blocks ends. Yield `None` if it cannot be wrapped."""
    hooks = None
    with _lock, contextlib.suppress(AttributeError):
        hooks = loop.alkstore_hooks = getattr(loop, "alkstore_hooks", None) or _Hooks(loop)
        hooks.users += 1
    try:
        yield hooks
    finally:
        if hooks is not None:
            with _lock:
                hooks.users -= 1
                if not hooks.users:
                    hooks.remove()


async def settle(branches: Branches) -> None:
    """Return once the event loop has no callback left to run for any branch."""
    if (hooks := getattr(asyncio.get_running_loop(), "alkstore_hooks", None)) is None:
        return  # The run has ended.
    hooks.watch(1)
    try:
        for _ in range(MAX_SPINS):
            # Callbacks run in order, so all those that are scheduled now run during the sleep.
            branches.has_scheduled = False
            await asyncio.sleep(0)
            if not branches.has_scheduled:
                return
    finally:
        hooks.watch(-1)


def awaited_by(attempt: object) -> list[asyncio.Task[Any]]:
    """Return the tasks that a plain function waits for, which may be older than the wrappers."""
    return [
        task
        for task in asyncio.all_tasks()
        if any(context.get(running_job) is attempt for _, context in task._callbacks or ())  # noqa: SLF001
    ]


def _branches() -> Branches | None:
    """Return the branches of the task function to which the current code belongs."""
    attempt: Any = running_job.get(None)
    if attempt is None or inside.get() is not None or asyncio._get_running_loop() is None:  # noqa: SLF001
        return None
    if attempt.branches is None and attempt.root is not None:
        attempt.branches = Branches(attempt.root)
    branches: Branches | None = attempt.branches
    return branches


class _Hooks:
    def __init__(self, loop: Any) -> None:
        self._loop = loop
        self._watchers = self.users = 0
        self._wrapped: dict[str, tuple[Any, Any]] = {}
        """Each wrapper by its name, with the instance attribute that it has replaced, if any."""
        self._call_soon, self._create_task = loop.call_soon, loop.create_task
        self._wrap("create_task", self._note_task)
        for name in ("call_at", "call_later"):
            self._wrap(name, _noting_timeouts(getattr(loop, name)))

    def remove(self) -> None:
        # If other code has wrapped one of the wrappers, they stay, and the next worker uses them.
        if all(getattr(self._loop, name) is own for name, (own, _) in list(self._wrapped.items())):
            for name in self._wrapped.keys() - {"call_soon"}:  # `watch` restores that one.
                self._unwrap(name)
            del self._loop.alkstore_hooks

    def watch(self, change: int) -> None:
        # `call_soon` is called too often to leave it wrapped.
        if not self._watchers:
            self._call_soon = self._loop.call_soon
            self._wrap("call_soon", self._note_callback)
        self._watchers += change
        if not self._watchers:
            self._unwrap("call_soon")

    def _wrap(self, name: str, wrapper: Any) -> None:
        self._wrapped[name] = wrapper, self._loop.__dict__.get(name)
        setattr(self._loop, name, wrapper)

    def _unwrap(self, name: str) -> None:
        if (replaced := self._wrapped.pop(name)[1]) is None:
            delattr(self._loop, name)
        else:
            setattr(self._loop, name, replaced)

    def _note_callback(self, callback: Any, *args: Any, context: Context | None = None) -> Any:
        attempt: Any = running_job.get(None) if context is None else context.get(running_job)
        point = inside.get() if context is None else context.get(inside)
        if attempt is not None and attempt.branches is not None and point is None:
            attempt.branches.has_scheduled = True
        return self._call_soon(callback, *args, context=context)

    def _note_task(self, coro: Any, **options: Any) -> Any:
        if (branches := _branches()) is None:
            return self._create_task(coro, **options)
        outer, branches.starter = branches.starter, branches.current()
        try:
            task = self._create_task(coro, **options)
            branches.note_moved(branches.tasks.setdefault(task, Branch(task, branches.starter)))
        finally:
            branches.starter = outer
        return task


def _noting_timeouts(schedule: Callable[..., Any]) -> Callable[..., Any]:
    def note(*given: Any, **options: Any) -> Any:
        module = getattr(given[1], "__module__", "") if len(given) > 1 else ""
        if module == "asyncio.futures" and inside.get() is None:  # The timer of `asyncio.sleep`.
            tracked = getattr(running_job.get(None), "branches", None)
            if tracked is not None and given[2:] and asyncio.isfuture(given[2]):
                sleep = Sleep(tracked.current(), functools.partial(given[1], *given[2:]))
                sleep.handle = schedule(*given, **options)
                # asyncio's `call_later` calls `call_at`, so one sleep comes here twice.
                if tracked.sleeps.setdefault(given[2], sleep) is sleep:
                    given[2].add_done_callback(tracked.sleeps.pop)
                tracked.sleeps[given[2]].seconds = given[0]  # `call_later` returns last.
                return sleep.handle
        if module not in _TIMEOUTS:
            return schedule(*given, **options)
        branches = _branches()
        branch = branches.current() if branches else inside.get()
        if not isinstance(branch, Branch):  # A `Strand` is one too, so that it can reject them.
            return schedule(*given, **options)
        timeout = Timeout(branch, functools.partial(given[1], *given[2:]))
        timeout.handle = schedule(given[0], _ring, branches, timeout, **options)
        branch.timeouts = [weakref.ref(each) for each in (*branch.live_timeouts(), timeout)]
        return timeout.handle

    return note


def _ring(branches: Branches | None, timeout: Timeout) -> None:
    if not (branches and branches.hold and branches.hold(timeout)):
        timeout.expire()
