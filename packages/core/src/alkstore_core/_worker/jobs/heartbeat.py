"""Extend the claims of running jobs, and notice timeouts and lost claims."""

from __future__ import annotations

import asyncio
import logging
import math
import operator
from typing import TYPE_CHECKING, Final

from alkstore_core._attempts.decision import Cause
from alkstore_core._store.process.timers import Alarm
from alkstore_core._store.queues import CHUNK
from alkstore_core._store.runtime.stand_in import ASK_S, STALL_S, STAND_IN, has_real_clock
from alkstore_core._worker.jobs.kept_claims import KeptClaims
from alkstore_core.errors import Closed, DatabaseError
from alkstore_core.support.logs import LOOP_LOGGER
from alkstore_core.support.outages import OutageLog
from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from alkstore_core._store.jobs import JobHandle
    from alkstore_core._store.records import Records
    from alkstore_core._worker.state import Run
    from alkstore_core.support.logs import Events

_log = logging.getLogger(LOOP_LOGGER)

_beat_at = operator.attrgetter("beat_at")
_ends_at = operator.attrgetter("ends_at")

TRY_AGAIN_S: Final = 0.5
"""Seconds of real time to wait before retrying a failed heartbeat."""


async def confirm_claim(run: Run, records: Records) -> bool:
    """Renew a claim that may have expired during a stall, and return whether it was still valid.

    A supervisor renews the claims of a process in which a job holds the GIL.
    """
    sent_at, seconds = records.store.mark(), run.seconds
    try:
        session = await records.runtime.writer("heartbeat", urgent=True)
        is_live = await session.extend(run.route.queue, (run.handle.claim,), seconds)
    except (DatabaseError, Closed):
        return False
    if is_live:
        run.kept_until = sent_at + seconds
    return bool(is_live) and not run.is_left and records.store.mark() < run.lost_at


