"""Wait for jobs to finish, with one subscription and shared queries for all waiters of a task."""

from __future__ import annotations

import asyncio
import contextlib
import copy
import logging
import time
from typing import TYPE_CHECKING, Any, Final

from attrs import Factory, define

from alkstore_core._records import PAGE
from alkstore_core.errors import DatabaseError
from alkstore_core.spi import Fired
from alkstore_core.worker._logs import event
from alkstore_core.worker._tasks import keys
from alkstore_core.worker._tasks.status import read_outcomes
from alkstore_core.worker._timers import Backoff

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core._records import Records
    from alkstore_core.spi import Subscription
    from alkstore_core.store import Store

RECHECK_S: Final = 5.0
"""No wake is sent when a job expires or its worker crashes."""

FIRST_READ_S: Final = 2.0
"""A shorter timeout still allows this long to find out whether the job has already finished."""

_log = logging.getLogger("alkstore_core.worker.tasks")


@define(eq=False)
class _Waiter:
    ref: str
    outcome: dict[str, Any] | Exception | None = None
    checked: asyncio.Event = Factory(asyncio.Event)
    ended: asyncio.Event = Factory(asyncio.Event)

    def end(self, outcome: dict[str, Any] | Exception) -> None:
        if self.outcome is None:
            self.outcome = outcome
            self.checked.set()
            self.ended.set()


class _Watcher:
    """Checks each new waiter once, and all waiters after every wake."""

    def __init__(self, records: Records, task: str) -> None:
        self._records = records
        self._task = task
        self.waiting: set[_Waiter] = set()
        self._new: set[_Waiter] = set()
        self._checking: asyncio.Task[None] | None = None
        self._listening: asyncio.Task[None] | None = None

    def add(self, waiter: _Waiter) -> None:
        self.waiting.add(waiter)
        self._new.add(waiter)
        if self._checking is None or self._checking.done():
            self._checking = asyncio.create_task(self._check_new())

    def listen(self) -> None:
        if self._listening is None or self._listening.done():
            self._listening = asyncio.create_task(self._listen())

    def close(self) -> None:
        for task in (self._checking, self._listening):
            if task is not None:
                task.cancel()

    async def _check_new(self) -> None:
        while self._new:
            new, self._new = self._new, set()
            try:
                await self._check(new)
            except Exception as error:  # noqa: BLE001 - the waiters raise it.
                for waiter in new:
                    if not waiter.checked.is_set():
                        waiter.end(error)

    async def _listen(self) -> None:
        backoff = Backoff()
        while True:
            try:
                async with self._records.listen(keys.finished(self._task)) as wakes:
                    await self._follow(wakes)
            except DatabaseError as error:
                extra = event("tasks.refused")
                _log.warning("cannot check for results, retrying: %s", error, extra=extra)
            except Exception as error:  # noqa: BLE001 - the waiters raise it.
                for waiter in self.waiting:
                    waiter.end(error)
                return
            await asyncio.sleep(backoff.take())

    async def _follow(self, wakes: Subscription) -> None:
        while True:
            began = time.monotonic()
            await self._check(self.waiting)
            # A busy task sends wakes constantly; leave the loop and the database time for others.
            await asyncio.sleep(min(time.monotonic() - began, 1))
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(RECHECK_S):
                    if await wakes.wait() is Fired.CLOSED:
                        return

    async def _check(self, waiters: Iterable[_Waiter]) -> None:
        listed = list(waiters)
        for start in range(0, len(listed), PAGE):
            page = listed[start : start + PAGE]
            refs = {waiter.ref for waiter in page}
            outcomes = await read_outcomes(self._records, self._task, refs)
            for waiter in page:
                waiter.checked.set()
                if waiter.ref in outcomes:
                    # Two callers must not receive the same mutable result.
                    outcome = outcomes[waiter.ref]
                    waiter.end(copy.deepcopy(outcome) if len(refs) < len(page) else outcome)


_watchers: dict[tuple[Store, str, asyncio.AbstractEventLoop], _Watcher] = {}


async def wait_for_outcome(
    records: Records, task: str, ref: str, seconds: float | None
) -> dict[str, Any] | None:
    """Return a job's outcome as `read_outcomes` does, or `None` if it has none after `seconds`."""
    loop = asyncio.get_running_loop()
    deadline = None if seconds is None else loop.time() + seconds
    key = (records.store, task, loop)
    watcher = _watchers[key] = _watchers.get(key) or _Watcher(records, task)
    watcher.add(waiter := _Waiter(ref))
    try:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(None if seconds is None else max(seconds, FIRST_READ_S)):
                await waiter.checked.wait()
            if waiter.outcome is None and (deadline is None or loop.time() < deadline):
                watcher.listen()
                async with asyncio.timeout_at(deadline):
                    await waiter.ended.wait()
    finally:
        watcher.waiting.remove(waiter)
        if not watcher.waiting:
            del _watchers[key]
            watcher.close()
    if isinstance(waiter.outcome, Exception):
        # The waiters share the error, and each would otherwise lengthen its traceback.
        raise waiter.outcome.with_traceback(None)
    return waiter.outcome
