"""Claim a task's jobs within the App's concurrency, the task's limits and the jobs' locks."""

from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._records import ref_of
from alkstore_core.errors import DatabaseError, NotSupported
from alkstore_core.headers import is_ref
from alkstore_core.worker._jobs.execution import Run
from alkstore_core.worker._jobs.intake import Intake
from alkstore_core.worker._tasks import keys
from alkstore_core.worker._tasks.exclusion import acquire_or_park, lock_of
from alkstore_core.worker._tasks.limits import Limiter
from alkstore_core.worker._tasks.producer import free_key, take_key

if TYPE_CHECKING:
    from collections.abc import Coroutine

    from alkstore_core._records import Records
    from alkstore_core.jobs import JobHandle
    from alkstore_core.worker._tasks.definition import Definition
    from alkstore_core.worker._tasks.pool import SlotPool

RECHECK_S: Final = 0.5
"""How often a worker looks for a share of a concurrency limit that another has given up."""

_log = logging.getLogger("alkstore_core.worker.tasks")


class TaskIntake(Intake):
    """Returns only jobs that may start. The others keep their attempt and hold no slot."""

    def __init__(self, records: Records, task: Definition, pool: SlotPool, *parts: Any) -> None:
        super().__init__(*parts)
        self._records = records
        self._task = task
        self._pool = pool
        self._limiter = Limiter(records, task) if task.rate or task.global_concurrency else None
        self._reserved = 0
        self.has_locks = False
        self._timer: asyncio.Task[None] | None = None

    def used(self) -> int:
        """Return the slots that this task occupies or is claiming jobs for."""
        return self._slots.running - len(self._slots.hung) + self._reserved

    def held_bytes(self) -> int:
        """Return the size of the running jobs' payloads."""
        return self._slots._bytes  # noqa: SLF001

    def wake(self) -> None:
        """Make the worker call `wanted` again."""
        self._isolation.wake()

    def wanted(self) -> int:
        """Return how many jobs to claim now."""
        limited = self._timer is not None and not self._isolation.has_turn
        # A finished job keeps its share of a limit until it is settled.
        early = self._limiter is not None and self._settling.due
        return self._pool.allowance(self, 0 if limited or early else super().wanted())

    def recheck(self) -> None:
        """Stop waiting for a limit, and claim again."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
            self.poll()

    async def claim(self, mark: float) -> list[JobHandle]:
        """Claim jobs and return those that may start."""
        handles: list[JobHandle] = []
        try:
            handles = await super().claim(mark)
            self.admitting = True
            admitted = await self._admit(handles)
        except NotSupported:
            raise
        except DatabaseError as error:
            extra = self._event("claim.refused")
            _log.warning("%s: cannot check limits: %s", self._settling.label, error, extra=extra)
            self._wait(None)
            admitted = []
        finally:
            self._reserved = 0
            self.admitting = False
        if len(admitted) < len(handles):
            for handle in set(handles).difference(admitted):
                if not handle.settled:
                    self._settling.release(Run(handle, mark, None))
        return admitted

    async def confirm_starts(self) -> None:
        """Date the jobs that have just started, for the rate limit."""
        if self._limiter is not None:
            await self._limiter.confirm()

    async def _fetch(self, count: int) -> list[JobHandle]:
        self._reserved = count
        self._pool.take(self)
        if self._limiter is not None:
            usage = await self._limiter.usage()
            if not usage.free:
                mark = self._records.store.mark()
                self._wait(mark + usage.rate_wait if usage.rate_wait else None)
                return []
            count = min(count, usage.free)
        return await super()._fetch(count)

    async def _admit(self, handles: list[JobHandle]) -> list[JobHandle]:
        # Most jobs have no header but their ref.
        if special := [handle for handle in handles if len(handle.job.headers or ()) > 1]:
            await self._check_keys(special)
            await self._take_locks(special)
            handles = [handle for handle in handles if not handle.settled]
            if self._task.rate:
                # Between the limit and the start, a slow commit would bunch the starts together.
                await run_all([free_key(self._records, handle.job) for handle in handles])
        if self._limiter is None or not handles:
            return handles
        # A job without a ref does not start: the executor replaces it with one that has a ref.
        starting = [handle for handle in handles if ref_of(handle.job)]
        count = await self._limiter.admit([ref_of(handle.job) for handle in starting])
        rejected = set(starting[count:])
        return [handle for handle in handles if handle not in rejected]

    async def _check_keys(self, handles: list[JobHandle]) -> None:
        """Give redriven jobs their unique keys back, or dead-letter them again as duplicates."""
        prefix = keys.unique(self._task.name, "")
        unique = {
            handle: prefix + digest
            for handle in handles
            if is_ref(digest := (handle.job.headers or {}).get(keys.KEY_HEADER, ""))
        }
        if not unique:
            return
        stored = await self._records.reader().get_records(list(set(unique.values())))
        holders = {each.version for each in stored}
        for handle, key in unique.items():
            if (ref := ref_of(handle.job)) and ref not in holders:
                async with self._records.transaction() as session:
                    holder = await take_key(session, key, ref)
                if holder != ref:
                    await handle.fail(f"not run: job {holder} holds the same unique key")

    async def _take_locks(self, handles: list[JobHandle]) -> None:
        locks: dict[str, list[JobHandle]] = {}
        for handle in handles:
            if (lock := lock_of(handle.job)) is not None and not handle.settled:
                self.has_locks = True
                locks.setdefault(lock, []).append(handle)
        await run_all([acquire_or_park(self._records, *each) for each in locks.items()])

    def _wait(self, until: float | None) -> None:
        async def wait() -> None:
            store = self._records.store
            await (asyncio.sleep(RECHECK_S) if until is None else store.sleep_until(until))
            self.recheck()

        if self._timer is None:
            self._timer = asyncio.create_task(wait())


async def run_all(calls: list[Coroutine[Any, Any, None]]) -> None:
    """Run calls concurrently, so that they share commits. Raise only after all have ended."""
    for result in await asyncio.gather(*calls, return_exceptions=True):
        if result is not None:
            raise result
