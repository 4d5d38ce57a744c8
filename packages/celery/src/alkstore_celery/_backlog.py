"""Writes that are made in the background, so that their caller does not wait for a connection."""

from __future__ import annotations

import asyncio
import atexit
import contextlib
import contextvars
import functools
import math
import os
import threading
import time
from collections import deque
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from alkstore_celery._background import log, retry_until_done, running_loop
from alkstore_core import AlkstoreError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core import Store
    from alkstore_core.sync import SyncStore

    Write = Callable[[Store, list[Any]], Awaitable[object]]

INTERVAL_S: Final = 0.1
"""Seconds between two rounds of writes. The first write after a quiet period is not delayed."""

REOPEN_S: Final = 1.0

BATCH: Final = 500
LIMIT: Final = 20_000
"""The most expendable items that wait under one key. In a long outage, later ones are dropped."""

FLUSH_S: Final = 15.0
FLUSH_EXPENDABLE_S: Final = 3.0
"""Seconds without progress after which a process exits with items unwritten."""

_backlogs: dict[tuple[int, SyncStore[Any]], Backlog] = {}


def backlog_of(store: SyncStore[Any]) -> Backlog:
    """Return this process's backlog for a store."""
    key = (os.getpid(), store)
    if key not in _backlogs:
        _backlogs.setdefault(key, Backlog(store))
        # Register now, so that the function runs before the one that closes the stores.
        atexit.unregister(flush_all)
        atexit.register(flush_all)
    return _backlogs[key]


def flush_all(**_: object) -> None:
    """Let this process's pending writes finish, before it exits."""
    for (pid, store), backlog in list(_backlogs.items()):
        if pid == os.getpid() and store.is_open:
            backlog.flush()


class _Pending(NamedTuple):
    write: Write
    is_expendable: bool
    items: deque[Any]


class Backlog:
    """Collects items from any thread, and writes those of each key in order and in batches."""

    def __init__(self, store: SyncStore[Any]) -> None:
        self._store = store
        self._loop: asyncio.AbstractEventLoop | None = None
        self._pending: dict[str, _Pending] = {}
        self._is_scheduled = False
        self._is_full = False
        self._task: asyncio.Task[None] | None = None

    def add(self, key: str, write: Write, item: Any, *, is_expendable: bool = False) -> None:
        """Pass `item` to `write(store, items)` soon. Each key keeps its first `write`."""
        items = self._pending.setdefault(key, _Pending(write, is_expendable, deque())).items
        if len(items) < LIMIT or not is_expendable:
            items.append(item)
        elif not self._is_full:
            self._is_full = True
            log.warning("dropping messages for %s until the database accepts them again", key)
        if not self._is_scheduled:
            self._is_scheduled = True
            if self._loop is None:
                # The store may have to open, which the caller must not wait for either.
                threading.Thread(target=self._attach, name="alkstore-open", daemon=True).start()
            else:
                self._schedule(self._loop)

    def waiting(self, key: str) -> list[Any]:
        """Return a key's items that may not have been committed yet."""
        return list(self._pending[key].items.copy()) if key in self._pending else []

    def flush(self) -> None:
        """Wait until the pending items are written, or until their number stops falling."""
        fewest, deadline = math.inf, 0.0
        while left := self._left():
            if (count := sum(len(each.items) for each in left)) < fewest:
                is_brief = all(each.is_expendable for each in left)
                fewest, deadline = (
                    count,
                    time.monotonic() + (FLUSH_EXPENDABLE_S if is_brief else FLUSH_S),
                )
            if time.monotonic() > deadline:
                log.warning("the database is unavailable; some events or commands were not sent")
                return
            time.sleep(INTERVAL_S / 10)

    def _left(self) -> list[_Pending]:
        return [each for each in list(self._pending.values()) if each.items]

    def _attach(self) -> None:
        while self._loop is None and self._store.is_open:
            try:
                self._loop = self._store.call(running_loop)
            except AlkstoreError as error:
                log.debug("cannot open the store, trying again: %s", error)
                time.sleep(REOPEN_S)
            else:
                self._schedule(self._loop)

    def _schedule(self, loop: asyncio.AbstractEventLoop) -> None:
        with contextlib.suppress(RuntimeError):  # The loop is closed.
            loop.call_soon_threadsafe(self._start, context=contextvars.Context())

    def _start(self) -> None:
        if self._task is None or self._task.done():
            self._task = asyncio.get_running_loop().create_task(self._run())

    async def _run(self) -> None:
        while True:
            for key, pending in list(self._pending.items()):
                await self._write(key, pending)
            self._is_full = False
            await asyncio.sleep(INTERVAL_S)
            # Clear the flag before looking, so that an item that arrives later starts a new task.
            self._is_scheduled = False
            if not self._left():
                return
            self._is_scheduled = True

    async def _write(self, key: str, pending: _Pending) -> None:
        waiting = self.waiting(key)
        for start in range(0, len(waiting), BATCH):
            batch = waiting[start : start + BATCH]
            try:
                work = functools.partial(pending.write, self._store.wrapped, batch)
                await retry_until_done(self._store.wrapped, f"write to {key}", work)
            except Exception as error:  # noqa: BLE001 - no caller could handle it.
                log.error("cannot write to %s: %r", key, error)
            for _ in batch:
                pending.items.popleft()
