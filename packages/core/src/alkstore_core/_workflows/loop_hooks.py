"""Report the asyncio tasks, sleeps and timeouts that a task function starts to its attempt.

asyncio does not report which tasks a function has started, or which timeouts surround an `await`.
So the worker wraps the event loop's methods that schedule them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from alkstore_core._attempts.stacks import watch_coroutine
from alkstore_core._tasks.running.context import running_job
from alkstore_core.support.loop_patches import LoopPatch

if TYPE_CHECKING:
    from collections.abc import Callable
    from contextlib import AbstractContextManager

_TIMERS: Final = {
    "asyncio.futures": "sleep",
    **dict.fromkeys(("asyncio.timeouts", "asyncio.tasks", "anyio._backends._asyncio"), "timeout"),
}
"""The kind of a timer, by the module of its callback."""


def tracking(loop: Any) -> AbstractContextManager[_Hooks | None]:
    """Wrap `loop` until the last of these blocks ends. Yield `None` if it cannot be wrapped."""
    return _Hooks.applied(loop)


class _Hooks(LoopPatch):
    attribute = "alkstore_hooks"

    def install(self) -> None:
        self.wrap("create_task", _noting_tasks)
        for name in ("call_at", "call_later"):
            self.wrap(name, _noting_timers)


def _noting_tasks(create: Callable[..., Any]) -> Callable[..., Any]:
    def wrapper(coro: Any, **options: Any) -> Any:
        attempt: Any = running_job.get(None)
        if attempt is not None:
            watch_coroutine(coro)
            attempt.note_task(coro)
        return create(coro, **options)

    return wrapper


def _noting_timers(start: Callable[..., Any]) -> Callable[..., Any]:
    def wrapper(*given: Any, **options: Any) -> Any:
        attempt: Any = running_job.get(None)
        kind = _TIMERS.get(getattr(given[1], "__module__", "")) if len(given) > 1 else None
        if attempt is not None and kind is not None:
            attempt.note_timer(kind)
        return start(*given, **options)

    return wrapper
