"""Writes that are made in the background, so that their caller does not wait for a connection."""

from __future__ import annotations

import asyncio
import atexit
import contextlib
import contextvars
import functools
import os
from collections import deque
from typing import TYPE_CHECKING, Any, Final

from alkstore_celery._background import log, retry_until_done, running_loop
from alkstore_core import AlkstoreError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core import Store
    from alkstore_core.sync import SyncStore

    Write = Callable[[Store, list[Any]], Awaitable[object]]

INTERVAL_S: Final = 0.1
"""Seconds between two rounds of writes. The first write after a quiet period is not delayed."""

BATCH: Final = 1000
LIMIT: Final = 20_000
"""The most items that wait under one key. During a long outage, later ones are dropped."""

FLUSH_S: Final = 3.0

_backlogs: dict[tuple[int, SyncStore[Any]], Backlog] = {}


def backlog_of(store: SyncStore[Any]) -> Backlog:
    """Return this process's backlog for an open store."""
    key = (os.getpid(), store)
    if key not in _backlogs:
        _backlogs.setdefault(key, Backlog(store))
        # Register now, so that the function runs before the one that closes the stores.
        atexit.unregister(flush_all)
        atexit.register(flush_all)
    return _backlogs[key]


def flush_all(**_: object) -> None:
    """Give this process's pending writes a few seconds to finish, before it exits."""
    for (pid, store), backlog in list(_backlogs.items()):
        if pid == os.getpid() and store.is_open:
            backlog.flush()


class Backlog:
    """Collects items from any thread, and writes those of each key in order and in batches."""

    def __init__(self, store: SyncStore[Any]) -> None:
        self._store = store
        self._loop = store.call(running_loop)
        self._pending: dict[str, tuple[Write, deque[Any]]] = {}
        self._is_scheduled = False
        self._is_full = False
        self._task: asyncio.Task[None] | None = None
        self._writing = asyncio.Lock()

    def add(self, key: str, write: Write, item: Any) -> None:
        """Pass `item` to `write(store, items)` soon. A key keeps the first `write` given for it."""
        items = self._pending.setdefault(key, (write, deque()))[1]
        if len(items) < LIMIT:
            items.append(item)
        elif not self._is_full:
            self._is_full = True
            log.warning("dropping messages for %s until the database accepts them again", key)
        if not self._is_scheduled:
            self._is_scheduled = True
            with contextlib.suppress(RuntimeError):  # The loop is closed.
                self._loop.call_soon_threadsafe(self._start, context=contextvars.Context())

    def waiting(self, key: str) -> list[Any]:
        """Return a key's items that may not have been committed yet."""
        return list(self._pending[key][1].copy()) if key in self._pending else []

    def flush(self) -> None:
        """Wait until the pending items are written, for at most `FLUSH_S`."""
        if self._has_items():
            try:
                self._store.call(lambda: asyncio.wait_for(self._write(), FLUSH_S))
            except (TimeoutError, AlkstoreError):
                log.warning("the database is unavailable; some events or commands were not sent")

    def _start(self) -> None:
        if self._task is None or self._task.done():
            self._task = self._loop.create_task(self._run())

    async def _run(self) -> None:
        while True:
            await self._write()
            await asyncio.sleep(INTERVAL_S)
            # Clear the flag before looking, so that an item that arrives later starts a new task.
            self._is_scheduled = False
            if not self._has_items():
                return
            self._is_scheduled = True

    def _has_items(self) -> bool:
        return any(items for _, items in list(self._pending.values()))

    async def _write(self) -> None:
        async with self._writing:
            for key, (write, items) in list(self._pending.items()):
                waiting = list(items.copy())
                for start in range(0, len(waiting), BATCH):
                    batch = waiting[start : start + BATCH]
                    try:
                        work = functools.partial(write, self._store.wrapped, batch)
                        await retry_until_done(f"write to {key}", work)
                    except AlkstoreError as error:
                        log.warning("cannot write to %s: %s", key, error)
                    for _ in batch:
                        items.popleft()
            self._is_full = False
