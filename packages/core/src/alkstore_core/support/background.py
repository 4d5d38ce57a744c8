"""Run a blocking function in a thread of its own, and wait for it."""

from __future__ import annotations

import asyncio
import copy
import threading
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core.errors import AlkstoreError

if TYPE_CHECKING:
    from collections.abc import Callable

T = TypeVar("T")


def in_thread(function: Callable[[], T], name: str) -> Future[T]:
    """Start `function` in a daemon thread, and return a future that cannot be cancelled.

    An executor would not do: calls that wait for a database can occupy all its threads, and would
    delay the interpreter's exit.
    """
    future: Future[T] = Future()
    future.set_running_or_notify_cancel()

    def run() -> None:
        try:
            future.set_result(function())
        except BaseException as error:  # noqa: BLE001 - the future's reader raises it.
            future.set_exception(error)

    threading.Thread(target=run, name=name, daemon=True).start()
    return future


def result_of(future: Future[T]) -> T:
    """Wait for a future that several callers share, and return its result or raise its error."""
    if isinstance(error := future.exception(), AlkstoreError):
        # Each caller gets a copy, because raising an exception changes its traceback.
        raise copy.copy(error) from error.__cause__
    return future.result()


async def wait_for_future(future: Future[Any], seconds: float | None = None) -> None:
    """Wait until another thread's future is done, or for `seconds`. Never cancel it or raise."""
    wrapped = asyncio.wrap_future(future)
    wrapped.add_done_callback(lambda done: done.cancelled() or done.exception())
    await asyncio.wait([wrapped], timeout=seconds)
