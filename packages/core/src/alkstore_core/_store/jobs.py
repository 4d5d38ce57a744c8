"""The handle of a claimed job."""

from __future__ import annotations

from typing import TYPE_CHECKING, final

from alkstore_core._store.runtime.claim import claim_of
from alkstore_core._store.runtime.transaction import atomically
from alkstore_core.errors import DatabaseError
from alkstore_core.integers import check_duration, check_i64
from alkstore_core.spi import FinishedJob, PlainFinish, Settlement, Topic
from alkstore_core.support.durations import (
    whole_seconds,
)
from alkstore_core.support.policy.backoff import backoff_delay
from alkstore_core.support.policy.error_text import storable_error

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable
    from datetime import timedelta

    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.spi import Claim
    from alkstore_core.values import Job

EXHAUSTED = "max attempts exceeded"
FAILED = "failed"


@final
class JobHandle:
    """A claimed job, with methods to acknowledge, retry, fail or release it.

    After the claim expires or the job is claimed again, these methods return `False` and change
    nothing. `ack`, `retry`, `fail` and `release` settle the handle: once one of them has returned,
    later calls have no effect. A call that raised can be repeated, except for `release`, which
    settles the handle unless its error is `not_written`.
    """

    __slots__ = (
        *("_claim", "_extended", "_job", "_keeping", "_runtime", "_save_checked"),
        *("_settled", "_settled_as", "_was_refused"),
    )

    def __init__(self, runtime: Runtime, job: Job) -> None:
        self._runtime = runtime
        self._job = job
        self._claim = claim_of(job)
        self._settled = False
        # The outcome that the worker records in its history if the handler settles the job itself.
        self._settled_as = "acked"
        # Whether `heartbeat` has returned false, so that the handler may have left its work undone.
        self._was_refused = False
        self._extended: Callable[[JobHandle, float, int], None] | None = None
        # Set while a task that keeps finished jobs runs. It returns what `ack` keeps.
        self._keeping: Callable[[], FinishedJob | PlainFinish | None] | None = None
        # Set if a task relies on earlier commits. It returns `None` if the database has lost one.
        self._save_checked: Callable[[Settlement], Awaitable[int | None]] | None = None

    @property
    def job(self) -> Job:
        """A snapshot of the job at the time it was claimed."""
        return self._job

    @property
    def claim(self) -> Claim:
        """The claim this handle is bound to."""
        return self._claim

    @property
    def settled(self) -> bool:
        """Whether `ack`, `retry` or `fail` has returned, or `release` has started."""
        return self._settled

    async def ack(self) -> bool:
        """Acknowledge the job as done and delete it.

        Raises:
            DatabaseError: the database operation failed. The call can be repeated.
            Closed: the store is not open.

        """
        if self._settled:
            return False
        if self._runtime.slot.taken:
            await self._runtime.wait_to_write("ack")
        if self._save_checked is not None:
            kept = self._keeping() if self._keeping else None
            ack = Settlement(self._job.queue, self._claim, "ack", finished=kept)
            if (acked := await self._save_checked(ack)) is None:
                return False
        elif self._keeping is None:
            acked = await self._runtime.session().ack(self._job.queue, (self._claim,))
        else:
            acks = (Settlement(self._job.queue, self._claim, "ack", finished=self._keeping()),)
            acked = await atomically(self._runtime, lambda session: session.settle(acks))
        self._settled = True
        return acked > 0

    async def retry(
        self, err: str | BaseException | None = None, delay: int | timedelta | None = None
    ) -> bool:
        """Schedule another attempt, or dead-letter the job if it is out of attempts.

        `delay` is in seconds and defaults to the job's backoff; 0 or less retries immediately. The
        error is stored as `last_error`, truncated to 8 KiB. A job that is dead-lettered without an
        error gets `"max attempts exceeded"`.

        Raises:
            DatabaseError: the database operation failed.
            InvalidArgument: `delay` is not a 64-bit integer or a `timedelta`.
            Closed: the store is not open.

        """
        job = self._job
        wait = (
            backoff_delay(job.backoff_base_s, job.attempts)
            if delay is None
            else max(check_i64("delay", whole_seconds(delay)), 0)
        )
        error = None if err is None else storable_error(err)
        if self._settled:
            return False
        if self._runtime.slot.taken:
            await self._runtime.wait_to_write("retry")
        if job.attempts >= job.max_attempts:
            return await self._dead_letter(EXHAUSTED if error is None else error)
        session, wake = self._runtime.session(), (Topic("queue", job.queue),)
        moved = await session.requeue(job.queue, self._claim, wait, error, wake=wake)
        self._settled_as = "retried"
        self._settled = True
        return moved

    async def fail(self, err: str | BaseException | None = None) -> bool:
        """Dead-letter the job now, storing `err` (or `"failed"`) as its `last_error`.

        Raises:
            DatabaseError: the database operation failed.
            Closed: the store is not open.

        """
        error = FAILED if err is None else storable_error(err)
        if self._settled:
            return False
        if self._runtime.slot.taken:
            await self._runtime.wait_to_write("fail")
        return await self._dead_letter(error)

    async def _dead_letter(self, error: str) -> bool:
        if self._save_checked is None:
            moved = await self._runtime.session().bury(self._job.queue, self._claim, error)
        else:
            death = Settlement(self._job.queue, self._claim, "dead", error=error)
            if (count := await self._save_checked(death)) is None:
                return False
            moved = count > 0
        self._settled_as = "dead"
        self._settled = True
        return moved

    async def heartbeat(self, extend: int | timedelta) -> bool:
        """Set the claim to expire `extend` seconds from now. Can be called repeatedly.

        Raises:
            DatabaseError: the database operation failed.
            InvalidArgument: `extend` is not a positive duration.
            Closed: the store is not open.

        """
        seconds = check_duration("extend", extend)
        if self._settled:
            return False
        if self._runtime.slot.taken:
            await self._runtime.wait_to_write("heartbeat", urgent=True)
        session = self._runtime.session()
        sent_at = self._runtime.monotonic()
        kept = bool(await session.extend(self._job.queue, (self._claim,), seconds))
        if kept and self._extended is not None:
            self._extended(self, sent_at, seconds)
        self._was_refused |= not kept
        return kept

    async def release(self, delay: int | timedelta = 0) -> bool:
        """Return the job to the queue without counting this attempt.

        The job becomes ready after `delay` seconds. An expired claim cannot be released, and its
        attempt counts.

        The call can be repeated after an error that is `not_written`. After any other failure, or
        a cancellation, the handle is settled, so that it cannot affect the job's next claim. A job
        that was not released then becomes available when the claim expires.

        Raises:
            DatabaseError: the database operation failed.
            Closed: the store is not open.
            NotSupported: `delay` is positive and the engine does not support tasks.

        """
        seconds = check_i64("delay", whole_seconds(delay))
        if self._settled:
            return False
        if self._runtime.slot.taken:
            await self._runtime.wait_to_write("release")
        queue = self._job.queue
        wake = (Topic("queue", queue),)
        session = self._runtime.session()
        self._settled = True
        self._settled_as = "released"
        try:
            if seconds > 0:
                return await session.snooze(queue, (self._claim,), seconds, wake=wake) > 0
            return await session.release(queue, (self._claim,), wake=wake) > 0
        except DatabaseError as error:
            if error.not_written:
                self._settled, self._settled_as = False, "acked"
            raise

    def may_settle(self, runtime: Runtime, queue: str) -> bool:
        """Return whether the job belongs to this store and queue, and has no outcome yet."""
        return not self._settled and runtime is self._runtime and queue == self._job.queue

    def on_heartbeat(self, told: Callable[[JobHandle, float, int], None]) -> None:
        """Register a callback for successful heartbeats, so that a worker can track the deadline.

        The callback receives this handle, the `Store.mark` time just before the heartbeat, and the
        extension in seconds.
        """
        self._extended = told

    def mark_settled(self) -> None:
        """Record that a batch call has acknowledged or released the job."""
        self._settled = True
