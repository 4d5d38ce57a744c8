"""The interface that engines implement and `alkstore-contract` tests.

Core validates, encodes and resolves options; an engine only stores. Arguments are already checked:
names are valid, integers fit in 64 bits, limits are positive, payloads are UTF-8 JSON, headers are
JSON text, error texts are storable, and durations are seconds. Lists are not empty, and claims and
ids do not repeat. Only the engine reads the clock, at the moment a method runs.

Every `Session` method is atomic. Raise `DatabaseError` for database failures, never a driver's
exception. When there is nothing to do, return an empty result.

Engines can reuse `hub.Hub` (in-process `Signals`), `slot.WriterSlot` (a fair write lock),
`integers.saturating_add`, `headers.encode_headers` and `headers.decode_headers`.
"""

from __future__ import annotations

import asyncio
import enum
from abc import ABC, abstractmethod
from contextvars import ContextVar
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from alkstore_core.spi._claims import CLAIM_BYTES as CLAIM_BYTES  # noqa: PLC0414
from alkstore_core.spi._claims import BatchSession
from alkstore_core.spi._claims import Claimed as Claimed  # noqa: PLC0414
from alkstore_core.spi._claims import FollowUp as FollowUp  # noqa: PLC0414
from alkstore_core.spi._claims import Settlement as Settlement  # noqa: PLC0414
from alkstore_core.spi._claims import Share as Share  # noqa: PLC0414
from alkstore_core.spi._previews import PreviewSession
from alkstore_core.spi._previews import RecordPreview as RecordPreview  # noqa: PLC0414
from alkstore_core.spi._records import Claim as Claim  # noqa: PLC0414, TC001
from alkstore_core.spi._records import RecordSession as RecordSession  # noqa: PLC0414
from alkstore_core.spi._records import RecordWrite as RecordWrite  # noqa: PLC0414
from alkstore_core.spi._records import StoredRecord as StoredRecord  # noqa: PLC0414
from alkstore_core.spi._records import Topic as Topic  # noqa: PLC0414, TC001
from alkstore_core.spi._records import TopicKind as TopicKind  # noqa: PLC0414
from alkstore_core.spi._search import SearchSession

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from alkstore_core.clock import Clock
    from alkstore_core.jobspec import JobSpec
    from alkstore_core.values import (
        ConsumerPosition,
        Finding,
        Job,
        JobState,
        LockInfo,
        QueueStats,
        Schedule,
        StreamBounds,
        StreamEvent,
    )

NameKind = Literal["queue", "stream"]
RecordKind = Literal["jobs", "dead_jobs", "events", "consumers", "schedules"]
Scalar = str | int | bytes | None


APART: Final[ContextVar[bool]] = ContextVar("alkstore_apart", default=False)
"""True inside `run_schedules`, whose lease could expire while it waits for a pooled connection.

An engine with a connection pool should serve these calls from a dedicated connection.
"""


class Progress(NamedTuple):
    """A subscriber's last saved offset and last read event.

    If the database no longer has them, it has lost commits, as in a failover.
    """

    stream: str
    consumer: str
    saved: int
    event: StreamEvent | None


class Entry(NamedTuple):
    """An event to append. `headers` is JSON text."""

    payload: bytes
    key: str | None = None
    headers: str | None = None


class ScheduleEntry(NamedTuple):
    """A schedule to store. `every` is the interval of `spec` in seconds."""

    name: str
    spec: str
    every: int
    queue: str
    payload: bytes
    priority: int
    max_attempts: int | None
    expires: int | None
    headers: str | None


class Record(NamedTuple):
    """A row for `dump` and `load`: its key in the source database, and its fields by name."""

    position: tuple[Scalar, ...]
    fields: dict[str, Scalar]


