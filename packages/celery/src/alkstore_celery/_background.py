"""Tasks on the store's event loop, which keep running while Celery's own thread is busy."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import logging
import os
from typing import TYPE_CHECKING, Any, Final, TypeVar

from alkstore_core import DatabaseError, InvalidArgument, NotSupported
from alkstore_core.extensions import outage_log

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Coroutine

    from alkstore_core import Store
    from alkstore_core.sync import SyncStore

T = TypeVar("T")

RETRY_S: Final = 0.25

log: Final = logging.getLogger("alkstore_celery")


class Background:
    """The asyncio tasks that work for one kombu channel, on the store's event loop.

    They call `wake` to tell the consuming thread about a new message or a failure.
    """

    def __init__(self, store: SyncStore[Any], wake: Callable[[], None]) -> None:
        self.store: Store = store.wrapped
        self.wake = wake
        self.failure: BaseException | None = None
        self.call = store.call
        self.loop = store.call(running_loop)
        self.pid = os.getpid()
        self._tasks: dict[object, asyncio.Task[None]] = {}

    def start(self, key: object, work: Callable[[], Coroutine[Any, Any, None]]) -> None:
        """Start `work` unless a task with this key exists. Must be called on the store's loop."""
        if key not in self._tasks:
            task = self._tasks[key] = self.loop.create_task(work(), context=contextvars.Context())
            task.add_done_callback(self._ended)

    def start_once(self, work: Callable[[], Coroutine[Any, Any, None]]) -> None:
        """Like `start`, for work that is expected to end."""

        def ended(task: asyncio.Task[None]) -> None:
            self._tasks.pop(work, None)
            if task.cancelled() or task.exception():
                self._ended(task)

        task = self._tasks[work] = self.loop.create_task(work(), context=contextvars.Context())
        task.add_done_callback(ended)

    async def stop(self, *keys: object) -> None:
        """Cancel the tasks with these keys, or all tasks, and wait for them."""
        tasks = [self._tasks.pop(key) for key in keys or list(self._tasks) if key in self._tasks]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def _ended(self, task: asyncio.Task[None]) -> None:
        if not task.cancelled():
            self.failure = task.exception() or DatabaseError("the store was closed")
            self.wake()


class Signal:
    """An event that any thread can set. A burst of calls wakes the loop once."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._event = asyncio.Event()
        self._is_set = False

    def set(self) -> None:
        """Wake the current `wait` call, or the next one if none is in progress."""
        if not self._is_set:
            self._is_set = True
            # The loop may already be closed if the interpreter is exiting.
            with contextlib.suppress(RuntimeError):
                self._loop.call_soon_threadsafe(self._event.set)

    async def wait(self, seconds: float | None = None, *, linger: float = 0) -> None:
        """Wait until `set` is called, for at most `seconds`.

        Then sleep for `linger` seconds, so that further calls of `set` are handled together.
        """
        timer = None if seconds is None else self._loop.call_later(seconds, self._event.set)
        try:
            await self._event.wait()
        finally:
            if timer is not None:
                timer.cancel()
        if linger:
            await asyncio.sleep(linger)
        self._event.clear()
        self._is_set = False


async def retry_until_done(store: Store, action: str, work: Callable[[], Awaitable[T]]) -> T:
    """Retry `work` after each error of the store's database, until it succeeds."""
    failures = 0
    with outage_log(store, log, f"cannot {action}, trying again") as report:
        while True:
            try:
                return await work()
            except (InvalidArgument, NotSupported):
                raise
            except DatabaseError as error:
                report(error)
                failures += 1
            await asyncio.sleep(RETRY_S * min(failures, 4))


async def running_loop() -> asyncio.AbstractEventLoop:
    """Return the event loop that runs this call."""
    return asyncio.get_running_loop()
