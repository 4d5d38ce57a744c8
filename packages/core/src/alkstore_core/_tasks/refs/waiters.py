"""Wait for jobs to finish. All callers waiting on one task share a subscription and queries."""

from __future__ import annotations

import asyncio
import contextlib
import copy
import logging
from collections import defaultdict
from itertools import takewhile
from typing import TYPE_CHECKING, Any, Final

from attrs import Factory, define

from alkstore_core._state import keys
from alkstore_core._state.status import iter_outcomes
from alkstore_core._store.process.timers import Backoff, Retrier
from alkstore_core._store.records import PAGE
from alkstore_core.spi import Fired
from alkstore_core.support.logs import event
from alkstore_core.support.outages import OutageLog
from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core._store.records import Records
    from alkstore_core._store.store import Store
    from alkstore_core.spi import Subscription

RECHECK_S: Final = 5.0
"""Seconds between polls for results. No notification is sent on expiry or a worker's crash."""

FIRST_READ_S: Final = 2.0
"""The first check for a result may take this many seconds, even if the timeout is shorter."""

FEW: Final = 8
"""Up to this many jobs are read directly. Of more, a first query picks those that have ended."""

RECENT_S: Final = 2.0
"""For this many seconds after a caller starts to wait, every notification checks its job."""

SWEEP_S: Final = 1.0
SWEEP_WAITERS: Final = 250
"""This many or more older waiters are checked once in `SWEEP_S`, and fewer that much more often."""

_log = logging.getLogger("alkstore_core.worker.tasks")


@define(eq=False)
class _Waiter:
    ref: str
    since: float
    key: str | None = None
    """The key of a published value that ends the wait too."""
    outcome: dict[str, Any] | Exception | None = None
    checked: asyncio.Event = Factory(asyncio.Event)
    ended: asyncio.Event = Factory(asyncio.Event)

    def end(self, outcome: dict[str, Any] | Exception) -> None:
        if self.outcome is None:
            self.outcome = outcome
            self.checked.set()
            self.ended.set()