class Session(BatchSession, PreviewSession, SearchSession, ABC):
    """The storage operations. On `Engine.auto`, each call is its own transaction.

    A cancelled call has its full effect or none, and leaves the session usable. Core releases the
    jobs of a cancelled `claim`. On `Engine.auto`, calls run concurrently and each yields to the
    event loop; reads see committed data and never wait for a transaction. Calls on a closed engine
    raise `Closed`.

    `wake` lists topics to signal to all stores on the database once the commit is visible, and
    never after a rollback. A call that changed nothing need not signal. Other stores need no signal
    for a job that is not due yet: they poll `next_due`.

    A pending job's `worker_id`, `claimed_at` and `claim_expires_at` are `None`. A dead job keeps
    the values of its last claim.
    """

    # -- queues ---------------------------------------------------------------------------

    @abstractmethod
    async def insert_jobs(
        self, queue: str, payloads: Sequence[bytes], spec: JobSpec, *, wake: Sequence[Topic] = ()
    ) -> list[int]:
        """Store one job per payload, all with `spec`; return their ids in input order.

        Ready time: now + `spec.delay` (saturating) if given, else `spec.run_at`, else now.
        Expiry: now + `spec.expires` (saturating), else never. An id is never reused.
        """

    @abstractmethod
    async def claim(self, queue: str, worker_id: str, limit: int) -> list[Job]:
        """Claim up to `limit` jobs exclusively, ordered by priority (descending), `run_at`, id.

        A job is claimable if it has not expired, and is pending and due or its claim has lapsed. If
        it has no attempts left, dead-letter it with `"max attempts exceeded"` and do not count it.
        A claim adds one to `attempts` and lasts `visibility_timeout_s` (saturating). It is live
        while now <= `claim_expires_at`.

        The cost must not grow with the backlog. See also `CLAIM_BYTES`.
        """

    @abstractmethod
    async def ack(self, queue: str, claims: Sequence[Claim]) -> int:
        """Delete the jobs of those `claims` that are still live, and return how many."""

    @abstractmethod
    async def ack_ids(self, queue: str, ids: Sequence[int], worker_id: str) -> int:
        """Delete the jobs of `ids` that `worker_id` holds a live claim on; return how many."""

    @abstractmethod
    async def requeue(
        self,
        queue: str,
        claim: Claim,
        delay: int,
        error: str | None,
        *,
        wake: Sequence[Topic] = (),
    ) -> bool:
        """Requeue a failed job, due in `delay` seconds, and store `error` as `last_error`.

        Its priority, expiry and attempts do not change. If the claim is no longer live, change
        nothing and return false.
        """

    @abstractmethod
    async def bury(self, queue: str, claim: Claim, error: str) -> bool:
        """Dead-letter a job, setting `last_error` and `died_at`.

        If the claim is no longer live, change nothing and return false.
        """

    @abstractmethod
    async def extend(self, queue: str, claims: Sequence[Claim], seconds: int) -> list[int]:
        """Set each live claim's deadline to `seconds` from now; return the extended job ids.

        Like `release` and `renew`, this should not queue behind other writes.
        """

    @abstractmethod
    async def release(
        self,
        queue: str,
        claims: Sequence[Claim],
        *,
        unseen: bool = False,
        wake: Sequence[Topic] = (),
    ) -> int:
        """Make the jobs of live claims pending, without counting the attempt. Return how many.

        `unseen` means that the claiming call was cancelled, so its caller never received the jobs.
        In that case, also release expired claims, unless a later `claim` has requeued or claimed
        the job.
        """

    @abstractmethod
    async def delete_job(self, queue: str, job_id: int) -> bool:
        """Delete a live (pending or processing) job of this queue."""

    @abstractmethod
    async def get_job(self, queue: str, job_id: int) -> Job | None:
        """Return a live or dead job of this queue."""

    @abstractmethod
    async def sweep(self, queue: str, limit: int) -> int:
        """Dead-letter up to `limit` expired jobs, claimed or not, with the error `"expired"`."""

    @abstractmethod
    async def purge_retired(self, queue: str, limit: int) -> int:
        """Delete up to `limit` jobs that have been dead longer than `dead_letter_retention_s`."""

    @abstractmethod
    async def stats(self, queue: str) -> QueueStats:
        """Count each job of a queue once, from one snapshot.

        A job past its expiry counts as expired, or as processing if it is under a live claim.
        """

    @abstractmethod
    async def list_jobs(
        self, queue: str, state: JobState | None, limit: int, after_id: int
    ) -> list[Job]:
        """Return live jobs above `after_id`, ordered by id. `state` is never `DEAD`."""

    @abstractmethod
    async def list_dead(self, queue: str, limit: int, after_id: int) -> list[Job]:
        """Return dead jobs above `after_id`, ordered by id."""

    @abstractmethod
    async def redrive(self, queue: str, job_id: int, *, wake: Sequence[Topic] = ()) -> int | None:
        """Replace a dead job by a fresh one (no attempts, due now, no expiry); return its id."""

    @abstractmethod
    async def purge_dead(self, queue: str, before: int | None, limit: int) -> int:
        """Delete up to `limit` dead jobs that died before `before` (all, when `None`)."""

    @abstractmethod
    async def next_due(self, queues: Sequence[str]) -> dict[str, int]:
        """Return, for each queue, the seconds until a delayed job is due or a claim lapses.

        Zero or less means now. A claim lapses one second after `claim_expires_at`. Expired jobs,
        and jobs that were due before the last claim, may be ignored. Omit queues with nothing to
        wait for. Keep this cheap: it runs on every wake, and once a second while a receiver waits.
        """

    # -- streams --------------------------------------------------------------------------

    @abstractmethod
    async def append(
        self, stream: str, entries: Sequence[Entry], *, wake: Sequence[Topic] = ()
    ) -> list[int]:
        """Append events and return their offsets in input order.

        The offsets ascend and are never reused.
        """

    @abstractmethod
    async def read(self, stream: str, after: int, limit: int) -> list[StreamEvent]:
        """Return up to `limit` events above the offset `after`, in order.

        Never return an offset while a lower one in this stream can still commit.
        """

    @abstractmethod
    async def read_from(self, stream: str, consumer: str, limit: int) -> list[StreamEvent]:
        """Read events after the consumer's saved offset. Lock that offset as `get_offset` does."""

    @abstractmethod
    async def save_offset(self, stream: str, consumer: str, offset: int) -> None:
        """Advance a consumer to `offset`; a lower offset than the saved one changes nothing."""

    @abstractmethod
    async def get_offset(self, stream: str, consumer: str) -> int:
        """Return the consumer's saved offset, or 0.

        In a transaction, make other transactions that read it wait for this one (contract 0.2).
        """

    @abstractmethod
    async def trim(self, stream: str, horizon: int, limit: int) -> int:
        """Delete up to `limit` events with an offset <= `horizon`, lowest first."""

    @abstractmethod
    async def list_consumers(self, stream: str) -> list[ConsumerPosition]:
        """Return every consumer that has saved an offset, ordered by name."""

    @abstractmethod
    async def bounds(self, stream: str) -> StreamBounds:
        """Return the first offset, last offset and event count; zeros for an empty stream."""

    async def read_page(
        self,
        stream: str,
        after: int,
        limit: int,
        max_bytes: int,  # noqa: ARG002
    ) -> list[StreamEvent]:
        """Like `read`, but may stop after the event that brings the payloads to `max_bytes`."""
        return await self.read(stream, after, limit)

    async def lock_offset(self, stream: str, consumer: str) -> int:
        """Return a consumer's offset and keep others from saving it until the transaction ends."""
        await self.save_offset(stream, consumer, 0)
        return await self.get_offset(stream, consumer)

    async def has_lost(self, progress: Progress) -> bool:  # noqa: ARG002
        """Return whether a failover or restore has lost the offset or event in `progress`.

        A trimmed event is not lost. Override this and `save_progress` if the database can lose
        commits while a store stays open.
        """
        return False

    async def save_progress(self, progress: Progress, offset: int) -> bool:
        """Save `offset` and return true.

        If the database has lost the saved offset or last read event in `progress`, as after a
        failover, save nothing and return false. The check and the write must be atomic.
        """
        await self.save_offset(progress.stream, progress.consumer, offset)
        return True

    # -- locks ----------------------------------------------------------------------------

    @abstractmethod
    async def acquire(self, name: str, owner: str, ttl: int) -> int | None:
        """Take a free or lapsed lock; return its fencing token, or `None` when it is held.

        Tokens grow strictly through the whole database. The current owner gets the token it
        already holds and its lease is not refreshed.
        """

    @abstractmethod
    async def renew(self, name: str, token: int, ttl: int) -> bool:
        """Set a live lease's deadline to `ttl` seconds from now."""

    @abstractmethod
    async def release_lock(self, name: str, token: int, *, wake: Sequence[Topic] = ()) -> bool:
        """Release a lock if the lease with this token is still live. Return whether it was."""

    @abstractmethod
    async def holds(self, name: str, token: int) -> bool:
        """Check that the lease is live. In a transaction, prevent a takeover until it ends."""

    @abstractmethod
    async def list_locks(self) -> list[LockInfo]:
        """Return every live lease, ordered by name."""

    async def renew_as(self, name: str, owner: str, token: int, ttl: int) -> bool:  # noqa: ARG002
        """Like `renew`, but also given the lock's `owner`.

        An engine that can issue the same token twice after a failover must check `owner` too.
        """
        return await self.renew(name, token, ttl)

    async def release_lock_as(self, name: str, owner: str, token: int) -> bool:  # noqa: ARG002
        """Like `release_lock`, but an engine may also check `owner`; see `renew_as`."""
        return await self.release_lock(name, token)

    # -- schedules ------------------------------------------------------------------------

    @abstractmethod
    async def put_schedule(self, entry: ScheduleEntry, *, wake: Sequence[Topic] = ()) -> Schedule:
        """Insert a schedule, or update the one with the same name.

        If `spec` is unchanged, keep `next_fire_at`. Otherwise set it to now + `every`, clamped to
        64 bits.
        """

    @abstractmethod
    async def delete_schedule(self, name: str, *, wake: Sequence[Topic] = ()) -> bool:
        """Delete a schedule."""

    @abstractmethod
    async def list_schedules(self) -> list[Schedule]:
        """Return every schedule, ordered by name."""

    @abstractmethod
    async def advance(self, name: str, expected_fire_at: int, next_fire_at: int) -> bool:
        """Set `next_fire_at` if it still equals `expected_fire_at`; return whether it did."""

    # -- the store as a whole -------------------------------------------------------------

    @abstractmethod
    async def names(self, kind: NameKind) -> list[str]:
        """Return the names of the queues or streams that have any row.

        Include outbox queues, queues with only dead jobs, and streams with only saved offsets.
        """

    @abstractmethod
    async def signal(self, topics: Sequence[Topic]) -> None:
        """Wake the receivers of `topics` if and when the transaction commits."""

    @abstractmethod
    async def dump(
        self, kind: RecordKind, after: tuple[Scalar, ...] | None, limit: int
    ) -> list[Record]:
        """Return a page of rows after a position. An empty page marks the end.

        Positions are `(id,)`, `(offset,)`, `(stream, consumer)` or `(name,)`. Numbers ascend; texts
        may use the database's collation.

        Fields are those of `Job`, `StreamEvent`, `ConsumerPosition` and `Schedule`, except a job's
        `id`, an event's `offset`, a live job's `died_at` and a dead job's `state`. `headers` is
        JSON text, and `state` is `"pending"` or `"processing"`.
        """

    @abstractmethod
    async def load(self, kind: RecordKind, records: Sequence[Record]) -> list[int]:
        """Store dumped rows unchanged, without signalling.

        Return new ids or offsets, ascending in input order. For consumers and schedules, replace
        existing rows and return an empty list.
        """


