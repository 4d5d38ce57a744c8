"""Sessions, which combine all of an engine's storage operations."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Literal, NamedTuple

from alkstore_core.spi._epochs import EpochSession
from alkstore_core.spi._locks import LockSession
from alkstore_core.spi._monitoring import MonitoringSession
from alkstore_core.spi._schedules import ScheduleSession
from alkstore_core.spi._search import SearchSession
from alkstore_core.spi._shortcuts import ShortcutSession
from alkstore_core.spi._streams import StreamSession
from alkstore_core.spi._upkeep import UpkeepSession

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence


RecordKind = Literal["jobs", "dead_jobs", "events", "consumers", "schedules"]

Scalar = str | int | bytes | None


class Record(NamedTuple):
    """A row for `dump` and `load`: its key in the source database, and its fields by name."""

    position: tuple[Scalar, ...]
    fields: dict[str, Scalar]


class Session(
    MonitoringSession,
    UpkeepSession,
    StreamSession,
    LockSession,
    ScheduleSession,
    SearchSession,
    ShortcutSession,
    EpochSession,
    ABC,
):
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
