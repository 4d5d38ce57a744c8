"""Run a handler for each event of a stream, in order."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import logging
from typing import TYPE_CHECKING, Final, Literal

from alkstore_core._attempts.exceptions import ClaimLost, Fail, PoisonedEvent, Retry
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
from alkstore_core._attempts.validation import check_options, check_stream
from alkstore_core._process.timers import Backoff, Retrier, until_stopped_or
from alkstore_core.errors import Closed, CodecError, NotSupported
from alkstore_core.stop import StopToken
from alkstore_core.support.current_lease import CURRENT_LEASE
from alkstore_core.support.durations import whole_seconds
from alkstore_core.support.logs import Events
from alkstore_core.support.names import check_label
from alkstore_core.support.outages import OutageLog, outages_of
from alkstore_core.support.shards import labelled
from alkstore_core.support.spawning import start_task
from alkstore_core.worker._loop.handlers import is_cancelled
from alkstore_core.worker._loop.runner import Runner, wakes_ended
from alkstore_core.worker._loop.streams.dispatch import EventCalls
from alkstore_core.worker._loop.streams.error_source import ErrorClassifier
from alkstore_core.worker._loop.streams.leases import Lease, lease_name
from alkstore_core.worker._loop.streams.offsets import Offsets
from alkstore_core.worker._loop.threads import Threads

if TYPE_CHECKING:
    from collections.abc import Iterable
    from datetime import timedelta

    from alkstore_core._attempts.handler_types import Handler, Middleware
    from alkstore_core._runtime.checkpoint import Checkpoint
    from alkstore_core.store import Store
    from alkstore_core.streams import StreamHandle
    from alkstore_core.values import StreamEvent

_log = logging.getLogger("alkstore_core.worker._streams.consumer")

LONGEST_PAUSE_S: Final = 60


class Consumer(Runner):
    """Runs `handler` for each event of a stream, in order, and saves the consumer's offset.

    Among consumers with the same name, in any process, one holds a lock of `lease` seconds and the
    others stand by. The handler is an `async def`, or a plain function that runs in a thread. Its
    annotations select its arguments: the payload as any type, the `StreamEvent`, the `Store` or a
    `TxHandle`.

    Without a `TxHandle`, the offset is saved every 100 events, every second and on shutdown, so
    events are handled at least once. With one, the handler must be async, and its writes commit
    together with the offset, exactly once.

    A failed event is retried after 1, 2, 4, … 60 s, or after the delay of a `Retry`, and later
    events wait. After `max_attempts` (unlimited by default), `Fail` or `CodecError`, `on_poison`
    applies: `"stop"` raises `PoisonedEvent`, and `"skip"` logs an error and continues. A
    `DatabaseError` may be an outage, so it counts as an attempt only if the previous try also
    raised one and the store accepted a test write after both.

    On shutdown the handler gets `grace` seconds. It is then cancelled and its event is delivered
    again later. If the handler is a plain function or ignores cancellation, the lock is not
    released, and the standby consumers take over when it expires.

    Raises:
        TypeError: The handler's signature is not supported, or an option has the wrong type.
        ValueError: `max_attempts` is below 1, `lease` is below 3, `grace` is negative, `on_poison`
            is unknown, or the stream belongs to another store.
        InvalidName, ReservedName: The stream or consumer name is not valid.

    """

    def __init__(
        self,
        store: Store,
        stream: str | StreamHandle,
        name: str,
        handler: Handler,
        *,
        max_attempts: int | None = None,
        on_poison: Literal["stop", "skip"] = "stop",
        lease: int | timedelta = 30,
        grace: float | timedelta | str = 30.0,
        middlewares: Iterable[Middleware[StreamEvent]] = (),
    ) -> None:
        super().__init__(store, grace)
        check_options(max_attempts=max_attempts, lease=lease, on_poison=on_poison)
        check_stream(store, stream)
        self._stream = store.stream(stream) if isinstance(stream, str) else stream
        self._name = check_label("consumer", name)
        self._event = Events(stream=self._stream.name, consumer=self._name)
        self._label = labelled(f"consumer {name!r} of stream {self._stream.name!r}")
        self._threads = Threads(f"alkstore-{self._stream.name}-{name}")
        self._call = EventCalls(
            store, self._stream, self._name, handler, self._threads, middlewares, self._check_uncut
        )
        self._max_attempts = max_attempts
        self._skips = on_poison == "skip"
        self._lease = Lease(
            store, lease_name("consumer", self._stream.name, name), whole_seconds(lease)
        )
        self._ended = StopToken()
        self._following: asyncio.Task[None] | None = None
        self._cut = False
        self._offsets = Offsets(store, self._stream, self._name, self._label, self._event)
        # The error of a handler may come from another database than the consumer's.
        extra, text = self._event("event.refused"), "%s: offset %d: %s"
        self._refusals = OutageLog(outages_of(store), _log, extra, text, self._label, optional=True)

    @property
    def name(self) -> str:
        """The consumer's name."""
        return self._name

    @property
    def stream(self) -> str:
        """The stream's name."""
        return self._stream.name

    @property
    def live(self) -> bool:
        """Whether this consumer is handling events rather than standing by."""
        return self._following is not None and not self._cut

    @property
    def lock(self) -> str:
        """The name of the lock that the active consumer holds."""
        return self._lease.name

    # -- standing by and leading ----------------------------------------------------------

    async def _work(self) -> None:
        self._start_helper(self._listen(), may_return=True)
        retrier = self._retrier(self._event("consumer.refused"), "database error")
        try:
            while not self._stopping:
                async with retrier:
                    await self._offsets.register()
                    # Do not take the lease while the thread of a cancelled handler is still
                    # processing an event.
                    if not self._threads.busy and await self._lease.take():
                        retrier.recovered()
                        await self._lead()
                    else:
                        # Wait until the lease's holder announces that it has released it. Also
                        # poll, in case the holder dies and its lease expires.
                        pause = self._lease.seconds / 3
                        await self._alarm.wait(self._store.mark() + pause)
        except (Closed, PoisonedEvent) as error:
            self._break(error)
        finally:
            self._threads.close()
            await self._lease.give_up()

    async def _lead(self) -> None:
        """Handle the stream's events for as long as this consumer holds the lease."""
        self._cut = False
        self._ended = StopToken()
        following = self._following = start_task(self._follow(self._ended))
        keeping = start_task(self._lease.keep())
        saving = start_task(self._offsets.save_in_time(), name="save offsets")
        saving.add_done_callback(self._supervise)
        if self._stopping:
            self._ended.stop()
        for task in (following, keeping):
            task.add_done_callback(lambda _: self._alarm.ring())
        try:
            while not following.done() and not self._leaving:
                if keeping.done() and not self._cut:
                    self._lose(following, keeping)
                await self._alarm.wait()
        finally:
            keeping.cancel()
            saving.remove_done_callback(self._supervise)
            saving.cancel()
            self._following = None
            if not following.done():
                _log.warning(
                    "%s: abandoning a handler that did not stop",
                    self._label,
                    extra=self._event("event.left_running"),
                )
            if self._threads.busy or not following.done():
                # The handler is still running, so let the lease expire instead of releasing it. Do
                # this before the next await: if we are cancelled there, `_work` would release the
                # lease.
                self._lease.leave()
        await self._offsets.save()
        await self._lease.give_up()
        if following.done() and not following.cancelled():
            following.result()

    def _lose(self, following: asyncio.Task[None], keeping: asyncio.Task[str]) -> None:
        error = keeping.exception()
        why = keeping.result() if error is None else f"{type(error).__name__}: {error}"
        extra = self._event("consumer.lock_lost", reason=why)
        _log.warning("%s: lost its lock (%s); standing by", self._label, why, extra=extra)
        self._cut = True
        following.cancel(ClaimLost(f"lost the lock of {self._label}: {why}"))

    def _halt(self) -> None:
        self._ended.stop()

    def _cut_all(self) -> None:
        if self._following is not None and not self._following.done():
            self._cut = True
            self._following.cancel("the grace period is over")

    async def _listen(self) -> None:
        """Wake this consumer when another one releases the lock."""
        text = "%s: cannot listen for new events, retrying: %s"
        outages, extra = outages_of(self._store), self._event("wakes.refused")
        # It needs the listening connection, which may fail while the database works.
        report = OutageLog(outages, _log, extra, text, self._label, optional=True)
        retrier = Retrier(report, fatal=(NotSupported,))
        # If the engine has no notifications, `_work` still polls the lock.
        with contextlib.suppress(NotSupported):
            while True:
                async with retrier, self._store.listen(self._lease.name) as wakes:
                    retrier.reset()
                    retrier.recovered()
                    while await wakes.recv() is not None:
                        self._alarm.ring()
                    raise wakes_ended(self._label)

    def _retrier(self, extra: dict[str, object], problem: str) -> Retrier:
        text = f"%s: {problem}, retrying: %s"
        report = OutageLog(outages_of(self._store), _log, extra, text, self._label)
        return Retrier(report, sleep=self._pause)

    async def _pause(self, seconds: float) -> None:
        # Sleep instead of waiting on `_alarm`. Releasing our own lease sends a notification that
        # rings the alarm, which would cut the backoff short.
        await until_stopped_or(self._ended, asyncio.sleep(seconds))

    # -- events ---------------------------------------------------------------------------

    async def _follow(self, ended: StopToken) -> None:
        CURRENT_LEASE.set(self._lease.id)
        self._offsets.reset()
        retrier = self._retrier(self._event("stream.refused"), "cannot read events")
        async with self._stream.subscribe(self._name, ended) as events:
            events._trims.records_loss = True  # noqa: SLF001 - both are part of core
            while (event := await retrier.call(events.recv)) is not None:
                checkpoint = events._checkpoint  # noqa: SLF001 - both are part of core
                # Check the lease before each event. If the process was suspended, the lease may
                # have expired without the renewal task having noticed yet.
                if self._is_over() or not await self._handle(checkpoint, event):
                    return
            if not self._stopping:
                raise wakes_ended(self._label)

    def _is_over(self) -> bool:
        return self._cut or self._stopping or not self._lease.live

    async def _handle(self, checkpoint: Checkpoint, event: StreamEvent) -> bool:
        """Retry an event until it is handled or skipped, and return `True`.

        Return `False` if the consumer stops or loses its lease first.
        """
        attempts = 0
        outage, errors = Backoff(), ErrorClassifier(self._offsets.can_be_saved)
        while True:
            _uncancel()
            number = attempts + 1
            ending_for = functools.partial(self._ending, number, errors)
            attempt_under_way.set(Attempt(number, self._name, ending_for))
            try:
                await self._call(checkpoint, event)
            except BaseException as error:  # `sys.exit` also counts as a failed attempt.
                if ends_the_loop(error, self._following):
                    raise
                await _consume_cancellation()
                if self._was_cancelled(error):
                    return False
                if await errors.counts(error, called=self._call.called):
                    # If the consumer's own store was closed, raise `Closed` instead of counting a
                    # failed attempt. Ask the store, because a `Closed` error from the handler could
                    # come from another store.
                    self._store.check()
                    attempts += 1
                    if self._is_poison(error, attempts):
                        self._poisoned(event, error)
                        self._offsets.skipped(checkpoint, event)
                        return True
                    await self._wait_before_next(event, error, attempts)
                else:
                    self._refusals(error, event.offset, exc_info=True, offset=event.offset)
                    await self._pause(outage.take())
            else:
                self._refusals.recovered()
                if self._call.in_tx:
                    self._offsets.reset()
                else:
                    await self._offsets.handled(checkpoint, event)
                return True
            if self._is_over():
                return False

    def _was_cancelled(self, error: BaseException) -> bool:
        """Return whether the consumer cancelled the handler, in which case `error` is no failure.

        If it did, re-raise `error` if it is a `CancelledError`, and otherwise log it.
        """
        if self._cut:
            if isinstance(error, asyncio.CancelledError):
                raise error
            _log.warning(
                "%s: the handler raised while being cancelled",
                self._label,
                exc_info=error,
                extra=self._event("event.raised_late"),
            )
        return self._cut

    def _check_uncut(self) -> None:
        """Raise if the handler returned after being cancelled: its work may be incomplete."""
        if self._cut:
            raise ClaimLost(f"the handler of {self._label} returned after it was cancelled")

    def _ending(
        self, attempts: int, errors: ErrorClassifier, error: BaseException | None
    ) -> Ending:
        """Return the current event's outcome if this attempt ends with `error`."""
        if self._cut:
            return RELEASED if self._stopping else LOST
        if error is None:
            return ACKED
        if errors.counts_if_answered(error) and self._is_poison(error, attempts):
            return Ending(outcome=Outcome.DEAD)
        return Ending(outcome=Outcome.RETRIED)

    def _is_poison(self, error: BaseException, attempts: int) -> bool:
        if isinstance(error, (Fail, CodecError)):
            return True
        return self._max_attempts is not None and attempts >= self._max_attempts

    def _poisoned(self, event: StreamEvent, error: BaseException) -> None:
        if not self._skips:
            raise PoisonedEvent(self._stream.name, self._name, event.offset) from error
        extra = self._event("event.skipped", offset=event.offset, outcome=str(Outcome.DEAD))
        _log.error("%s: skipping offset %d", self._label, event.offset, exc_info=error, extra=extra)

    async def _wait_before_next(
        self, event: StreamEvent, error: BaseException, attempts: int
    ) -> None:
        pause = min(2 ** min(attempts - 1, 6), LONGEST_PAUSE_S)
        if isinstance(error, Retry) and error.delay is not None:
            pause = max(error.delay, 0)
        _log.warning(
            "%s: offset %d failed (attempt %d), retrying in %d s",
            *(self._label, event.offset, attempts, pause),
            exc_info=error,
            extra=self._event(
                "event.failed",
                offset=event.offset,
                attempt=attempts,
                outcome=str(Outcome.RETRIED),
                delay_s=pause,
            ),
        )
        until = self._store.mark() + pause
        await until_stopped_or(self._ended, self._store.sleep_until(until))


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
