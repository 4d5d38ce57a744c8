"""Call a consumer's handler for an event, optionally in a transaction that saves the offset."""

from __future__ import annotations

import asyncio
import functools
import math
from contextvars import copy_context
from typing import TYPE_CHECKING

from alkstore_core._attempts.exceptions import ClaimLost
from alkstore_core._attempts.validation import checked_middlewares
from alkstore_core._consumers.offsets import MovedError
from alkstore_core._state.consumers import may_mark_passed
from alkstore_core._store import requests
from alkstore_core._store.records import Records
from alkstore_core._store.transactions import TxHandle
from alkstore_core._worker.handlers import Callee, wrapped
from alkstore_core.spi.without_records import optional
from alkstore_core.support.coroutines import in_context
from alkstore_core.support.job_calls import CALLS, Calls
from alkstore_core.support.own_saves import OWN_SAVES
from alkstore_core.support.spawning import start_task
from alkstore_core.values import StreamEvent

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

    from alkstore_core._attempts.handler_types import Handler, Middleware
    from alkstore_core._consumers.context import ConsumerContext
    from alkstore_core._state.consumers import ConsumerFailure
    from alkstore_core._store.runtime.checkpoint import Checkpoint
    from alkstore_core.spi import Session


class EventCalls:
    """Calls a consumer's handler for one event at a time.

    A handler with a `TxHandle` parameter runs in a transaction that also saves the event's offset.

    Raises:
        TypeError: The handler's signature is not supported, or `middlewares` is invalid.

    """

    def __init__(
        self,
        context: ConsumerContext,
        handler: Handler,
        middlewares: Iterable[Middleware[StreamEvent]],
        timeout: float | None,
    ) -> None:
        self._context = context
        self._store = context.store
        self._timeout = timeout
        self.has_timed_out = False
        """Whether the handler's last call has exceeded the timeout."""
        self.on_overdue: Callable[[StreamEvent], None] = lambda _: None
        """Called when a synchronous handler runs on after its timeout."""
        self._tx: TxHandle | None = None
        callee = Callee(
            handler,
            context.store,
            {StreamEvent: lambda event: event, TxHandle: lambda _: self._tx},
            lambda event: event,
        )
        self._call: Callable[[StreamEvent], Awaitable[object]] = wrapped(
            callee.call(context.threads), checked_middlewares(middlewares)
        )
        self.is_async: bool = callee.is_async
        self.in_tx: bool = TxHandle in callee.asked
        self.called: bool = False
        """Whether the last call reached the handler.

        False if the transaction failed before that, or if the event no longer needed handling.
        """

    async def __call__(self, checkpoint: Checkpoint, event: StreamEvent) -> bool:
        """Call the handler, and commit if it runs in a transaction.

        Return `False` without calling the handler if an operator may have moved the consumer.
        """
        self.called, self.has_timed_out = not self.in_tx, False
        context = self._context
        context.controls.own_saves.has_read = False
        context.calls, context.hangs_at = Calls(), math.inf
        try:
            # A consumer's events share a task, so give each its own context variables.
            await in_context(copy_context(), self._call_in_context(checkpoint, event))
        except MovedError:
            return False
        except BaseException:
            context.calls.kill_processes()
            context.hangs_at = min(context.hangs_at, self._store.mark() + context.lease.seconds)
            raise
        if context.calls.threads or context.calls.processes:
            context.calls.disown()
        return True

    async def _call_in_context(self, checkpoint: Checkpoint, event: StreamEvent) -> None:
        # Do not track the saves of a handler with a `TxHandle`. Once its transaction has committed,
        # the event counts as handled, whatever the handler does next.
        OWN_SAVES.set(None if self.in_tx else self._context.controls.own_saves)
        CALLS.set((self._context.calls,))
        await (self._call_in_tx(checkpoint, event) if self.in_tx else self._call_once(event))

    async def dead_letter(
        self, checkpoint: Checkpoint, event: StreamEvent, queue: str, failure: ConsumerFailure
    ) -> bool:
        """Enqueue an event and save its offset atomically. Return false if neither was done."""
        origin = {
            "stream": event.stream,
            "consumer": self._context.keys.name,
            "offset": event.offset,
            "key": event.key,
            "headers": event.headers,
            "created_at": event.created_at,
            "attempts": failure.attempts,
            "error": failure.error,
            "traceback": failure.traceback,
        }
        records = Records(self._store)
        name, (fields,), spec, wake = requests.enqueue(queue, origin, None, records.runtime)
        # Insert the stored bytes, because the payload may be what could not be decoded.
        payload = b'{"payload":%b,%b' % (event.payload, fields.removeprefix(b"{"))
        advance: Callable[..., Awaitable[bool]] = self._advance
        if self._context.controls.unfinished is event:
            advance = functools.partial(
                self._pass_saved, writes_marker=await may_mark_passed(records)
            )
        try:
            async with records.transaction() as session:
                if is_new := await advance(session, checkpoint, event):
                    await session.insert_jobs(name, (payload,), spec, wake=wake)
        except MovedError:
            return False
        if is_new:
            checkpoint.committed(event)
        return is_new

    async def _advance(self, session: Session, checkpoint: Checkpoint, event: StreamEvent) -> bool:
        """Save an event's offset. Return `False` if it is saved already or the event is lost."""
        if await self._context.offsets.lock(session) >= event.offset:
            checkpoint.committed(event)
            return False
        return await checkpoint.save_in(session, event)

    async def _pass_saved(
        self, session: Session, checkpoint: Checkpoint, event: StreamEvent, *, writes_marker: bool
    ) -> bool:
        """Like `_advance`, for an event whose offset the handler has already saved.

        The offset cannot show that such an event was dead-lettered, so a marker record does.
        Without `writes_marker`, retrying a commit whose reply was lost can enqueue the event twice.
        """
        context, session = self._context, optional(session)
        if await context.controls.is_freed(
            session, event.offset, await context.offsets.lock(session)
        ):
            return False
        if (is_new := await checkpoint.save_in(session, event)) and writes_marker:
            await session.put_records([context.keys.passed_write(event.offset)])
        return is_new

    async def _call_once(self, event: StreamEvent) -> None:
        await (self._call(event) if self._timeout is None else self._call_in_time(event))
        if self._context.is_cut:  # The cancelled handler's work may be incomplete.
            raise ClaimLost(f"the handler of {self._context.label} returned after it was cancelled")

    async def _call_in_time(self, event: StreamEvent) -> None:
        """Call the handler, and raise `TimeoutError` if it exceeds the timeout.

        Only an async handler is cancelled. A synchronous one that still returns has succeeded.
        """
        limit, until = asyncio.timeout(None), self._store.mark() + (self._timeout or 0)

        async def expire() -> None:
            await self._store.sleep_until(until)  # The store may have a clock of its own.
            self.has_timed_out = True
            self._context.hangs_at = until + self._context.lease.seconds
            if self.is_async:
                limit.reschedule(0)
            else:
                self.on_overdue(event)

        try:
            async with limit:
                timer = start_task(expire())
                try:
                    await self._call(event)
                finally:
                    timer.cancel()
        except Exception as error:
            if not self.has_timed_out:
                raise
            # The traceback of the cancellation shows where an async handler was waiting.
            is_ours = type(error) is TimeoutError and self.is_async
            raise self.timeout_error() from ((error.__cause__ or error) if is_ours else error)
        if limit.expired():
            raise self.timeout_error()

    def timeout_error(self) -> TimeoutError:
        """Return the error of an attempt that has timed out."""
        return TimeoutError(f"the handler timed out after {self._timeout or 0:g} s")

    async def _call_in_tx(self, checkpoint: Checkpoint, event: StreamEvent) -> None:
        async with self._store.transaction() as tx:
            async with tx._tx as session:  # noqa: SLF001 - both are part of core
                # Save the offset first, so that it is included if the handler commits by itself.
                if not await self._advance(session, checkpoint, event):
                    return
            self._tx = tx
            self.called = True
            try:
                await self._call_once(event)
            finally:
                self._tx = None
        if not tx._tx.committed:  # noqa: SLF001 - internal to core.
            raise RuntimeError(
                f"the handler of {self._context.keys} rolled its transaction back and returned, "
                "so the event was not handled; raise Retry or Fail instead"
            )
        checkpoint.committed(event)