class TxSession(Session):
    """A transaction. Its writes are visible only to its own reads until `commit`.

    Every `Session` method must work in it. Core uses it from one task at a time, calls only
    `rollback` after it ends, and never cancels a running `commit` or `rollback`. If another call is
    cancelled, core rolls back.
    """

    @abstractmethod
    async def commit(self) -> None:
        """Commit the writes, then notify the subscribers of the topics that they named."""

    @abstractmethod
    async def rollback(self) -> None:
        """Undo all writes, and free the write lock and the connection even if this raises.

        Core may call it repeatedly, and also calls it after a failed `commit`.
        """

    def on_loss(self, callback: Callable[[], None]) -> None:
        """Register a callback to run on the event loop if the transaction is lost.

        Core then ends the transaction at once, so that other writers do not wait for it.
        """


class Fired(enum.Enum):
    """Why `Subscription.wait` returned."""

    SIGNALLED = "signalled"
    RECONNECTED = "reconnected"
    CLOSED = "closed"


class Subscription(ABC):
    """A subscription to one topic. Pending signals merge into one, so memory stays constant."""

    @abstractmethod
    async def wait(self) -> Fired:
        """Wait for a signal sent since subscribing or since the last `wait`.

        Signals may be merged, but a cancelled wait loses none. `CLOSED` is final.
        """

    @abstractmethod
    def close(self) -> None:
        """Stop receiving; a pending `wait` returns `CLOSED`. Idempotent."""


