"""Combine identical concurrent reads into one database query."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any, TypeVar, cast

from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine, Hashable

T = TypeVar("T")


class SingleFlight:
    """Lets concurrent callers with the same key share the result of one query.

    A hundred readers then cost the database no more than one, and queries do not pile up on a
    database that has stopped responding.
    """

    def __init__(self) -> None:
        self._running: dict[Hashable, asyncio.Task[Any]] = {}

    async def run(self, key: Hashable, query: Callable[[], Coroutine[Any, Any, T]]) -> T:
        """Return the result of `query`, or of the running call with the same key.

        Cancelling a caller does not cancel the query.
        """
        task = self._running.get(key)
        if task is None:
            task = self._running[key] = start_task(query())

            def on_done(done: asyncio.Task[Any]) -> None:
                del self._running[key]
                # Retrieve the exception, or asyncio logs it when every caller has been cancelled.
                if not done.cancelled():
                    done.exception()

            task.add_done_callback(on_done)
        return cast("T", await asyncio.shield(task))
