"""Run a handler for each event of a stream, in order."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from typing import TYPE_CHECKING, Literal

from alkstore_core._attempts.exceptions import ClaimLost, PoisonedEvent
from alkstore_core._attempts.validation import check_options, check_stream
from alkstore_core._consumers.attempts import Attempts
from alkstore_core._consumers.context import ConsumerContext
from alkstore_core._consumers.dispatch import EventCalls
from alkstore_core._consumers.following import follow, wait_until_freed
from alkstore_core._state.consumers import may_mark_passed
from alkstore_core._store.process.timers import Retrier
from alkstore_core._store.records import Records
from alkstore_core._worker.reporting.activity import Activity
from alkstore_core._worker.reporting.reporter import reporting
from alkstore_core._worker.runner import Runner, wakes_ended
from alkstore_core.errors import Closed, NotSupported
from alkstore_core.support.durations import optional_seconds, whole_seconds
from alkstore_core.support.names import check_label, check_name
from alkstore_core.support.outages import OutageLog, outages_of
from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from datetime import timedelta

    from alkstore_core._attempts.handler_types import Handler, Middleware
    from alkstore_core._store.store import Store
    from alkstore_core._store.streams import StreamHandle
    from alkstore_core.stop import StopToken
    from alkstore_core.values import StreamEvent

_log = logging.getLogger("alkstore_core.worker.streams")


class Consumer(Runner):
    """Runs `handler` for each event of a stream, in order, and saves the consumer's offset.

    Among consumers with the same name, in any process, one holds a lock of `lease` seconds and the
    others stand by. The handler is an `async def`, or a plain function that runs in a thread. Its
    annotations select its arguments: the payload as any type, the `StreamEvent`, the `Store` or a
    `TxHandle`.

    Without a `TxHandle`, the offset is saved every 100 events, every second and on shutdown, so
    events are handled at least once. With one, the handler must be async, and its writes commit
    together with the offset, exactly once. A committed `save_offset_tx` is final too, unless the
    handler has first read or saved its offset: a later error or timeout is logged, and the event is
    not retried. If a final save is still uncommitted, the retry waits up to `lease` seconds for it.

    A failed event is retried after 1, 2, 4, … 60 s, or after the delay of a `Retry`, and later
    events wait. After `max_attempts` (unlimited by default), `Fail` or `CodecError`, `on_poison`
    applies: `"stop"` raises `PoisonedEvent`, and `"skip"` logs an error and continues. With
    `dead_letter`, the consumer instead enqueues the event in that queue and continues. A
    `DatabaseError` may be an outage, so it counts as an attempt only if the previous try also
    raised one and the store accepted a test write after both.

    A call that exceeds `timeout` seconds is a failed attempt. An async handler is cancelled. A
    plain function cannot be, so the consumer waits for it, and it succeeds if it returns.

    On shutdown the handler gets `grace` seconds. It is then cancelled and its event is delivered
    again later. If the handler is a plain function or ignores cancellation, the lock is kept
    while it runs, and the standby consumers take over when the lock then expires.

    Raises:
        TypeError: The handler's signature is not supported, or an option has the wrong type.
        ValueError: `max_attempts` is below 1, `lease` is below 3, `grace` is negative, `timeout` is
            not positive, `on_poison` is unknown or is `"skip"` with a `dead_letter`, or the stream
            belongs to another store.
        InvalidName, ReservedName: The stream, consumer or queue name is not valid.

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
        timeout: float | timedelta | str | None = None,
        dead_letter: str | None = None,
    ) -> None:
        super().__init__(store, grace)
        check_options(max_attempts=max_attempts, lease=lease, on_poison=on_poison, timeout=timeout)
        check_stream(store, stream)
        if dead_letter is not None and on_poison == "skip":
            raise ValueError(
                "on_poison='skip' drops a poisoned event and dead_letter keeps it; pass only one"
            )
        handle = store.stream(stream) if isinstance(stream, str) else stream
        context = ConsumerContext(
            store, handle, check_label("consumer", name), whole_seconds(lease)
        )
        self._consumer_context, self._lease, self._label = context, context.lease, context.label
        call = EventCalls(context, handler, middlewares, limit := optional_seconds(timeout))
        self._poll_s, self._timeout = self._lease.seconds / 3, limit
        if limit is not None and call.in_tx:
            self._lease.outlast(limit)
        self._event_attempts = Attempts(
            context=context,
            call=call,
            max_attempts=max_attempts,
            skips=on_poison == "skip",
            dead_letter=None if dead_letter is None else check_name("queue", dead_letter),
        )
        self.on_lease: Callable[[], None] = lambda: None
        """Called after `held_lease` has changed.

        :meta private:
        """
        self._lease.on_change = lambda: self.on_lease()  # noqa: PLW0108 - it is replaced later.
        self._is_poisoned = False
        self._has_led = False
        """Whether the consumer may have handled events since it last read the database's epoch."""
        self._has_other_work: Callable[[], bool] = lambda: False
        """Returns whether to keep running after a poisoned event, instead of raising from `run`."""

    @property
    def name(self) -> str:
        """The consumer's name."""
        return self._consumer_context.keys.name

    @property
    def stream(self) -> str:
        """The stream's name."""
        return self._consumer_context.keys.stream

    @property
    def live(self) -> bool:
        """Whether this consumer is handling events rather than standing by."""
        return self._consumer_context.task is not None and not self._consumer_context.is_cut

    @property
    def is_hung(self) -> bool:
        """Whether a call has run on for a whole lease after it has failed or timed out.

        :meta private:
        """
        context = self._consumer_context
        return context.is_busy and self._store.mark() > context.hangs_at

    @property
    def timeout(self) -> float | None:
        """The time limit of one call, in seconds.

        :meta private:
        """
        return self._timeout

    @property
    def held_lease(self) -> tuple[str, str, int, int] | None:
        """The name, owner, token and seconds of the lock, while it has to be renewed.

        :meta private:
        """
        return self._lease.held

    @property
    def lock(self) -> str:
        """The name of the lock that the active consumer holds."""
        return self._lease.name

    async def _serve(self, stop: StopToken, abort: StopToken) -> None:
        epochs = self._store._runtime.epochs  # noqa: SLF001 - internal to core.
        with epochs.reporting(lambda: [self._label] if self._has_led else []):
            await super()._serve(stop, abort)

    async def _work(self) -> None:
        context = self._consumer_context
        self._start_helper(self._listen(), may_return=True)
        self._start_helper(self._stay_listed(), may_return=True)
        # The retrier sleeps instead of waiting on `_alarm`. Releasing our own lease sends a
        # notification that rings the alarm, which would cut the backoff short.
        retrier = context.retrier(context.event("consumer.refused"), "database error")
        try:
            while not self._stopping:
                async with retrier:
                    await context.offsets.register()
                    if not context.is_busy and await self._lease.take():
                        retrier.recovered()
                        await self._lead_until_poisoned()
                    else:
                        # Wait until the lease's holder announces that it has released it. Also
                        # poll, in case the holder dies and its lease expires.
                        await self._alarm.wait(self._store.mark() + self._poll_s)
        except (Closed, PoisonedEvent) as error:
            self._break(error)
        finally:
            context.threads.close()
            await self._lease.give_up()

    async def _lead_until_poisoned(self) -> None:
        try:
            await self._consumer_context.offsets.read_epoch()
            self._has_led = True
            await self._lead()
        except PoisonedEvent:
            self._is_poisoned = True
            if not self._has_other_work():
                raise
        finally:
            self._consumer_context.begin()
        if self._is_poisoned:
            # The lease is free now, so that a process with new code can try the event.
            await wait_until_freed(self._consumer_context)
            self._consumer_context.begin()
            self._is_poisoned = False

    async def _lead(self) -> None:
        """Handle the stream's events for as long as this consumer holds the lease."""
        context = self._consumer_context
        context.is_cut = False
        self._lease.protect()
        following = context.task = start_task(follow(context, self._event_attempts))
        keeping = start_task(self._lease.keep())
        writers = (
            start_task(context.offsets.save_in_time(), name="save offsets"),
            start_task(context.reporter.write_in_time(), name="report state"),
        )
        for task in writers:
            task.add_done_callback(self._supervise)
        for each in (following, keeping):
            each.add_done_callback(lambda _: self._alarm.ring())
        try:
            while not following.done() and not self._leaving:
                if keeping.done() and not context.is_cut:
                    self._lose(following, keeping)
                await self._alarm.wait()
        finally:
            keeping.cancel()
            for task in writers:
                task.remove_done_callback(self._supervise)
                task.cancel()
            context.task = None
            if not following.done():
                context.left_task = following
                _log.warning(
                    "%s: abandoning a handler that did not stop",
                    self._label,
                    extra=context.event("event.left_running"),
                )
            if context.is_busy:
                # Do this before the next await: if we are cancelled there, `_work` would release
                # the lease while the handler is still running.
                self._lease.leave()
        if await context.offsets.save():
            self._has_led = not await context.offsets.read_epoch()
        await context.reporter.write()
        await self._lease.give_up()
        if following.done() and not following.cancelled():
            following.result()

    def _lose(self, following: asyncio.Task[None], keeping: asyncio.Task[str]) -> None:
        error = keeping.exception()
        why = keeping.result() if error is None else f"{type(error).__name__}: {error}"
        extra = self._consumer_context.event("consumer.lock_lost", reason=why)
        _log.warning("%s: lost its lock (%s); standing by", self._label, why, extra=extra)
        self._consumer_context.is_cut = True
        following.cancel(ClaimLost(f"lost the lock of {self._label}: {why}"))

    def _halt(self) -> None:
        self._consumer_context.halt()

    def _cut_all(self) -> None:
        if (following := self._consumer_context.task) is not None and not following.done():
            self._consumer_context.is_cut = True
            following.cancel("the grace period is over")

    async def _stay_listed(self) -> None:
        """List this consumer in its process's entry among the workers, if the store allows it."""
        with contextlib.suppress(Closed):
            records = Records(self._store)
            if records.are_supported and await Retrier().call(lambda: may_mark_passed(records)):
                activity = Activity.of_consumer(self.stream, self.name)
                async with reporting(self._store, activity, self._supervise):
                    await asyncio.Event().wait()

    async def _listen(self) -> None:
        """Wake this consumer when another one releases the lock, or an operator acts."""
        text = "%s: cannot listen for new events, retrying: %s"
        outages, extra = outages_of(self._store), self._consumer_context.event("wakes.refused")
        # The log is `optional`, because the listening connection can fail while queries work.
        report = OutageLog(outages, _log, extra, text, self._label, optional=True)
        retrier = Retrier(report, fatal=(NotSupported,))
        # If the engine has no notifications, the consumer still polls.
        with contextlib.suppress(NotSupported):
            while True:
                async with retrier, self._store.listen(self._lease.name) as wakes:
                    retrier.reset()
                    retrier.recovered()
                    while True:
                        # Check first, because a notification may have preceded the subscription.
                        self._alarm.ring()
                        self._consumer_context.controls.check_now()
                        if await wakes.recv() is None:
                            raise wakes_ended(self._label)
