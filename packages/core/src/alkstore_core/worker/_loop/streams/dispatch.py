"""Call a consumer's handler for an event, optionally in a transaction that saves the offset."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._attempts.validation import checked_middlewares
from alkstore_core.transactions import TxHandle
from alkstore_core.values import StreamEvent
from alkstore_core.worker._loop.handlers import Callee, wrapped

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

    from alkstore_core._attempts.handler_types import Handler, Middleware
    from alkstore_core._runtime.checkpoint import Checkpoint
    from alkstore_core.store import Store
    from alkstore_core.streams import StreamHandle
    from alkstore_core.worker._loop.threads import Threads


class EventCalls:
    """Calls a consumer's handler for one event at a time.

    A handler with a `TxHandle` parameter runs in a transaction that also saves the event's offset.

    Raises:
        TypeError: The handler's signature is not supported, or `middlewares` is invalid.

    """

    def __init__(
        self,
        store: Store,
        stream: StreamHandle,
        name: str,
        handler: Handler,
        threads: Threads,
        middlewares: Iterable[Middleware[StreamEvent]],
        returned: Callable[[], None],
    ) -> None:
        """Prepare the calls.

        `returned` is called each time the handler returns. If it raises, the handler call fails.
        """
        self._store = store
        self._stream = stream.name
        self._name = name
        self._tx: TxHandle | None = None
        callee = Callee(
            handler,
            store,
            {StreamEvent: lambda event: event, TxHandle: lambda _: self._tx},
            lambda event: event,
        )
        self._call: Callable[[StreamEvent], Awaitable[object]] = wrapped(
            callee.call(threads), checked_middlewares(middlewares)
        )
        self._returned = returned
        self.in_tx: bool = TxHandle in callee.asked
        self.called: bool = False
        """Whether the last call reached the handler.

        False if the transaction failed before that, or if the event no longer needed handling.
        """

    async def __call__(self, checkpoint: Checkpoint, event: StreamEvent) -> None:
        """Call the handler, and commit if it runs in a transaction."""
        self.called = not self.in_tx
        await (self._call_in_tx(checkpoint, event) if self.in_tx else self._call_to_the_end(event))

    async def _call_to_the_end(self, event: StreamEvent) -> None:
        await self._call(event)
        self._returned()

    async def _call_in_tx(self, checkpoint: Checkpoint, event: StreamEvent) -> None:
        stream, name = self._stream, self._name
        async with self._store.transaction() as tx:
            async with tx._tx as session:  # noqa: SLF001 - both are part of core
                if await session.lock_offset(stream, name) >= event.offset:
                    checkpoint.committed(event)
                    return
                # Save the offset first, so that it is included if the handler commits by itself.
                if not await checkpoint.save_in(session, event):
                    return
            self._tx = tx
            self.called = True
            try:
                await self._call_to_the_end(event)
            finally:
                self._tx = None
        if not tx._tx.committed:  # noqa: SLF001 - internal to core.
            raise RuntimeError(
                f"the handler of consumer {name!r} of stream {stream!r} rolled its "
                "transaction back and returned, so the event was not handled; raise Retry or "
                "Fail instead"
            )
        checkpoint.committed(event)
