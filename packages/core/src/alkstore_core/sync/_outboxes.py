"""Outboxes for synchronous code."""

from __future__ import annotations

import contextlib
import inspect
from typing import TYPE_CHECKING, Any, Protocol, final

from alkstore_core._store.outboxes import log_failed_delivery
from alkstore_core.errors import DatabaseError
from alkstore_core.support.failed_writes import after_commits
from alkstore_core.sync._queues import SyncJobSource

if TYPE_CHECKING:
    from alkstore_core._blocking.bridge import Bridge
    from alkstore_core._store.outboxes import Outbox
    from alkstore_core.sync._jobs import SyncJobHandle
    from alkstore_core.values import EnqueueOpts


class SyncDelivery(Protocol):
    """A function that delivers a message. It must be idempotent: a message may repeat."""

    def __call__(self, job: SyncJobHandle, /) -> object:
        """Deliver the message. If this raises, the message is retried later."""


@final
class SyncOutbox:
    """The synchronous version of `Outbox`."""

    __slots__ = ("_backing", "_bridge", "_outbox")

    def __init__(self, bridge: Bridge, outbox: Outbox) -> None:
        self._bridge = bridge
        self._outbox = outbox
        self._backing = SyncJobSource(bridge, outbox.backing)

    @property
    def name(self) -> str:
        """The outbox's name."""
        return self._outbox.name

    @property
    def backing(self) -> SyncJobSource:
        """The queue that stores the messages. Use it for statistics and to manage dead messages."""
        return self._backing

    def enqueue(self, payload: Any, opts: EnqueueOpts | None = None) -> int:
        """Add a message, commit it and return its id."""
        return self._bridge.call(self._outbox.enqueue, payload, opts)

    @after_commits()
    def run_once(self, worker_id: str, delivery: SyncDelivery) -> bool:
        """Claim one message and try to deliver it. Return false if none was ready.

        `delivery` runs in the calling thread. Unless it settles the handle itself, the message is
        acknowledged if it returns and retried with backoff if it raises. Its error is logged.
        An interrupted delivery leaves the message claimed.

        Raises:
            InvalidName: The worker id is not valid.
            DatabaseError: The database failed, or `delivery` is async (the message is retried).
            Closed: The store is not open.

        """
        handle = self._backing.claim_one(worker_id)
        if handle is None:
            return False
        try:
            delivered = delivery(handle)
        except Exception as error:  # noqa: BLE001 - any failure is retried.
            with contextlib.suppress(Exception):  # A logging error must not prevent the retry.
                log_failed_delivery(self.name, handle.job, error, settled=handle.settled)
            if not handle.settled:
                handle.retry(error)
            return True
        if inspect.isawaitable(delivered):
            if inspect.iscoroutine(delivered):
                delivered.close()
            refusal = DatabaseError(
                f"delivery must be a plain function, but {delivery!r} returned an awaitable; "
                "the message will be retried"
            )
            if not handle.settled:
                handle.retry(refusal)
            raise refusal
        if not handle.settled:
            handle.ack()
        return True