class Heartbeat:
    """Extends claims whenever a third of their duration has passed.

    Claims of the same duration share one database call. If a handler sends its own heartbeat for a
    shorter duration, later heartbeats use that duration. If a handler lengthens its claim, the
    worker never shortens it.

    The database call runs in its own task, so that a handler is still cancelled before its claim
    expires when the database does not answer.
    """

    def __init__(
        self,
        records: Records,
        label: str,
        events: Events,
        interrupt: Callable[[Run, Cause, str], None],
        hang: Callable[[Run], None],
    ) -> None:
        self._store = records.store
        self._runtime = records.runtime
        extra, text = events("heartbeat.refused"), "%s: heartbeat failed: %s"
        self._outage = OutageLog(self._runtime.outages, _log, extra, text, label)
        self._interrupt, self._hang = interrupt, hang
        self.runs: set[Run] = set()
        """Every job that has started and whose outcome has not been committed yet."""
        self._alarm = Alarm(self._store)
        self._armed = math.inf
        self._beating: asyncio.Task[None] | None = None
        self._asks_until = -math.inf

    def add(self, runs: Sequence[Run]) -> None:
        """Start sending heartbeats for these claims, and start their timeouts."""
        self.runs.update(runs)
        # Start each timeout now, because claiming and admission may have waited for the write lock.
        now = self._store.mark()
        for run in runs:
            if run.timeout is not None:
                run.ends_at = now + run.timeout
        if min(map(_beat_at, runs)) < self._armed or min(map(_ends_at, runs)) < self._armed:
            self._alarm.ring()

    def ring(self) -> None:
        """Read the deadlines again, because one has moved."""
        self._alarm.ring()

    def extended(self, handle: JobHandle, sent_at: float, seconds: int) -> None:
        """Record that a handler's own heartbeat, sent at `sent_at`, has extended its claim."""
        for run in self.runs:
            if run.handle is handle and not run.is_left:
                run.kept_until = -math.inf  # The handler may have shortened its claim.
                run.renewed(sent_at, seconds, self._store.mark())
                self._alarm.ring()

    async def run(self) -> None:
        """Send heartbeats and check deadlines until cancelled."""
        STAND_IN.serve(kept := KeptClaims(self.runs), self._runtime.engine)
        can_stall = has_real_clock(self._runtime.engine)
        try:
            while True:
                now = self._store.mark()
                if can_stall and now > self._armed + STALL_S:
                    self._asks_until = now + ASK_S
                self._interrupt_overdue(now)
                if self._beating is None and any(run.beat_at <= now for run in self.runs):
                    self._beating = start_task(self._beat(now))
                    self._beating.add_done_callback(self._beaten)
                self._armed = self._next()
                if self._beating is None and math.isinf(self._armed):
                    self._outage.stopped()
                await self._alarm.wait(None if math.isinf(self._armed) else self._armed)
        finally:
            kept.has_ended = True
            if self._beating is not None:
                self._beating.cancel()

    def _next(self) -> float:
        return min(map(self._next_of, self.runs), default=math.inf)

    def _next_of(self, run: Run) -> float:
        deadline = min(max(run.lost_at, self._asks_until), run.ends_at, run.hangs_at)
        return min(deadline, run.beat_at) if self._beating is None else deadline

    def _interrupt_overdue(self, now: float) -> None:
        for run in tuple(self.runs):
            if max(run.lost_at, self._asks_until) <= now:
                self._lose(run, "no heartbeat succeeded in time")
            elif run.ends_at <= now:
                run.ends_at = math.inf
                self._interrupt(run, Cause.TIMEOUT, "it timed out")
            elif run.hangs_at <= now:
                run.hangs_at = math.inf
                self._hang(run)

    def _lose(self, run: Run, why: str) -> None:
        run.leave()
        self._interrupt(run, Cause.LOST, why)

    async def _beat(self, now: float) -> None:
        for seconds in {run.seconds for run in self.runs if run.beat_at <= now}:
            sent_at = self._store.mark()
            runs = [
                run
                for run in self.runs
                if run.seconds == seconds and not run.is_left and run.gains(sent_at)
            ]
            try:
                live = await self._extend(runs, seconds)
            except Closed:
                for run in runs:
                    self._lose(run, "the store was closed")
                return
            except Exception as error:  # noqa: BLE001 - heartbeats must go on after any error.
                self._outage(error, count=len(runs))
                await asyncio.sleep(TRY_AGAIN_S)
                return
            for run in runs:
                self._outage.recovered()
                if run in live:
                    if not run.is_left:  # The worker may have given it up during the call.
                        run.renewed(sent_at, seconds, self._store.mark())
                elif run.handle.settled:
                    run.leave()
                elif run in self.runs:
                    self._lose(run, "its claim expired or the job was deleted")

    async def _extend(self, runs: list[Run], seconds: int) -> set[Run]:
        """Extend the jobs' claims by `seconds`. Return the jobs whose claims were still valid."""
        # This worker may have claimed a job twice, if the first claim expired. Only the later claim
        # can be valid, so extend only that one. Attempt numbers show which claim is later only
        # within one epoch, so claims from different epochs are all extended.
        latest = {
            (run.route.queue, run.job.id, run.epoch): run
            for run in sorted(runs, key=operator.attrgetter("handle.claim"))
            if not run.handle.settled
        }
        runs = list(latest.values())
        live: set[Run] = set()
        for start in range(0, len(runs), CHUNK):
            session = await self._runtime.writer("heartbeat", urgent=True)
            chunk = runs[start : start + CHUNK]
            claims = [(run.route.queue, run.handle.claim) for run in chunk]
            kept = await session.extend_many(claims, seconds)
            live.update(run for run, is_live in zip(chunk, kept, strict=True) if is_live)
        return live

    def _beaten(self, _: asyncio.Task[None]) -> None:
        self._beating = None
        self._alarm.ring()
