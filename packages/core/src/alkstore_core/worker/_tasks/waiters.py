"""Wait for jobs to finish, with one subscription and one query for all waiters of a task."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
from typing import TYPE_CHECKING, Final

from alkstore_core._records import PAGE, ref_of
from alkstore_core.errors import Closed, DatabaseError
from alkstore_core.spi import Fired
from alkstore_core.worker._logs import event
from alkstore_core.worker._tasks import keys
from alkstore_core.worker._timers import Backoff

if TYPE_CHECKING:
    from alkstore_core._records import Records
    from alkstore_core.spi import Subscription
    from alkstore_core.store import Store

RECHECK_S: Final = 5.0
"""No wake is sent when a job expires or its worker crashes."""

_log = logging.getLogger("alkstore_core.worker.tasks")


class _Watcher:
    def __init__(self, records: Records, task: str) -> None:
        self._records = records
        self.waiting: dict[asyncio.Future[None], str] = {}
        self.running = asyncio.create_task(self._run(task))

    async def _run(self, task: str) -> None:
        backoff = Backoff()
        # The waiters find out that the store is closed when they read their status.
        with contextlib.suppress(Closed):
            while True:
                try:
                    async with self._records.listen(keys.finished(task)) as wakes:
                        await self._follow(wakes)
                except DatabaseError as error:
                    extra = event("tasks.refused")
                    _log.warning("cannot check for results, retrying: %s", error, extra=extra)
                await asyncio.sleep(backoff.take())

    async def _follow(self, wakes: Subscription) -> None:
        while True:
            began, waiting = time.monotonic(), list(self.waiting.items())
            for start in range(0, len(waiting), PAGE):
                await self.check(waiting[start : start + PAGE])
            # A busy task sends wakes constantly; leave the loop and the database time for others.
            await asyncio.sleep(min(time.monotonic() - began, 1))
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(RECHECK_S):
                    if await wakes.wait() is Fired.CLOSED:
                        return

    async def check(self, waiting: list[tuple[asyncio.Future[None], str]]) -> None:
        jobs = await self._records.reader().find_jobs([ref for _, ref in waiting])
        now = await self._records.store.now() if any(job.expires_at for job in jobs) else 0
        live = {ref_of(job) for job in jobs if job.standing(now) not in {"dead", "expired"}}
        for future, ref in waiting:
            if ref not in live and not future.done():
                future.set_result(None)


_watchers: dict[tuple[Store, str, asyncio.AbstractEventLoop], _Watcher] = {}


async def wait_for_job(records: Records, task: str, ref: str) -> None:
    """Wait until a job is no longer pending or running, or the store is closed."""
    loop = asyncio.get_running_loop()
    key = (records.store, task, loop)
    watcher = _watchers[key] = _watchers.get(key) or _Watcher(records, task)
    finished: asyncio.Future[None] = loop.create_future()
    watcher.waiting[finished] = ref
    try:
        if len(watcher.waiting) > 1:
            # The watcher may have consumed this job's wake already.
            await watcher.check([(finished, ref)])
        await asyncio.wait((finished, watcher.running), return_when=asyncio.FIRST_COMPLETED)
        if watcher.running.done():
            watcher.running.result()
    finally:
        del watcher.waiting[finished]
        if not watcher.waiting:
            del _watchers[key]
            watcher.running.cancel()
