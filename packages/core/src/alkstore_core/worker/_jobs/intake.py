"""Claim jobs for a worker, within its capacity and the isolation of suspects."""

from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING

from alkstore_core._claim_limit import claim_within
from alkstore_core.errors import DatabaseError
from alkstore_core.worker._jobs.execution import Run
from alkstore_core.worker._logs import Events, source
from alkstore_core.worker._timers import Backoff

if TYPE_CHECKING:
    from alkstore_core.jobs import JobHandle
    from alkstore_core.queues import JobSource
    from alkstore_core.worker._jobs.completer import Settling
    from alkstore_core.worker._jobs.isolation import Isolation
    from alkstore_core.worker._jobs.slots import Slots

# Applications configure logging by the public module's name.
_log = logging.getLogger("alkstore_core.worker._jobs.worker")


class Intake:
    """Decides when a worker claims and how much, and returns the jobs it may start."""

    def __init__(
        self,
        queue: JobSource,
        worker_id: str,
        slots: Slots,
        settling: Settling,
        isolation: Isolation,
    ) -> None:
        self._queue = queue
        self._worker_id = worker_id
        self._slots = slots
        self._settling = settling
        self._isolation = isolation
        self._event = Events(**source(queue.name), worker_id=worker_id)
        self._backoff = Backoff()
        # Jobs that are already queued need not wait for the first wake.
        self._maybe = True
        self.claimed = 0
        """The number of jobs claimed so far."""
        self.admitting = False
        """Whether claimed jobs are waiting for permission to start."""
        self.paused: bool | None = None
        """`None` until the reporter has read the pauses. Nothing is claimed before then."""

    def set_paused(self, paused: bool) -> None:
        """Stop or resume claiming."""
        if paused == self.paused:
            return
        if paused or self.paused:
            change = "paused" if paused else "resumed"
            _log.info("%s: %s", self._settling.label, change, extra=self._event(f"queue.{change}"))
        self.paused = paused
        self.poll()

    def poll(self) -> None:
        """Claim at the next opportunity: the queue may have jobs."""
        self._maybe = True
        self._isolation.wake()

    def wanted(self) -> int:
        """Return how many jobs to claim now."""
        if self.paused is not False:
            if self._isolation.has_turn:
                # Holding the turn would stop the other queues too.
                self._isolation.use_turn(None)
            return 0
        # Only a claim ends a turn, so its holder claims even if the queue looked empty.
        if not self._maybe and not self._isolation.has_turn:
            return 0
        # Outcomes that the database rejects occupy slots, or an outage would pile them up.
        return self._isolation.allowance(max(self._slots.free - self._settling.refused, 0))

    async def claim(self, mark: float) -> list[JobHandle]:
        """Claim jobs at the store's time `mark` and return those that may start."""
        count = self.wanted()
        if not count:
            return []
        isolation = self._isolation
        has_turn = isolation.has_turn
        isolation.not_claiming.clear()
        try:
            handles = await self._fetch(count)
            # A job that keeps hanging here has not crashed anything, and will not be started.
            hangs = self._slots.keeps_hanging
            suspects = [each for each in isolation.suspects(handles) if not hangs(each.job.id)]
            if has_turn:
                self._isolate(suspects[0] if suspects else None)
            elif suspects:
                isolation.request_turn()
                postponed = set(suspects)
                handles = [handle for handle in handles if handle not in postponed]
                # Before the others start: one of them may crash the process.
                await self._settling.release_now([Run(each, mark, None) for each in suspects])
        finally:
            isolation.not_claiming.set()
        self.admitting = True
        try:
            await isolation.before_start(handles)
        finally:
            self.admitting = False
        return handles

    async def _fetch(self, count: int) -> list[JobHandle]:
        self._maybe = False
        max_bytes = self._slots.claim_bytes
        try:
            handles = await claim_within(self._queue, self._worker_id, count, max_bytes)
        except DatabaseError as error:
            extra = self._event("claim.refused")
            _log.warning(
                "%s: cannot claim jobs, retrying: %s", self._settling.label, error, extra=extra
            )
            asyncio.get_running_loop().call_later(self._backoff.take(), self.poll)
            return []
        self._backoff.reset()
        self.claimed += len(handles)
        if len(handles) == count or sum(len(each.job.payload) for each in handles) >= max_bytes:
            self._maybe = True
        return handles

    def _isolate(self, suspect: JobHandle | None) -> None:
        self._isolation.use_turn(suspect)
        if suspect is not None:
            job = suspect.job
            _log.warning(
                "%s: job %d runs in isolation (attempt %d of %d) because an earlier attempt seems "
                "to have ended in a crash; if this process dies now, this job is the likely cause",
                *(self._settling.label, job.id, job.attempts, job.max_attempts),
                extra=self._event(
                    "job.isolated",
                    job_id=job.id,
                    attempt=job.attempts,
                    max_attempts=job.max_attempts,
                ),
            )
