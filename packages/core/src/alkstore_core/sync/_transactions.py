"""Transactions for synchronous code."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any, Generic, Self, TypeVar

from alkstore_core._store.handles import BlockingTx
from alkstore_core._store.queues import unwrapped
from alkstore_core._store.runtime.transaction import ended_error
from alkstore_core._store.transactions import TxHandle, roll_back
from alkstore_core.errors import DatabaseError
from alkstore_core.sync._iterables import collected

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable
    from types import TracebackType

    from alkstore_core._blocking.bridge import Bridge
    from alkstore_core._store.transactions import Transaction
    from alkstore_core.sync._queues import SyncQueue
    from alkstore_core.values import EnqueueOpts, Job, StreamEvent

T = TypeVar("T")
H_co = TypeVar("H_co", bound=TxHandle, covariant=True)


class SyncTxHandle(BlockingTx, Generic[H_co]):
    """The synchronous version of `TxHandle`. Its calls take effect together at `commit`.

    Unless committed, it rolls back when its `with` block ends or it is garbage collected. Calls
    from several threads run one at a time.
    """

    __slots__ = ("_bridge", "_entered", "_held")

    def __init__(self, bridge: Bridge, tx: H_co) -> None:
        self._bridge = bridge.pinned()
        self._held: H_co | None = tx
        self._entered: Self | None = None

    def call(self, f: Callable[[H_co], Awaitable[T]]) -> T:
        """Await `f` with the asynchronous handle on the store's loop, and return its result.

        On a SQL store: `tx.call(lambda tx: tx.connection.execute(insert(orders)))`.
        """
        return self._bridge.call(_apply, f, self._tx)

    def commit(self) -> None:
        """Commit the transaction and notify subscribers. The handle cannot be used again.

        An interruption such as `KeyboardInterrupt` is raised only after the commit has ended. If
        the commit had not begun, the transaction is rolled back first.
        """
        self._bridge.finish(self._tx.commit, self._tx.rollback)

    def rollback(self) -> None:
        """Roll back the transaction, unless it has already ended."""
        if self._held is not None:
            self._bridge.finish(self._held.rollback, self._held.rollback)

    def enqueue_tx(
        self, queue: str | SyncQueue, payload: Any, opts: EnqueueOpts | None = None
    ) -> int:
        """Enqueue a job in this transaction and return its id."""
        return self._bridge.call(self._tx.enqueue_tx, unwrapped(queue), payload, opts)

    def enqueue_many_tx(
        self, queue: str | SyncQueue, payloads: Iterable[Any], opts: EnqueueOpts | None = None
    ) -> list[int]:
        """Enqueue jobs in one round trip and return their ids in input order."""
        return self._bridge.call(
            self._tx.enqueue_many_tx, unwrapped(queue), collected(payloads), opts
        )

    def outbox_enqueue_tx(self, outbox: str, payload: Any, opts: EnqueueOpts | None = None) -> int:
        """Add a message to an outbox in this transaction and return its id."""
        return self._bridge.call(self._tx.outbox_enqueue_tx, outbox, payload, opts)

    def publish_tx(self, stream: str, payload: Any, headers: dict[str, str] | None = None) -> int:
        """Publish an event in this transaction and return its offset."""
        return self._bridge.call(self._tx.publish_tx, stream, payload, headers)

    def publish_with_key_tx(
        self, stream: str, key: str | None, payload: Any, headers: dict[str, str] | None = None
    ) -> int:
        """Publish an event with a key for its readers. The key does not affect ordering."""
        return self._bridge.call(self._tx.publish_with_key_tx, stream, key, payload, headers)

    def publish_many_tx(self, stream: str, payloads: Iterable[Any]) -> list[int]:
        """Publish events in one round trip and return their offsets in input order."""
        return self._bridge.call(self._tx.publish_many_tx, stream, collected(payloads))

    def notify_tx(self, channel: str, payload: Any = None) -> None:
        """Wake a channel's listeners if this transaction commits."""
        self._bridge.call(self._tx.notify_tx, channel, payload)

    def save_offset_tx(self, stream: str, consumer: str, offset: int) -> None:
        """Save a consumer's offset in this transaction. It never moves backward."""
        self._bridge.call(self._tx.save_offset_tx, stream, consumer, offset)

    def get_job_tx(self, queue: str | SyncQueue, job_id: int) -> Job | None:
        """Return a live or dead job of this queue, or `None`."""
        return self._bridge.call(self._tx.get_job_tx, unwrapped(queue), job_id)

    def get_offset_tx(self, stream: str, consumer: str) -> int:
        """Return the consumer's saved offset, or 0 if it has none."""
        return self._bridge.call(self._tx.get_offset_tx, stream, consumer)

    def read_since_tx(self, stream: str, offset: int, limit: int) -> list[StreamEvent]:
        """Return up to `limit` events after `offset`, in order."""
        return self._bridge.call(self._tx.read_since_tx, stream, offset, limit)

    def read_from_consumer_tx(self, stream: str, consumer: str, limit: int) -> list[StreamEvent]:
        """Return up to `limit` events after the consumer's saved offset, in order."""
        return self._bridge.call(self._tx.read_from_consumer_tx, stream, consumer, limit)

    def __enter__(self) -> Self:
        # Return a second handle for the `as` variable, so that only the `with` statement refers to
        # `self`. Then `self.__del__` runs as soon as the block ends, and can roll back the
        # transaction if `__exit__` was interrupted.
        self._entered = type(self)(self._bridge, self._tx)
        return self._entered

    def __exit__(
        self,
        exc_type: type[BaseException] | None,
        exc: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        if self._held is not None:
            leave = functools.partial(roll_back, self._held, exc)
            self._bridge.finish(leave, self._held.rollback)
        self._entered = None

    def __del__(self) -> None:
        # A `KeyboardInterrupt` on entry to `__exit__` skips the rollback. The caller may still hold
        # the handle from `__enter__`, so clear that handle's reference to the transaction. The
        # transaction rolls back once nothing refers to it.
        if self._entered is not None:
            self._entered._held = None  # noqa: SLF001 - another of this class.

    @property
    def _tx(self) -> H_co:
        if self._held is None:
            kind, text = ended_error("dropped")
            raise kind(text)
        return self._held


class SyncTransaction(Generic[H_co]):
    """A context manager that commits on success and rolls back on an exception.

    An interrupted commit takes full effect or none, and ends the transaction either way.
    """

    __slots__ = ("_bridge", "_entered", "_transaction")

    def __init__(self, bridge: Bridge, transaction: Transaction[H_co]) -> None:
        self._bridge = bridge.pinned()
        self._transaction = transaction
        self._entered: tuple[H_co, SyncTxHandle[H_co]] | None = None

    def __enter__(self) -> SyncTxHandle[H_co]:
        bridge, transaction = self._bridge, self._transaction

        async def undo(_: object) -> None:
            await transaction.__aexit__(KeyboardInterrupt, KeyboardInterrupt(), None)

        self._entered = bridge.take(
            transaction.__aenter__,
            undo,
            lambda tx: (tx, SyncTxHandle(bridge, tx)),  # type: ignore[misc]
        )
        return self._entered[1]

    def __exit__(
        self,
        exc_type: type[BaseException] | None,
        exc: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        if self._entered is None:
            raise DatabaseError("cannot exit a transaction block that was not entered")
        leave = functools.partial(self._transaction.__aexit__, exc_type, exc, None)
        tx = self._entered[0]
        try:
            self._bridge.finish(leave, lambda: tx.rollback())  # noqa: PLW0108 - a joined handle has no `rollback`.
        except Exception:
            self._entered = None
            raise
        self._entered = None

    def __del__(self) -> None:
        # Roll back if `__exit__` was interrupted; see `SyncTxHandle.__del__`.
        if self._entered is not None:
            self._entered[1]._held = None  # noqa: SLF001


async def _apply(f: Callable[[H_co], Awaitable[T]], tx: H_co) -> T:  # type: ignore[misc]
    return await f(tx)
