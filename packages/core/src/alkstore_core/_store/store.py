"""The store, an application's entry point."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Self, TypeVar

from alkstore_core._store import requests, scheduler
from alkstore_core._store.copy_marker import MARKER_NAME
from alkstore_core._store.job_records.schedule_runs import queue_schedule
from alkstore_core._store.locks import Lock
from alkstore_core._store.outboxes import Outbox
from alkstore_core._store.queues import Queue
from alkstore_core._store.runtime.lifecycle import Runtime
from alkstore_core._store.streams import StreamHandle
from alkstore_core._store.transactions import BeginTx, Transaction, TxHandle
from alkstore_core._store.wakes import WakeReceiver
from alkstore_core.completion import Attaching
from alkstore_core.integers import check_duration
from alkstore_core.spi import Topic
from alkstore_core.spi.without_records import optional
from alkstore_core.support.failed_writes import commits_in_steps
from alkstore_core.support.names import RESERVED_PREFIX, backing_queue, check_label, check_name
from alkstore_core.support.policy.options import PLAIN, OptionResolver
from alkstore_core.support.stored_names import LAST_RUN_PREFIX
from alkstore_core.values import Finding

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable
    from datetime import timedelta
    from types import TracebackType

    from alkstore_core.spi import Engine
    from alkstore_core.stop import StopToken
    from alkstore_core.values import LockInfo, QueueOpts, Schedule, ScheduleOpts

T = TypeVar("T")


class Store:
    """A database with queues, streams, locks, schedules, outboxes and notifications.

    Open it with `async with store`, or with `open()` and `close()`, and use it from one event loop.
    Only `queue`, `stream` and `outbox` work before it is open; database calls raise `Closed`.

    Methods raise `DatabaseError` if the database fails, a number exceeds 64 bits, or the caller is
    on another loop or in a forked child. Bad names raise `InvalidName` or `ReservedName`.
    """

    _opens_on_join: bool = False
    """Whether a joined call can open the store; see `Opener`."""

    def __init__(self, engine: Engine) -> None:
        self._runtime = Runtime(engine)

    def _commit_alone(self, write: Callable[[], Awaitable[T]]) -> Awaitable[T]:
        """Run a write that commits once, and that an application's transaction can block.

        A store may call `write` again if it has changed nothing, to free its connection meanwhile.
        """
        return write()

    async def open(self) -> None:
        """Open the store unless it is already open. A failed call can be retried.

        Raises:
            Closed: The store has been closed; create a new one.

        """
        await self._runtime.open()

    async def close(self) -> None:
        """End all receivers, roll back open transactions and close the connections.

        Closing twice is safe. Other calls then raise `Closed`.
        """
        await self._runtime.close()

    @property
    def is_open(self) -> bool:
        """Whether the store is open. Safe to read from any thread."""
        return self._runtime.is_open

    async def __aenter__(self) -> Self:
        await self.open()
        return self

    async def __aexit__(
        self,
        exc_type: type[BaseException] | None,
        exc: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        await self.close()

    # -- queues, streams, outboxes, notifications and locks -------------------------------

    def queue(self, name: str, opts: QueueOpts | None = None) -> Queue:
        """Return a queue handle that copies `opts` onto the jobs it enqueues.

        The defaults are a 300 s visibility timeout, 3 attempts, backoff from 5 s, and keeping dead
        jobs forever.
        """
        resolver = PLAIN if opts is None else OptionResolver(opts)
        return Queue(self._runtime, check_name("queue", name), resolver)

    def stream(self, name: str) -> StreamHandle:
        """Return the handle of a stream."""
        return StreamHandle(self._runtime, check_name("stream", name))

    def outbox(self, name: str) -> Outbox:
        """Return the handle of an outbox."""
        return Outbox(self._runtime, check_name("outbox", name))

    async def notify(self, channel: str, payload: Any = None) -> None:
        """Wake a channel's current listeners. Later listeners do not receive it.

        Raises:
            CodecError: The payload cannot be encoded as JSON.
            PayloadTooLarge: The payload exceeds the engine's limit.

        """
        topics = requests.notify(channel, payload, self._runtime.engine.notify_limit)
        if self._runtime.slot.taken:
            await self._runtime.wait_to_write("notify", "notify_tx")
        await self._runtime.session().signal(topics)

    def listen(self, channel: str, stop: StopToken | None = None) -> Attaching[WakeReceiver]:
        """Subscribe to a channel's notifications.

        The subscription starts when `await` or `async with` returns, and `stop` ends it.
        """
        name = check_name("channel", channel)

        async def attach() -> WakeReceiver:
            self._runtime.session()
            subscription = await self._runtime.subscribe(Topic("channel", name))
            return WakeReceiver(self._runtime, subscription, stop, name)

        return Attaching(attach)

    async def try_lock(self, name: str, owner: str, ttl: int | timedelta) -> Lock | None:
        """Acquire a lock for `ttl` seconds, or return `None` if another owner holds it.

        The current owner gets its existing lease; call `renew` to extend it. A cancelled call may
        have acquired the lock, which then expires unless the same owner acquires it again.
        """
        label = check_name("lock", name)
        holder = check_label("owner", owner)
        seconds = check_duration("ttl", ttl)
        session = await self._runtime.writer("try_lock")
        token = await session.acquire(label, holder, seconds)
        return None if token is None else Lock(self._runtime, label, holder, token, seconds)

    # -- transactions ---------------------------------------------------------------------

    def begin_tx(self) -> BeginTx[TxHandle]:
        """Begin a transaction. Use `await`, or `async with` to roll back unless committed."""
        return BeginTx(self._runtime, TxHandle)

    def transaction(self) -> Transaction[TxHandle]:
        """Return a context manager that commits on success and rolls back on an exception."""
        return Transaction(self._runtime, TxHandle)

    async def with_tx(self, f: Callable[[TxHandle], Awaitable[T]]) -> T:
        """Call `f` in a transaction, commit and return its result. Roll back if it raises."""
        async with self.transaction() as tx:
            return await f(tx)

    # -- schedules ------------------------------------------------------------------------

    async def schedule(
        self,
        name: str,
        spec: str,
        queue: str,
        payload: Any,
        opts: ScheduleOpts | None = None,
    ) -> Schedule:
        """Create or update a schedule that enqueues a job at a fixed interval.

        `spec` is `@every <n><unit>` with s, m, h or d, in elapsed time. An update keeps the next
        run time unless `spec` changes. Jobs are enqueued only while a scheduler is running.

        Raises:
            InvalidSpec: `spec` is not valid.
            CodecError: A payload cannot be encoded as JSON, or the headers are not valid.

        """
        entry = requests.schedule(name, spec, queue, payload, opts)
        session = await self._runtime.writer("schedule")
        return await session.put_schedule(entry, wake=(requests.SCHEDULES,))

    @commits_in_steps
    async def unschedule(self, name: str) -> bool:
        """Delete a schedule and return whether it existed."""
        label = check_name("schedule", name)
        session = await self._runtime.writer("unschedule")
        existed = await session.delete_schedule(label, wake=(requests.SCHEDULES,))
        await optional(session).delete_record(LAST_RUN_PREFIX + queue_schedule(label), None)
        return existed

    @commits_in_steps
    async def run_schedules(self, stop: StopToken) -> None:
        """Enqueue scheduled jobs until `stop`. One caller leads and the others stand by.

        Each scheduled time produces one job. After downtime, the earliest 64 missed runs of each
        schedule are enqueued and the rest are skipped.

        Raises:
            LeadershipLost: The 60 s lease was lost, and nothing was enqueued since. Call again.

        """
        await scheduler.run_schedules(self._runtime, stop)

    def check(self) -> None:
        """Check that the caller can use the store, without contacting the database.

        Raises:
            Closed: The store is not open.
            DatabaseError: The caller is on another event loop or in a forked child.

        """
        self._runtime.session()

    # -- time -----------------------------------------------------------------------------

    async def now(self) -> int:
        """Return the Unix time, in seconds, that the store uses for timestamps and deadlines.

        It comes from the injected clock if there is one, and otherwise from the database.

        Raises:
            DatabaseError: The database call failed.
            Closed: The store is not open.

        """
        self.check()
        return await self._runtime.engine.now()

    def mark(self) -> float:
        """Return monotonic seconds, or the injected clock's time, for use with `sleep_until`.

        Only differences are meaningful. A claim lasts for at least its visibility timeout after a
        reading taken before claiming.
        """
        return self._runtime.monotonic()

    async def sleep_until(self, mark: float) -> None:
        """Wait until `mark()` reaches `mark`. Safe to cancel."""
        await self._runtime.sleep_until(mark)

    # -- inspection -----------------------------------------------------------------------

    async def schedules(self) -> list[Schedule]:
        """List all schedules, sorted by name."""
        return await self._runtime.session().list_schedules()

    async def queues(self) -> list[str]:
        """Return the sorted names of queues (not outboxes) with pending, running or dead jobs."""
        names = await self._runtime.session().names("queue")
        return sorted(name for name in names if not name.startswith(RESERVED_PREFIX))

    async def outboxes(self) -> list[str]:
        """Return the sorted names of outboxes with pending, running or dead messages."""
        prefix = backing_queue("")
        names = await self._runtime.session().names("queue")
        return sorted(name.removeprefix(prefix) for name in names if name.startswith(prefix))

    async def streams(self) -> list[str]:
        """Return the sorted names of streams with events or saved offsets."""
        return sorted(await self._runtime.session().names("stream"))

    async def locks(self) -> list[LockInfo]:
        """List the held locks, including the scheduler's, sorted by name."""
        return await self._runtime.session().list_locks()

    async def diagnose(self) -> list[Finding]:
        """Check the database and return any problems found."""
        self._runtime.session()
        findings = list(await self._runtime.engine.diagnose())
        if any(schedule.name == MARKER_NAME for schedule in await self.schedules()):
            findings.append(
                Finding(
                    code="copy.unfinished",
                    severity="error",
                    message=(
                        "this database is the target of an unfinished copy and must not be "
                        "used; run copy_store again to finish it, or discard the database"
                    ),
                )
            )
        return findings
