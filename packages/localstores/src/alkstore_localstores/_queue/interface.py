"""`Queue`: the interface shared by the local queue and the HTTP client."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, Self

from alkstore_core.support.durations import whole_seconds
from alkstore_localstores._queue.batches import ack_in_requests, send_in_requests
from alkstore_localstores._queue.messages import (
    AckOutcome,
    Payload,
    QueueMessage,
    QueueStats,
    SendOutcome,
    check_count,
    check_duration,
    check_receipt,
    check_single,
    json_payload,
    text_payload,
)

if TYPE_CHECKING:
    from collections.abc import Iterable
    from datetime import timedelta
    from types import TracebackType


class Queue(ABC):
    """An ordered message queue that delivers each message to one receiver at a time.

    A received message is leased (hidden) for 30 seconds, and is delivered again unless it is
    acknowledged. Changes are durable when a method returns. Tasks on the event loop that opened the
    queue can call its methods concurrently.
    """

    @abstractmethod
    async def open(self) -> None:
        """Open the queue."""

    @abstractmethod
    async def close(self) -> None:
        """Wait for pending operations and close the queue. Idempotent."""

    async def __aenter__(self) -> Self:
        await self.open()
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        await self.close()

    async def send(self, value: Any) -> None:
        """Send a JSON value. It can be received immediately.

        Raises:
            LocalStoreError: `INVALID_INPUT` if the value is not JSON; `BINDING_SETUP_FAILED` if its
                JSON exceeds 65,536 bytes; `QUEUE_OPERATION_FAILED` if the send failed or its
                outcome is unknown (the message says which).

        """
        await self.send_payload(json_payload(value))

    async def send_text(self, text: str) -> None:
        """Send a text message. It can be received immediately.

        Raises:
            LocalStoreError: as `send`.

        """
        await self.send_payload(text_payload(text))

    async def send_payload(self, payload: Payload) -> None:
        """Send a message that is already encoded.

        Raises:
            LocalStoreError: as `send`.

        """
        check_single(payload)
        await self._send(payload)

    async def send_batch(self, values: Iterable[Any]) -> list[SendOutcome]:
        """Send JSON values in order, ten per request, and return one outcome for each.

        A value that is not JSON, or not 1 to 65,536 bytes long, is rejected without affecting the
        others. If a request fails, its messages get the outcome `unknown` and the remaining
        requests are still sent.
        """
        return await send_in_requests(values, json_payload, self._send_many)

    async def send_batch_text(self, texts: Iterable[str]) -> list[SendOutcome]:
        """Send text messages in the same way as `send_batch`."""
        return await send_in_requests(texts, text_payload, self._send_many)

    async def send_payloads(self, payloads: Iterable[Payload]) -> list[SendOutcome]:
        """Send already encoded messages in the same way as `send_batch`."""
        return await send_in_requests(payloads, lambda payload: payload, self._send_many)

    async def receive(self, max_messages: int = 1) -> list[QueueMessage]:
        """Lease up to `max_messages` (1 to 10) messages for 30 seconds, oldest first.

        A message that cannot be decoded is logged once, skipped and left in the file.

        Raises:
            LocalStoreError: `BINDING_SETUP_FAILED` if `max_messages` is out of range;
                `QUEUE_OPERATION_FAILED` if the call failed or its outcome is unknown.

        """
        check_count(max_messages)
        return await self._receive(max_messages)

    async def ack(self, receipt: str) -> None:
        """Delete a received message. Do nothing if it is already deleted.

        This also works after the lease expires, until the message is received again.

        Raises:
            LocalStoreError: `QUEUE_OPERATION_FAILED` if the message has been delivered again with a
                new receipt, or the call failed.

        """
        check_receipt(receipt)
        await self._ack(receipt)

    async def ack_batch(self, receipts: Iterable[str]) -> list[AckOutcome]:
        """Acknowledge receipts, ten per request, and return one outcome for each."""
        return await ack_in_requests(receipts, self._ack_many)

    async def nack(self, receipt: str) -> None:
        """Make a received message available again now. Do nothing if it is deleted.

        Raises:
            LocalStoreError: as `ack`.

        """
        check_receipt(receipt)
        await self._nack(receipt)

    async def renew(self, receipt: str, duration_seconds: int | timedelta) -> None:
        """Set the lease to expire `duration_seconds` (1 to 600) from now, which can shorten it.

        Raises:
            LocalStoreError: `INVALID_INPUT` if the duration is out of range;
                `QUEUE_OPERATION_FAILED` if the lease has expired, the receipt is unknown or the
                call failed.

        """
        check_receipt(receipt)
        duration_seconds = whole_seconds(duration_seconds)
        check_duration(duration_seconds)
        await self._renew(receipt, duration_seconds)

    @abstractmethod
    async def purge(self) -> None:
        """Delete all messages, including leased ones.

        Raises:
            LocalStoreError: `QUEUE_OPERATION_FAILED` if the call failed or its outcome is unknown.

        """

    @abstractmethod
    async def stats(self) -> QueueStats:
        """Return the message counts by state.

        Raises:
            LocalStoreError: `QUEUE_OPERATION_FAILED` if the call failed.

        """

    @abstractmethod
    async def _send(self, payload: Payload) -> None: ...

    @abstractmethod
    async def _send_many(self, payloads: list[Payload]) -> list[SendOutcome]: ...

    @abstractmethod
    async def _receive(self, max_messages: int) -> list[QueueMessage]: ...

    @abstractmethod
    async def _ack(self, receipt: str) -> None: ...

    @abstractmethod
    async def _ack_many(self, receipts: list[str]) -> list[AckOutcome]: ...

    @abstractmethod
    async def _nack(self, receipt: str) -> None: ...

    @abstractmethod
    async def _renew(self, receipt: str, duration_seconds: int) -> None: ...
