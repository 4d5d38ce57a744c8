"""Retry an event until it is handled, or until the consumer gives up on it."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import logging
import time
from typing import TYPE_CHECKING, Final

from attrs import define, field

from alkstore_core._attempts.exceptions import Fail, PoisonedEvent, Retry
from alkstore_core._attempts.groups import decisive, requested_delay
from alkstore_core._attempts.outcomes import (
    ACKED,
    LOST,
    RELEASED,
    Attempt,
    Ending,
    Outcome,
    attempt_under_way,
    ends_the_loop,
)
from alkstore_core._consumers.error_source import ErrorClassifier
from alkstore_core._store.process.timers import Backoff
from alkstore_core._store.records import Records
from alkstore_core._worker.handlers import is_cancelled
from alkstore_core._worker.threads import RETRY_S, WAIT_S
from alkstore_core.errors import CodecError, DatabaseError
from alkstore_core.support.job_calls import POLL_S
from alkstore_core.support.outages import OutageLog, outages_of
from alkstore_core.support.sentry_scopes import in_scopes, new_scopes

if TYPE_CHECKING:
    from alkstore_core._consumers.context import ConsumerContext
    from alkstore_core._consumers.dispatch import EventCalls
    from alkstore_core._state.consumers import ConsumerFailure
    from alkstore_core._store.runtime.checkpoint import Checkpoint
    from alkstore_core.values import StreamEvent

_log = logging.getLogger("alkstore_core.worker.streams")

LONGEST_PAUSE_S: Final = 60


@define(kw_only=True)
class Attempts:
    """Applies a consumer's options for retries and poisoned events to one event at a time."""

    _context: ConsumerContext
    _call: EventCalls
    _max_attempts: int | None
    _skips: bool
    _dead_letter: str | None
    _refusals: OutageLog = field(init=False)
    _is_noted: bool = field(default=False, init=False)
    """Whether the current attempt was reported as failed while its code was running."""

    def __attrs_post_init__(self) -> None:
        self._call.on_overdue = lambda event: self._note_running(event, self._call.timeout_error())

    @_refusals.default
    def _new_refusals(self) -> OutageLog:
        context = self._context
        # The log is `optional`, because a handler's error may come from another database.
        extra, text = context.event("event.refused"), "%s: offset %d: %s"
        return OutageLog(outages_of(context.store), _log, extra, text, context.label, optional=True)

    async def handle(self, checkpoint: Checkpoint, event: StreamEvent) -> bool:  # noqa: C901, PLR0911, PLR0912
        """Retry an event until it is handled, skipped or dead-lettered, and return `True`.

        Return `False` if the consumer first stops, loses its lease or has to restart.

        Raises:
            PoisonedEvent: The consumer has to stop at this event.

        """
        context = self._context
        # A hung call ends only with its process. Count on, or `max_attempts` would never apply.
        if attempts := context.reporter.hung_attempts(event.offset):
            hung = TimeoutError("the handler hung, and its process has ended")
            failure = context.reporter.failed(event.offset, hung, is_new=False)
            if self._is_poison(hung, attempts):
                return await self._give_up(checkpoint, event, hung, failure)
        outage, errors = Backoff(), ErrorClassifier(context.offsets.can_be_saved)
        while True:
            _uncancel()
            if not (self._call.is_async or await self._wait_for_thread()):
                return False
            number = attempts + 1
            ending_for = functools.partial(self._ending, number, errors)
            attempt_under_way.set(Attempt(number, context.keys.name, ending_for))
            scopes, self._is_noted = new_scopes(), False
            try:
                with in_scopes(scopes):
                    if not await self._call(checkpoint, event):
                        return False
            except BaseException as error:  # `sys.exit` also counts as a failed attempt.
                if ends_the_loop(error, context.task):
                    raise
                await _consume_cancellation()
                if self._was_cancelled(error):
                    return False
                with in_scopes(scopes):
                    if context.is_busy and not await self._outwait_calls(event, error):
                        return False
                    if await self._is_final(checkpoint, event, error):
                        return True
                    await context.controls.note_failure(event)
                    if await errors.counts(error, called=self._call.called):
                        attempts += 1
                        if await self._after_failure(checkpoint, event, error, attempts):
                            return True
                    else:
                        self._refusals(error, event.offset, exc_info=True, offset=event.offset)
                        await context.back_off(outage.take())
            else:
                await self._after_success(checkpoint, event)
                return True
            if not await self._may_retry():
                return False

    async def _wait_for_thread(self) -> bool:
        """Wait up to `WAIT_S` for a thread. Return `False` if the consumer must first stop."""
        deadline = time.monotonic() + WAIT_S
        while not self._context.threads.has_spare() and time.monotonic() < deadline:
            await self._context.back_off(RETRY_S)
            if not await self._may_retry():
                return False
        return True

    async def _may_retry(self) -> bool:
        context = self._context
        if context.reporter.must_write_before_handler:
            await context.reporter.wait_for_write()
        # Check before each retry, or an event that was just skipped could still be applied.
        if context.may_continue and await context.controls.must_restart():
            return False
        return context.may_continue

    async def _after_success(self, checkpoint: Checkpoint, event: StreamEvent) -> None:
        self._refusals.recovered()
        if self._call.in_tx:
            self._context.offsets.reset()
        else:
            await self._context.offsets.handled(checkpoint, event)

    async def _is_final(
        self, checkpoint: Checkpoint, event: StreamEvent, error: BaseException
    ) -> bool:
        """If a failed handler has committed `save_offset_tx`, finish its event and return true."""
        context, offset = self._context, event.offset
        if context.controls.own_saves.in_tx < offset or not await self._is_saved(offset, error):
            return False
        context.calls.log(
            _log.error,
            "%s: offset %d failed after save_offset_tx had committed, so it is not retried",
            *(context.label, offset),
            exc_info=error,
            extra=context.event("event.failed_after_commit", offset=offset),
        )
        await self._after_success(checkpoint, event)
        return True

    async def _is_saved(self, offset: int, error: BaseException) -> bool:
        """Return whether a failed handler has committed its offset, so that it needs no retry.

        The commit may still be in progress, so wait for the transaction to end. Wait at most one
        lease, because the handler may have left the transaction open for its retry. Like a running
        handler, this wait is interrupted only when the grace period ends or the lease is lost.
        """
        context, pause, is_logged = self._context, Backoff(), False
        # Do not wait on a single-writer engine, where the open transaction blocks lease renewals.
        single_writer = Records(context.store).runtime.engine.single_writer
        until = context.store.mark() + (0 if single_writer else context.lease.seconds)
        while True:
            is_unlocked = await context.offsets.wait_until_unlocked()
            try:
                saved = await context.stream.get_offset(context.keys.name)
            except DatabaseError as refusal:
                self._refusals(refusal, offset, offset=offset)
            else:
                if is_unlocked and saved < offset:
                    context.controls.own_saves.in_tx = 0  # It has rolled back.
                if saved >= offset or is_unlocked or context.store.mark() >= until:
                    return saved >= offset
                if not is_logged:
                    is_logged = True
                    self._warn_of_open_transaction(offset, error)
            await asyncio.sleep(pause.take())

    def _warn_of_open_transaction(self, offset: int, error: BaseException) -> None:
        context = self._context
        context.calls.log(
            _log.warning,
            "%s: offset %d failed, and its transaction with save_offset_tx may not have ended; "
            "waiting up to %d s for that before a retry",
            *(context.label, offset, context.lease.seconds),
            exc_info=error,
            extra=context.event("event.left_open", offset=offset),
        )

    async def _after_failure(
        self, checkpoint: Checkpoint, event: StreamEvent, error: BaseException, attempts: int
    ) -> bool:
        """Report a failed attempt, and wait for the next. Return whether the event is finished."""
        context = self._context
        # If the consumer's own store was closed, raise `Closed` instead of counting a failed
        # attempt. Ask the store, because a `Closed` error from the handler could come from another.
        context.store.check()
        failed_at = context.store.mark()  # A test can advance its clock during the save below.
        is_poison = self._is_poison(error, attempts)
        if is_poison and self._skips:
            # A skipped event never blocks the consumer, so store no failure for it.
            self._skip(checkpoint, event, error)
            return True
        # Save the earlier events, so that the blocking event is the first after the saved offset.
        await context.offsets.save()
        context.controls.block_at(event.offset)
        failure = context.reporter.failed(event.offset, error, is_new=not self._is_noted)
        if not is_poison:
            await self._wait_before_next(event, error, attempts, failed_at)
            return False
        if not await self._give_up(checkpoint, event, error, failure):
            context.interrupt.stop()  # The saved offset may have changed, so subscribe again.
            return False
        return True

    async def _outwait_calls(self, event: StreamEvent, error: BaseException) -> bool:
        """Wait for a failed handler's threads and subprocesses. Return `False` on a shutdown."""
        context = self._context
        if context.calls.threads:
            self._note_running(event, error)
        while context.is_busy:
            if context.is_over:
                return False
            await asyncio.sleep(POLL_S)
        return True

    def _note_running(self, event: StreamEvent, error: BaseException) -> None:
        """Report a failure whose code runs on, so that it counts even if that code never ends."""
        context = self._context
        context.calls.log(
            _log.warning,
            "%s: the call for offset %d has failed or timed out; waiting for its thread",
            *(context.label, event.offset),
            extra=context.event("event.left_running", offset=event.offset),
        )
        context.reporter.failed(event.offset, error, is_running=True, is_new=not self._is_noted)
        self._is_noted = True

    def _was_cancelled(self, error: BaseException) -> bool:
        """Return whether the consumer cancelled the handler, in which case `error` is no failure.

        If it did, re-raise `error` if it is a `CancelledError`, and otherwise log it.
        """
        context = self._context
        if context.is_cut:
            if isinstance(error, asyncio.CancelledError):
                raise error
            context.calls.log(
                _log.warning,
                "%s: the handler raised while being cancelled",
                context.label,
                exc_info=error,
                extra=context.event("event.raised_late"),
            )
        return context.is_cut

    def _ending(
        self, attempts: int, errors: ErrorClassifier, error: BaseException | None
    ) -> Ending:
        """Return the current event's outcome if this attempt ends with `error`."""
        if self._context.is_cut:
            return RELEASED if self._context.is_stopping else LOST
        timed_out = self._call.has_timed_out
        if error is None and not (timed_out and self._call.is_async):
            return ACKED
        error = TimeoutError() if timed_out or error is None else error
        is_dead = errors.counts_if_answered(error) and self._is_poison(error, attempts)
        return Ending(outcome=Outcome.DEAD if is_dead else Outcome.RETRIED, timed_out=timed_out)

    def _is_poison(self, error: BaseException, attempts: int) -> bool:
        if isinstance(decisive(error), (Fail, CodecError)):
            return True
        return self._max_attempts is not None and attempts >= self._max_attempts

    async def _give_up(
        self,
        checkpoint: Checkpoint,
        event: StreamEvent,
        error: BaseException,
        failure: ConsumerFailure,
    ) -> bool:
        context, queue = self._context, self._dead_letter
        fields = {"offset": event.offset, "outcome": str(Outcome.DEAD)}
        if queue is not None:
            if not await self._move_to_queue(checkpoint, event, queue, failure):
                return False
            context.calls.log(
                _log.error,
                "%s: moved offset %d to queue %r",
                *(context.label, event.offset, queue),
                exc_info=error,
                extra=context.event("event.dead_lettered", queue=queue, **fields),
            )
        elif self._skips:
            self._skip(checkpoint, event, error)
        else:
            context.controls.forget_own_saves()  # Any process may take the lock now.
            context.reporter.stopped()
            context.calls.log(
                _log.error,
                "%s: stopped at offset %d; fix the function, or skip the event with "
                "`alkstore stream skip`",
                *(context.label, event.offset),
                exc_info=error,
                extra=context.event("consumer.stopped", **fields),
            )
            raise PoisonedEvent(context.keys.stream, context.keys.name, event.offset) from error
        return True

    def _skip(self, checkpoint: Checkpoint, event: StreamEvent, error: BaseException) -> None:
        context, offset = self._context, event.offset
        extra = context.event("event.skipped", offset=offset, outcome=str(Outcome.DEAD))
        text = "%s: skipping offset %d"
        context.calls.log(_log.error, text, context.label, offset, exc_info=error, extra=extra)
        context.offsets.skipped(checkpoint, event)

    async def _move_to_queue(
        self, checkpoint: Checkpoint, event: StreamEvent, queue: str, failure: ConsumerFailure
    ) -> bool:
        context, outage = self._context, Backoff()
        while True:
            try:
                is_moved = await self._call.dead_letter(checkpoint, event, queue, failure)
            except DatabaseError as error:
                self._refusals(error, event.offset, offset=event.offset)
                await context.back_off(outage.take())
                if not context.may_continue:
                    return False
            else:
                self._refusals.recovered()
                return is_moved

    async def _wait_before_next(
        self, event: StreamEvent, error: BaseException, attempts: int, failed_at: float
    ) -> None:
        context = self._context
        pause = min(2 ** min(attempts - 1, 6), LONGEST_PAUSE_S)
        if (delay := requested_delay(error, pause, (Retry,))) is not None:
            pause = delay
        context.calls.log(
            _log.warning,
            "%s: offset %d failed (attempt %d), retrying in %d s",
            *(context.label, event.offset, attempts, pause),
            exc_info=error,
            extra=context.event(
                "event.failed",
                offset=event.offset,
                attempt=attempts,
                outcome=str(Outcome.RETRIED),
                delay_s=pause,
            ),
        )
        await context.until_interrupted(context.store.sleep_until(failed_at + pause))


def _uncancel() -> None:
    """Reset this task's cancellation count.

    A leftover count would make task groups in the next handler call behave as if cancelled.
    """
    task = asyncio.current_task()
    while task is not None and task.uncancel():
        pass


async def _consume_cancellation() -> None:
    """Absorb the pending `CancelledError` if a handler cancelled its own task and then raised."""
    if is_cancelled():
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(0)
