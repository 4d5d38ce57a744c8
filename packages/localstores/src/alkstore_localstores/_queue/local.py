"""`LocalQueue`: a queue in one `localqueue.v1` file, for the one process that owns it."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Any

from alkstore_core.sql.op import Mode
from alkstore_localstores._queue import ops as queue_ops
from alkstore_localstores._queue.interface import Queue
from alkstore_localstores._queue.messages import ACKNOWLEDGED, SENT, AckOutcome, QueueStats
from alkstore_localstores._queue.ops import Handle, Receipt
from alkstore_localstores._storage.files import StoreFile
from alkstore_localstores._storage.formats import QUEUE

if TYPE_CHECKING:
    import os
    from collections.abc import Callable

    from alkstore_localstores._queue.messages import Payload, QueueMessage, SendOutcome
    from alkstore_localstores._queue.ops import Broken
    from alkstore_localstores._storage.drivers import DriverName
    from alkstore_localstores.errors import LocalStoreError

_log = logging.getLogger("alkstore_localstores")


class LocalQueue(Queue):
    """A queue stored in a file in `data_dir`. `open` creates the file if it is missing.

    Only one process may open the file, with any number of handles. Other processes connect to the
    queue server with `LocalHttpQueue`.
    """

    def __init__(
        self,
        data_dir: str | os.PathLike[str],
        *,
        driver: DriverName = "sqlite3",
        clock: Callable[[], int] | None = None,
    ) -> None:
        """Configure the queue. `clock` returns Unix milliseconds and defaults to the host's clock.

        Raises:
            LocalStoreError: the driver is unknown, or `data_dir` is not a path.

        """
        self._file = StoreFile(data_dir, QUEUE, driver=driver, clock=clock, merges=queue_ops.MERGES)
        # Maps the id of each undecodable message to the reason, so that it is logged once and then
        # skipped. Ids are never reused, so an entry cannot hide a newer message.
        self._broken: dict[int, str] = {}
        self._ordered = queue_ops.Ordered()

    @property
    def data_dir(self) -> str:
        """The directory that holds the file."""
        return self._file.data_dir

    async def open(self) -> None:
        """Open the file, creating it and its directory if they are missing.

        Raises:
            LocalStoreError: `BINDING_SETUP_FAILED` if the file has another format, is damaged or is
                in use; `LOCAL_FILESYSTEM_ERROR` if the directory cannot be used.

        """
        await self._file.open()

    async def close(self) -> None:
        """Wait for pending operations and close the file. Idempotent."""
        await self._file.close()
        self._ordered = queue_ops.Ordered()  # The file may be replaced before it is opened again.

    async def purge(self) -> None:
        """Delete all messages, including leased ones.

        Raises:
            LocalStoreError: `QUEUE_OPERATION_FAILED` if the call failed or its outcome is unknown.

        """
        await self._file.run(Mode.WRITE, queue_ops.purge)
        self._broken.clear()

    async def stats(self) -> QueueStats:
        """Return the message counts by state.

        Raises:
            LocalStoreError: `QUEUE_OPERATION_FAILED` if the call failed.

        """
        total, visible, in_flight = await self._file.run(Mode.READ, queue_ops.stats)
        return QueueStats(total, visible, in_flight, total - visible - in_flight)

    async def _send(self, payload: Payload) -> None:
        await self._file.run(Mode.WRITE, queue_ops.send, payload)

    async def _send_many(self, payloads: list[Payload]) -> list[SendOutcome]:
        await self._file.run(Mode.WRITE, queue_ops.send_many, payloads)
        return [SENT] * len(payloads)

    async def _receive(self, max_messages: int) -> list[QueueMessage]:
        found = await self._file.run(
            Mode.WRITE, queue_ops.receive, max_messages, self._broken, self._ordered
        )
        self._ordered = found.ordered
        for row in found.broken:
            self._report(row)
        return found.messages

    async def _ack(self, receipt: str) -> None:
        await self._settle(queue_ops.ack, receipt)

    async def _ack_many(self, receipts: list[str]) -> list[AckOutcome]:
        handles = [Handle.parse(receipt) for receipt in receipts]
        found = await self._file.run(Mode.WRITE, queue_ops.ack_many, handles)
        outcomes = []
        for receipt, what in zip(receipts, found, strict=True):
            if what is Receipt.STALE:
                error = self._stale(receipt)
                outcomes.append(AckOutcome("failed", error.code, error.message))
            else:
                outcomes.append(ACKNOWLEDGED)
        return outcomes

    async def _nack(self, receipt: str) -> None:
        await self._settle(queue_ops.nack, receipt)

    async def _renew(self, receipt: str, duration_seconds: int) -> None:
        handle = Handle.parse(receipt)
        renewed = handle is not None and await self._file.run(
            Mode.URGENT, queue_ops.renew, handle, duration_seconds
        )
        if not renewed:
            raise self._file.failed(
                f"cannot renew receipt {receipt!r}: its lease has expired or the receipt is not "
                "recognized",
                context={"receipt": receipt},
                hint="receive the message again",
            )

    async def _settle(self, op: Callable[[Handle], Any], receipt: str) -> None:
        handle = Handle.parse(receipt)
        # A malformed receipt cannot match any message, so treat the message as already deleted.
        if handle is None:
            return
        if await self._file.run(Mode.WRITE, op, handle) is Receipt.STALE:
            raise self._stale(receipt)

    def _stale(self, receipt: str) -> LocalStoreError:
        return self._file.failed(
            f"receipt {receipt!r} is stale: it does not match the message's current delivery",
            context={"receipt": receipt},
            hint="leave the message to the consumer that receives it next or holds it now",
        )

    def _report(self, row: Broken) -> None:
        if row.id not in self._broken:
            self._broken[row.id] = row.reason
            _log.warning(
                "message %d in %s cannot be decoded and is skipped: %s",
                row.id,
                self._file.path,
                row.reason,
            )