class _Watcher:
    """Reads the results of one task's jobs for the callers that are waiting for them.

    It reads once when a caller starts to wait, and again after notifications. These name only the
    task, so the database has to look up every awaited job. To bound that work, callers that have
    waited for a while are checked only in *sweeps*, whose rate falls as their number grows.
    """

    def __init__(self, records: Records, task: str) -> None:
        self._records = records
        self._task = task
        self.waiting: dict[_Waiter, None] = {}
        """The waiters, oldest first."""
        self.older = 0
        """How many of them were no longer recent at the last check."""
        self._new: set[_Waiter] = set()
        self._added = asyncio.Event()
        self._checking: asyncio.Task[None] | None = None
        self._listening: asyncio.Task[None] | None = None

    def add(self, waiter: _Waiter) -> None:
        self.waiting[waiter] = None
        self._new.add(waiter)
        self._added.set()
        if self._checking is None or self._checking.done():
            self._checking = start_task(self._check_new())

    def listen(self) -> None:
        if self._listening is None or self._listening.done():
            self._listening = start_task(self._listen())

    def close(self) -> None:
        for task in (self._checking, self._listening):
            if task is not None:
                task.cancel()

    async def _check_new(self) -> None:
        while self._new:
            new, self._new = self._new, set()
            try:
                await self._check_values(new)
                await self._check(new)
            except Exception as error:  # noqa: BLE001 - the waiters raise it.
                for waiter in new:
                    if not waiter.checked.is_set():
                        waiter.end(error)

    async def _listen(self) -> None:
        outages, text = self._records.runtime.outages, "cannot check for results, retrying: %s"
        retrier = Retrier(OutageLog(outages, _log, event("tasks.refused"), text))
        after_close = Backoff()
        try:
            while True:
                async with retrier, self._records.listen(keys.result_channel(self._task)) as wakes:
                    await self._follow(wakes, retrier)
                    await asyncio.sleep(after_close.take())
        except Exception as error:  # noqa: BLE001 - the waiters raise it.
            for waiter in self.waiting:
                waiter.end(error)

    async def _follow(self, wakes: Subscription, retrier: Retrier) -> None:
        now = asyncio.get_running_loop().time
        sweep_at = now()
        while True:
            began = now()
            self._added.clear()
            recent = self._since(began - RECENT_S)
            self.older = len(self.waiting) - len(recent)
            if sweeps := began >= sweep_at or not self.older:
                sweep_at = began + self._sweep_interval()
            due = list(self.waiting) if sweeps else recent
            await self._check_values(due)
            await self._check(await self._maybe_ended(due))
            if sweeps:
                retrier.recovered()
            # A busy task sends notifications constantly. Pause for as long as the check took, so
            # that checking does not monopolize the event loop and the database.
            await asyncio.sleep(min(now() - began, 1))
            if not recent:
                # Leave notifications pending until there is a job to check.
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout_at(sweep_at):
                        await self._added.wait()
            try:
                async with asyncio.timeout_at(now() + RECHECK_S if sweeps else sweep_at):
                    if await wakes.wait() is Fired.CLOSED:
                        return
            except TimeoutError:
                sweep_at = began  # A timer may fire slightly early.

    def _sweep_interval(self) -> float:
        if not self.older:
            return 0
        # Count all tasks, or the same callers would cost more the more tasks they are spread over.
        store = self._records.store
        watchers = [each for key, each in _watchers.copy().items() if key[0] is store]
        older = sum([min(each.older, len(each.waiting)) for each in watchers])
        return SWEEP_S * min(older / SWEEP_WAITERS, 1)

    def _since(self, time: float) -> list[_Waiter]:
        return list(takewhile(lambda waiter: waiter.since > time, reversed(self.waiting)))

    async def _maybe_ended(self, waiters: list[_Waiter]) -> list[_Waiter]:
        if len(waiters) <= FEW:
            return waiters
        refs, ended = list({waiter.ref for waiter in waiters}), set()
        for start in range(0, len(refs), PAGE):
            ended |= await self._records.reader().ended_refs(refs[start : start + PAGE])
        return [waiter for waiter in waiters if waiter.ref in ended]

    async def _check_values(self, waiters: Iterable[_Waiter]) -> None:
        by_key: dict[str, list[_Waiter]] = defaultdict(list)
        for waiter in waiters:
            if waiter.key is not None:
                by_key[waiter.key].append(waiter)
        wanted = list(by_key)
        for start in range(0, len(wanted), PAGE):
            for found in await self._records.reader().get_previews(wanted[start : start + PAGE], 1):
                for waiter in by_key[found.record.key]:
                    waiter.end({})

    async def _check(self, waiters: Iterable[_Waiter]) -> None:
        by_ref: dict[str, list[_Waiter]] = defaultdict(list)
        for waiter in waiters:
            if waiter.outcome is None:
                by_ref[waiter.ref].append(waiter)
        refs = list(by_ref)
        for start in range(0, len(refs), PAGE):
            page = refs[start : start + PAGE]
            async for ref, outcome in iter_outcomes(self._records, self._task, page):
                # Two callers must not receive the same mutable result.
                for number, waiter in enumerate(by_ref.pop(ref)):
                    waiter.end(copy.deepcopy(outcome) if number else outcome)
            for ref in page:
                for waiter in by_ref.pop(ref, ()):
                    waiter.checked.set()


_watchers: dict[tuple[Store, str, asyncio.AbstractEventLoop], _Watcher] = {}


async def wait_for_outcome(
    records: Records, task: str, ref: str, seconds: float | None, value_key: str | None = None
) -> dict[str, Any] | None:
    """Return a job's outcome as `read_outcomes` does, or `None` if it has none after `seconds`.

    Return an empty outcome as soon as the job has published the value with the key `value_key`.
    """
    loop = asyncio.get_running_loop()
    deadline = None if seconds is None else loop.time() + seconds
    key = (records.store, task, loop)
    watcher = _watchers[key] = _watchers.get(key) or _Watcher(records, task)
    watcher.add(waiter := _Waiter(ref, loop.time(), value_key))
    try:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(None if seconds is None else max(seconds, FIRST_READ_S)):
                await waiter.checked.wait()
            if waiter.outcome is None and (deadline is None or loop.time() < deadline):
                watcher.listen()
                async with asyncio.timeout_at(deadline):
                    await waiter.ended.wait()
    finally:
        del watcher.waiting[waiter]
        if not watcher.waiting:
            del _watchers[key]
            watcher.close()
    if isinstance(waiter.outcome, Exception):
        # Clear the traceback: the waiters share this error, and each raise would add to it.
        raise waiter.outcome.with_traceback(None)
    # A running check may keep this `_Waiter` alive, so remove the result from it to let that memory
    # be freed.
    outcome, waiter.outcome = waiter.outcome, {}
    return outcome


def fail_waiters(store: Store, error: Exception) -> None:
    """Make every caller that awaits a task result from `store` raise `error`.

    Call this on the store's event loop.
    """
    for (watched, *_), watcher in list(_watchers.items()):
        for waiter in watcher.waiting if watched is store else ():
            waiter.end(error)