class Signals(ABC):
    """An engine's notification service, where callers subscribe to queues, streams and channels."""

    @abstractmethod
    async def subscribe(self, topic: Topic) -> Subscription:
        """Subscribe to a topic. Commits that were visible before this call returns do not wake it.

        There is one exception. Under contention, an engine may send queue and stream notifications
        after the commit, and one that is still in flight may reach the new subscription.
        """


class Engine(ABC):
    """A store's access to its database. Constructed without I/O and used from one event loop."""

    single_writer: bool
    """Whether only one write transaction can be open. If so, core queues each store's writers.

    The engine must limit waits between different stores to `busy_timeout`.
    """

    busy_timeout: float
    """Seconds that a write waits for the write lock before raising `DatabaseError`."""

    notify_limit: int | None
    """Largest notify payload in bytes, `None` when there is no limit."""

    clock: Clock | None
    """An injected clock, or `None` for the engine's own time."""

    path: str = ""
    """A path to the database file, or an empty string if the database is not a file."""

    auto: Session
    """The auto-commit session. Used between `open` and `close`."""

    signals: Signals
    """The engine's notification service. Used between `open` and `close`."""

    @abstractmethod
    async def open(self) -> None:
        """Connect, and check or create the schema. On failure, leave nothing open.

        Core calls this on the store's event loop. It may retry a failure, but not after `close`.
        """

    @abstractmethod
    async def close(self) -> None:
        """Finish accepted work, end subscriptions and free all resources. Idempotent.

        Core has already ended open transactions and waited for running `claim` calls.
        """

    @abstractmethod
    async def begin(self) -> TxSession:
        """Begin a transaction. On a single-writer engine, core holds this store's write lock.

        Core never cancels this call; it rolls back if the caller was cancelled.

        Raises:
            DatabaseError: The database stayed locked for `busy_timeout`. Nothing is held.

        """

    @abstractmethod
    async def now(self) -> int:
        """Return the time used for all timestamps and deadlines, in whole Unix seconds."""

    async def precise_now(self) -> float:
        """Return `now` with its fraction of a second. Rate limits are only as exact as this."""
        return await self.now()

    async def sleep(self, seconds: int) -> None:
        """Wait until `seconds` have passed on the engine's time."""
        if self.clock is None:
            await asyncio.sleep(min(max(seconds, 0), 86_400))
        else:
            await self.clock.sleep_until(self.clock.now() + seconds)

    def reset_after_fork(self) -> bool:
        """Return to the unopened state in a forked child, or return `False` if that is unsafe.

        Replace attributes without using or closing them: the connections are the parent's. Core
        keeps the old values alive and then calls `open` on a new event loop.
        """
        return False

    async def diagnose(self) -> Iterable[Finding]:
        """Return the problems that an operator should know about, if any."""
        return ()
