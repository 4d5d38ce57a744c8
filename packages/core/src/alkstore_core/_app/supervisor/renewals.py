"""Renew the claims and leases of a worker process that cannot, as when a job holds the GIL."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
from collections import defaultdict
from typing import TYPE_CHECKING, Final

from attrs import Factory, define

from alkstore_core._app.supervisor.process import CHECK_S
from alkstore_core._app.supervisor.recovery import apply_deferred, claimed_jobs
from alkstore_core._store.runtime.claim import claim_of
from alkstore_core._tasks.stores.stores import call
from alkstore_core.errors import DatabaseError
from alkstore_core.support.logs import event
from alkstore_core.support.names import split_task_queue
from alkstore_core.support.outages import OutageLog, Outages
from alkstore_core.support.shards import in_shard
from alkstore_core.support.spawning import start_task
from alkstore_core.support.stored_names import TIMEOUT_HEADER

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core._app.activity import HeldLease
    from alkstore_core._app.supervisor.process import Report, WorkerProcess
    from alkstore_core._store.records import Records
    from alkstore_core._store.store import Store
    from alkstore_core.values import Job

QUIET_S: Final = 1.0
"""The seconds without a heartbeat after which the supervisor renews for a process."""

HUNG_S: Final = 600
"""How long a job or consumer without a timeout may block its process."""

DATABASE_S: Final = 5.0
"""How long a probe, a renewal, a restart or the shutdown waits for the database."""

_log = logging.getLogger("alkstore_core.worker.supervisor")


@define
class _Renewal:
    """The claims and leases of one length that are due."""

    jobs: list[Job] = Factory(list)
    leases: list[HeldLease] = Factory(list)
    is_deferred: bool = False


class Renewer:
    """Renews what one process holds in one database, for as long as the process is silent."""

    def __init__(
        self, process: WorkerProcess, shard: str | None, open_store: Callable[[], Awaitable[Store]]
    ) -> None:
        self._process, self._shard, self._open = process, shard, open_store
        self.is_answered = False
        """Whether the latest check of the current silence has succeeded."""
        self.limit = 0.0
        """How long the process may block, going by the jobs that the last answer has listed."""
        self._deadlines: dict[object, float] = {}
        """The deadlines that this has set, since reads do not show a deferred renewal."""
        text = "cannot renew the claims of blocked worker process %d: %s"
        extra = event("heartbeat.refused", pid=process.pid)
        self._outage = OutageLog(Outages(), _log, extra, text, process.pid)

    async def run(self) -> None:
        """Renew until cancelled."""
        writing: asyncio.Task[None] | None = None
        try:
            with in_shard(self._shard):
                while True:
                    await asyncio.sleep(CHECK_S)
                    if self._process.silent_s < QUIET_S:
                        self.is_answered, self.limit = False, 0
                        self._deadlines.clear()
                    elif (due := await self._check()) and (writing is None or writing.done()):
                        # Do not wait: a write can be locked out for longer than a claim lasts.
                        writing = start_task(self._write(due))
        finally:
            if writing is not None:
                writing.cancel()

    async def _check(self) -> dict[int, _Renewal]:
        try:
            async with asyncio.timeout(DATABASE_S):
                due = await call(await self._open(), self._defer_due)
        except (DatabaseError, TimeoutError) as error:
            self.is_answered = False
            self._outage(error)
            return {}
        self.is_answered = True
        return due

    async def _defer_due(self, records: Records) -> dict[int, _Renewal]:
        """Return what has less than half of its length left, and defer its renewal if possible."""
        report, due = self._process.report, defaultdict[int, _Renewal](_Renewal)
        # A claim that seems to have expired may have a deferred renewal, even from the process.
        jobs = [job async for job in claimed_jobs(records, report, -math.inf)]
        self.limit = max((_limit_of(job, report) for job in jobs), default=0)
        now = await records.store.now()
        for job in jobs:
            deadline = max(job.claim_expires_at or 0, self._deadlines.get(claim_of(job), 0))
            if deadline - now <= job.visibility_timeout_s / 2:
                due[job.visibility_timeout_s].jobs.append(job)
        for lease in report.leases_in(self._shard):
            if self._deadlines.get(lease, 0) - now <= lease.seconds / 2:
                due[lease.seconds].leases.append(lease)
        for seconds, each in due.items():
            claims = [claim_of(job) for job in each.jobs]
            tokens = [(lease.name, lease.token) for lease in each.leases]
            with contextlib.suppress(OSError):  # The write may still come in time.
                each.is_deferred = records.runtime.engine.defer_renewal(claims, tokens, seconds)
            if each.is_deferred:
                self._deadlines.update(dict.fromkeys([*claims, *each.leases], now + seconds))
        return due

    async def _write(self, due: dict[int, _Renewal]) -> None:
        async def write(records: Records) -> None:
            for seconds, each in due.items():
                if each.is_deferred:
                    # `extend` could wait for the lock, and then shorten a claim that has grown.
                    await apply_deferred(records)
                    continue
                now, session = await records.store.now(), await records.writer()
                if claims := [(job.queue, claim_of(job)) for job in each.jobs]:
                    await session.extend_many(claims, seconds)
                for lease in each.leases:
                    await session.renew_as(lease.name, lease.owner, lease.token, seconds)
                    self._deadlines[lease] = now + seconds

        try:
            async with asyncio.timeout(DATABASE_S):
                await call(await self._open(), write)
        except (DatabaseError, TimeoutError) as error:
            if not all(each.is_deferred for each in due.values()):
                self._outage(error)
        else:
            self._outage.recovered()


def _limit_of(job: Job, report: Report) -> float:
    timeout = report.timeouts.get(job.queue) or report.timeouts.get(split_task_queue(job.queue)[0])
    own = (job.headers or {}).get(TIMEOUT_HEADER)
    return max(float(own or timeout or HUNG_S), job.visibility_timeout_s)
