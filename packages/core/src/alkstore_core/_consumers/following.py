"""Handle a stream's events and operators' actions while this process holds the consumer's lock."""

from __future__ import annotations

import contextlib
import logging
from typing import TYPE_CHECKING, Final

from alkstore_core._consumers.error_source import ErrorClassifier
from alkstore_core._state.consumers import past_the_end, report_in
from alkstore_core._store.process.timers import Backoff
from alkstore_core._store.records import OptionalRecords
from alkstore_core._worker.runner import wakes_ended
from alkstore_core.errors import DatabaseError
from alkstore_core.support.spawning import start_task
from alkstore_core.support.transaction_hints import CURRENT_LEASE

if TYPE_CHECKING:
    from collections.abc import Generator

    from alkstore_core._consumers.attempts import Attempts
    from alkstore_core._consumers.context import ConsumerContext
    from alkstore_core._state.consumers import Pause
    from alkstore_core.spi import StoredRecord

_log = logging.getLogger("alkstore_core.worker.streams")

STOP_CHECK_S: Final = 10


async def follow(context: ConsumerContext, attempts: Attempts) -> None:
    """Handle events, or stay paused, until the consumer has to give up its lock.

    A paused consumer keeps the lock, so that no standby takes over.
    """
    CURRENT_LEASE.set(context.lease.id)
    context.offsets.reset()
    context.controls.forget_own_saves()
    was_paused = False
    while not context.is_over:
        context.begin()
        await _start(context)
        pause = context.controls.pause
        if pause is not None and not was_paused:
            _log.info("%s: paused", context.label, extra=context.event("consumer.paused"))
        elif pause is None and was_paused:
            _log.info("%s: resumed", context.label, extra=context.event("consumer.resumed"))
        was_paused = pause is not None
        with _watching(context):
            if pause is not None:
                await _stay_paused(context, pause)
            else:
                await _consume(context, attempts)
        await _save(context)


async def wait_until_freed(context: ConsumerContext) -> None:
    """Wait without the lock until the poisoned event is passed, or an operator acts."""
    interrupt, store = context.begin(), context.store
    with _watching(context):
        while not interrupt.stopped:
            await context.until_interrupted(store.sleep_until(store.mark() + STOP_CHECK_S))
            with contextlib.suppress(DatabaseError):
                if not interrupt.stopped:
                    await _repeat_stop(context)


async def _repeat_stop(context: ConsumerContext) -> None:
    """Store the consumer's "stopped" state again if the stored report does not have it.

    The first write may have failed in an outage, or another process may have overwritten the report
    and then exited.
    """
    report = report_in(await OptionalRecords(context.store).get(context.keys.report))
    if report is None or report.state != "stopped":
        try:
            if await context.lease.take() and not await context.controls.must_restart():
                context.reporter.stopped()
                await context.reporter.write()
        finally:
            await context.lease.give_up()


async def _stay_paused(context: ConsumerContext, pause: Pause) -> None:
    context.reporter.paused(pause)
    await context.interrupt.wait()


@contextlib.contextmanager
def _watching(context: ConsumerContext) -> Generator[None]:
    """Interrupt the consumer when an operator acts."""
    interrupt, watching = context.interrupt, start_task(context.controls.until_changed())
    watching.add_done_callback(lambda _: interrupt.stop())
    try:
        yield
    finally:
        error = None if watching.cancel() or watching.cancelled() else watching.exception()
    if error is not None:
        raise error


async def _start(context: ConsumerContext) -> None:
    """Load the consumer's pause and its last report, and report that this process runs it."""
    keys, stored = context.keys, await _read_records(context)
    context.controls.start_from(stored.get(keys.control))
    if context.controls.pause is not None:
        # An operator may have removed the consumer. Without a saved offset, the tools could neither
        # list nor resume it.
        await context.offsets.register(again=True)
    report, now = report_in(stored.get(keys.report)), await context.store.now()
    context.reporter.start_from(report, now)


async def _read_records(context: ConsumerContext) -> dict[str, StoredRecord]:
    """Read the consumer's records. Return none if only this read fails, not the database."""
    session, keys = OptionalRecords(context.store).reader(), context.keys
    errors = ErrorClassifier(context.offsets.can_be_saved)
    while True:
        try:
            found = await session.get_records((keys.control, keys.report))
        except DatabaseError as error:
            # The database role may have rights to the streams but not to the records. Never
            # continue without the records while paused, because that would end the pause.
            if context.controls.pause is None and await errors.counts(error, called=True):
                context.controls.outage(error)
                return {}
            if not errors.counts_if_answered(error):
                raise
        else:
            return {each.key: each for each in found}


async def _consume(context: ConsumerContext, attempts: Attempts) -> None:
    """Handle the events after the saved offset, until the consumer is interrupted."""
    retrier = context.retrier(context.event("stream.refused"), "cannot read events")
    async with context.stream.subscribe(context.keys.name, context.interrupt) as events:
        events._trims.records_loss = True  # noqa: SLF001 - both are part of core
        saved = events._start  # noqa: SLF001
        resumed = await context.controls.event_to_resume(saved)
        await _check_start(context, resumed.offset - 1 if resumed else saved)
        # Skip the retrier if the next event is already loaded. That call cannot fail, and the
        # retrier would be a large part of the cost per event.
        while event := resumed or await (
            events.recv() if events._is_loaded else retrier.call(events.recv)  # noqa: SLF001
        ):
            checkpoint = context.controls.checkpoint = events._checkpoint  # noqa: SLF001
            if context.reporter.must_write_before_handler:
                await context.reporter.wait_for_write()
            if context.reporter.blocked_at == event.offset:
                # The event has failed before, so an operator may have skipped it since it was read.
                context.controls.block_at(event.offset)
                if await context.controls.must_restart():
                    return
            if not context.may_continue or not await attempts.handle(checkpoint, event):
                return
            resumed = context.controls.unfinished = None
            context.controls.block_at(None)
            context.reporter.advanced(event.offset)
        if not context.interrupt.stopped:
            raise wakes_ended(context.label)


async def _check_start(context: ConsumerContext, saved: int) -> None:
    """Forget a failure whose event was passed or trimmed, and warn of an offset past the end."""
    context.reporter.passed(saved)
    if (offset := context.reporter.blocked_at) is not None:
        found = await context.stream.read_since(offset - 1, 1)
        if all(event.offset != offset for event in found):
            context.reporter.passed(offset)
    if await past_the_end(OptionalRecords(context.store).reader(), [saved]):
        _log.warning(
            "%s skips new events, because its saved offset %d is past the end; correct it with "
            "`alkstore stream move`",
            *(context.label, saved),
            extra=context.event("consumer.ahead", offset=saved),
        )


async def _save(context: ConsumerContext) -> None:
    """Save the offset before a restart or pause. Keep retrying unless the consumer must stop."""
    outage = Backoff()
    context.begin()
    while not context.is_over and not await context.offsets.save():
        await context.back_off(outage.take())
    if not context.is_over:
        await context.reporter.write()
