"""The synchronous store."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Generic, ParamSpec, Protocol, Self, TypeVar, cast

from alkstore_core._blocking.bridge import Bridge
from alkstore_core._blocking.portal import is_on_portal
from alkstore_core._store.opener import Opener
from alkstore_core._store.store import Store
from alkstore_core._store.transactions import TxHandle
from alkstore_core.sync._locks import SyncLock
from alkstore_core.sync._outboxes import SyncOutbox
from alkstore_core.sync._queues import SyncQueue
from alkstore_core.sync._receivers import attached_wakes
from alkstore_core.sync._streams import SyncStreamHandle
from alkstore_core.sync._transactions import SyncTransaction, SyncTxHandle
from alkstore_core.sync._workers import run_until_stopped

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable
    from datetime import timedelta
    from types import TracebackType

    from alkstore_core._store.locks import Lock
    from alkstore_core._store.transactions import BeginTx, Transaction
    from alkstore_core._worker.runner import Runner
    from alkstore_core.stop import StopToken
    from alkstore_core.sync._receivers import SyncWakeReceiver
    from alkstore_core.sync._workers import Application
    from alkstore_core.values import Finding, LockInfo, QueueOpts, Schedule, ScheduleOpts

P = ParamSpec("P")
T = TypeVar("T")
J = TypeVar("J")
J_co = TypeVar("J_co", covariant=True)
H = TypeVar("H", bound=TxHandle)
H_co = TypeVar("H_co", bound=TxHandle, covariant=True)
AnyStore = TypeVar("AnyStore", bound=Store)
S_co = TypeVar("S_co", covariant=True)


class Begins(Protocol[H_co]):
    """A store whose transaction handles have the type `H_co`."""

    def begin_tx(self) -> BeginTx[H_co]:
        """See `Store.begin_tx`."""

    def transaction(self) -> Transaction[H_co]:
        """See `Store.transaction`."""


class Joins(Protocol[J_co]):
    """A store that has `join`, as SQL stores do."""

    @property
    def join(self) -> J_co:
        """See `SqlStore.join`."""


class SyncStore(Generic[S_co]):
    """A store for synchronous code: `with SyncStore(SqliteStore("app.db")) as store`.

    Methods behave like those of `Store`. Any thread may call them, even one with a running event
    loop. They run on one background loop that all synchronous stores of the process share.

    An interruption such as `KeyboardInterrupt` cancels the call, and is raised once the call has
    taken full effect or none. A store that is still open is closed at interpreter exit. In a forked
    child, a Postgres store made from a URL reconnects on first use; any other raises
    `DatabaseError`, so open it after the fork.
    """

    def __init__(self: SyncStore[AnyStore], store: AnyStore) -> None:
        """Take ownership of a store that has not been opened."""
        if not isinstance(store, Store):
            raise TypeError(
                "SyncStore wraps a store, such as the result of open_store(url), not a "
                f"{type(store).__name__}"
            )
        self._wrapped: S_co = store
        self._store: Store = store
        self._bridge = Bridge(store)
        self._opener = Opener(store, self._bridge.open)

    @property
    def wrapped(self) -> S_co:
        """The asynchronous store, for example for `Worker(store.wrapped, …)`.

        Run its coroutines only through `call`.
        """
        return self._wrapped

    def call(self, function: Callable[P, Awaitable[T]], *args: P.args, **kwargs: P.kwargs) -> T:
        """Run an async function on the store's event loop and return its result.

        For example: `store.call(overview, store.wrapped)`. The function must not block or call a
        `SyncStore`.
        """
        return self._bridge.call(function, *args, **kwargs)

    def open(self) -> None:
        """Open the store unless it is already open. A failed call can be retried.

        Raises:
            Closed: The store has been closed; create a new one.

        """
        self._bridge.open()

    def close(self) -> None:
        """End all receivers, roll back open transactions and close the connections."""
        self._bridge.close()

    @property
    def is_open(self) -> bool:
        """Whether the store is open. Safe to read from any thread."""
        return self._store.is_open

    def __enter__(self) -> Self:
        self.open()
        return self

    def __exit__(
        self,
        exc_type: type[BaseException] | None,
        exc: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self.close()

    # -- queues, streams, outboxes, notifications and locks -------------------------------

    def queue(self, name: str, opts: QueueOpts | None = None) -> SyncQueue:
        """Return a queue handle that copies `opts` onto the jobs it enqueues."""
        return SyncQueue(self._bridge, self._store.queue(name, opts))

    def stream(self, name: str) -> SyncStreamHandle:
        """Return the handle of a stream."""
        return SyncStreamHandle(self._bridge, self._store.stream(name))

    def outbox(self, name: str) -> SyncOutbox:
        """Return the handle of an outbox."""
        return SyncOutbox(self._bridge, self._store.outbox(name))

    def notify(self, channel: str, payload: Any = None) -> None:
        """Wake a channel's current listeners. Later listeners do not receive it."""
        self._bridge.call(self._store.notify, channel, payload)

    def listen(self, channel: str, stop: StopToken | None = None) -> SyncWakeReceiver:
        """Subscribe to a channel until `stop` is set. Use the receiver in `with`, or `close` it."""
        return attached_wakes(self._bridge, self._store.listen(channel, stop))

    def try_lock(self, name: str, owner: str, ttl: int | timedelta) -> SyncLock | None:
        """Acquire a lock for `ttl` seconds, or return `None` if another owner holds it.

        The current owner gets its existing lease; call `renew` to extend it.
        """
        bridge, store = self._bridge, self._store

        async def unseen(lock: Lock | None) -> None:
            if lock is not None:
                await lock.release()

        return bridge.take(
            lambda: store.try_lock(name, owner, ttl),
            unseen,
            lambda lock: None if lock is None else SyncLock(bridge, lock),
        )

    # -- transactions ---------------------------------------------------------------------

    def begin_tx(self: SyncStore[Begins[H]]) -> SyncTxHandle[H]:
        """Begin a transaction. A `with` block rolls it back unless it was committed."""
        bridge, begins = self._bridge, self._wrapped

        async def begin() -> H:
            return await begins.begin_tx()

        return bridge.take(begin, lambda tx: tx.rollback(), lambda tx: SyncTxHandle(bridge, tx))

    def transaction(self: SyncStore[Begins[H]]) -> SyncTransaction[H]:
        """Return a context manager that commits on success and rolls back on an exception."""
        return SyncTransaction(self._bridge, self._wrapped.transaction())

    def with_tx(self: SyncStore[Begins[H]], f: Callable[[SyncTxHandle[H]], T]) -> T:
        """Call `f` in a transaction, commit and return its result. Roll back if it raises."""
        with self.transaction() as tx:
            return f(tx)

    @property
    def join(self: SyncStore[Joins[J]]) -> J:
        """The wrapped store's `join`, which makes `*_tx` calls in a transaction that you opened.

        The calls run in your thread, on your connection. Only a `SqlStore` supports `join`.
        """
        if self._bridge.is_due_to_open():
            if self._opener.opens_on_join and not is_on_portal():
                return cast("J", self._opener.join)
            self._bridge.open()
        return self._wrapped.join

    # -- schedules and workers ------------------------------------------------------------

    def schedule(
        self, name: str, spec: str, queue: str, payload: Any, opts: ScheduleOpts | None = None
    ) -> Schedule:
        """Create or update a schedule. `spec` is `@every <n><unit>` with s, m, h or d."""
        return self._bridge.call(self._store.schedule, name, spec, queue, payload, opts)

    def unschedule(self, name: str) -> bool:
        """Delete a schedule and return whether it existed."""
        return self._bridge.call(self._store.unschedule, name)

    def run_schedules(self, stop: StopToken) -> None:
        """Enqueue scheduled jobs until `stop`. If several callers run this, only one is active."""
        self._bridge.call(self._store.run_schedules, stop)

    def run(
        self,
        *work: Application | Runner,
        schedules: bool = True,
        stop: StopToken | None = None,
        signals: bool = True,
    ) -> None:
        """Run an `App`, or workers and consumers built on `wrapped`, until `stop`.

        With `signals`, in the main thread, SIGTERM or SIGINT starts a graceful shutdown and a
        second signal ends the grace period. Plain handlers run in threads and may use this store.
        Async handlers run on its event loop.

        Raises:
            ValueError: There is nothing to run.
            Closed: The store is not open.
            PoisonedEvent: A consumer stopped at an event.
            BaseExceptionGroup: Several workers or consumers failed.

        """
        run_until_stopped(
            self._bridge, self._store, work, schedules=schedules, stop=stop, signals=signals
        )

    # -- time -----------------------------------------------------------------------------

    def now(self) -> int:
        """Return the Unix time, in seconds, that the store uses for timestamps and deadlines."""
        return self._bridge.call(self._store.now)

    # -- inspection -----------------------------------------------------------------------

    def schedules(self) -> list[Schedule]:
        """List all schedules, sorted by name."""
        return self._bridge.call(self._store.schedules)

    def queues(self) -> list[str]:
        """Return the sorted names of queues with live or dead jobs, excluding outboxes."""
        return self._bridge.call(self._store.queues)

    def outboxes(self) -> list[str]:
        """Return the sorted names of outboxes with live or dead messages."""
        return self._bridge.call(self._store.outboxes)

    def streams(self) -> list[str]:
        """Return the sorted names of streams with events or saved offsets."""
        return self._bridge.call(self._store.streams)

    def locks(self) -> list[LockInfo]:
        """List the held locks, including the scheduler's, sorted by name."""
        return self._bridge.call(self._store.locks)

    def diagnose(self) -> list[Finding]:
        """Check the database and return any problems found."""
        return self._bridge.call(self._store.diagnose)
