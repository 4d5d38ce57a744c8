"""Create asyncio tasks that do not run before their creator has yielded to the event loop."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from collections.abc import Awaitable, Coroutine

T = TypeVar("T")


def start_task(
    work: Coroutine[Any, Any, T], loop: asyncio.AbstractEventLoop | None = None, **options: Any
) -> asyncio.Task[T]:
    """Replace `asyncio.create_task`."""
    return (loop or asyncio.get_running_loop()).create_task(work, **options)


def as_future(work: Awaitable[T]) -> asyncio.Future[T]:
    """Replace `asyncio.ensure_future`."""
    return start_task(work) if asyncio.iscoroutine(work) else asyncio.ensure_future(work)
