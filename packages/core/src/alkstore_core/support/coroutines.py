"""Run a coroutine without an asyncio task of its own."""

from __future__ import annotations

import types
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from collections.abc import Coroutine, Generator
    from contextvars import Context

T = TypeVar("T")


def run_blocking(work: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine that never suspends, without an event loop."""
    try:
        work.send(None)
    except StopIteration as stop:
        value: T = stop.value
        return value
    work.close()
    raise AssertionError("cannot await during a synchronous call")


@types.coroutine
def in_context(context: Context, work: Any) -> Generator[Any, Any, Any]:
    """Await a coroutine in another context. A new task would change cancellation and `sys.exit`."""
    resume, value = work.send, None
    while True:
        try:
            awaited = context.run(resume, value)
        except StopIteration as stop:
            return stop.value
        finally:
            del value  # An exception's traceback refers to this frame.
        try:
            resume, value = work.send, (yield awaited)
        except BaseException as error:  # noqa: BLE001 - raised in the coroutine.
            resume, value = work.throw, error
