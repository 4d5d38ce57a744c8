"""The running job, as its task function sees it."""

from __future__ import annotations

import functools
from contextvars import ContextVar
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._policy.error_text import storable_error
from alkstore_core._records import record
from alkstore_core.errors import InvalidArgument
from alkstore_core.worker._exceptions import ClaimLost
from alkstore_core.worker._tasks import keys, stores

if TYPE_CHECKING:
    import asyncio

    from alkstore_core._records import Records
    from alkstore_core.spi import Session
    from alkstore_core.store import Store
    from alkstore_core.values import Job


class Delivery:
    """The state of one attempt, shared by its worker and its `CurrentJob`."""

    result: Any = None
    cancel_requested: bool = False
    cancel_seen: bool = False
    has_progress: bool = False
    interruptible: asyncio.Task[Any] | None = None

    def __init__(self, store: Store, job: Job, ref: str, status_ttl: int) -> None:
        self.store: Store = store
        self.job: Job = job
        self.ref: str = ref
        self.status_ttl: int = status_ttl


current_delivery: Final[ContextVar[Delivery]] = ContextVar("alkstore_delivery")


def current_job() -> CurrentJob:
    """Return the job that the calling task function is running for.

    Raises:
        RuntimeError: No worker is running the caller as a task.

    """
    delivery = current_delivery.get(None)
    if delivery is None:
        raise RuntimeError(
            "current_job() is only available while a worker runs a task; in a test, enqueue the "
            "task and call drain()"
        )
    return CurrentJob(delivery)


class CurrentJob:
    """The job that a task function is running for; see `current_job`."""

    def __init__(self, delivery: Delivery) -> None:
        self._delivery = delivery

    @property
    def id(self) -> str:
        """The job's `TaskRef.id`. Use it as the idempotency key for other services."""
        return self._delivery.ref

    @property
    def attempt(self) -> int:
        """The number of this attempt, starting at 1."""
        return self.job.attempts

    @property
    def job(self) -> Job:
        """The stored job, with its headers and attempt limit."""
        return self._delivery.job

    @property
    def store(self) -> Store:
        """The worker's open store, for async functions."""
        return self._delivery.store

    @property
    def scheduled_at(self) -> datetime | None:
        """The occurrence of a periodic task that this job is for, in UTC."""
        time = (self.job.headers or {}).get(keys.SCHEDULED_HEADER)
        return None if time is None else datetime.fromtimestamp(int(time), UTC)

    @property
    def cancelled(self) -> bool:
        """Whether the job was cancelled. A function that sees true should return."""
        self._delivery.cancel_seen = self._delivery.cancel_requested
        return self._delivery.cancel_seen

    async def progress(self, fraction: float, message: str | None = None) -> None:
        """Report progress from 0 to 1 for `TaskRef.status`. Each call commits one write."""
        await stores.call(self.store, functools.partial(self._report, fraction, message))

    def progress_sync(self, fraction: float, message: str | None = None) -> None:
        """Call `progress` from a plain function."""
        stores.call_sync(self.store, functools.partial(self._report, fraction, message))

    async def once(self, tx: object, name: str = "") -> bool:
        """Return true in exactly one committed transaction for this job and name.

        Make the change in the same transaction. It then happens once, however often the job runs.

        Args:
            tx: An open transaction: a transaction handle, or anything that `store.join` takes.
            name: Tells several effects of one job apart.

        Raises:
            InvalidArgument: The connection is in autocommit mode.
            ClaimLost: The job no longer exists. Let the error roll the transaction back.

        """
        return await stores.in_tx(self._joined(tx), functools.partial(self._mark, name))

    def once_sync(self, tx: object, name: str = "") -> bool:
        """Call `once` from a plain function."""
        return stores.in_tx_sync(self._joined(tx), functools.partial(self._mark, name))

    def _joined(self, tx: object) -> Any:
        handle = stores.join(self.store, tx)
        if not getattr(handle, "in_transaction", True):
            raise InvalidArgument(
                "once() needs an open transaction, but the connection is in autocommit mode; "
                "begin one first, such as with transaction.atomic() in Django"
            )
        return handle

    async def _mark(self, name: str, session: Session) -> bool:
        marker = record(keys.once(self.id, str(name)), None, keys.ONCE_TTL, self.id)
        if not await session.add_records((marker,)):
            return False
        # A frozen worker may resume after the job has finished and its marker was pruned.
        if not await session.find_jobs((self.id,)):
            raise ClaimLost(f"job {self.id} was finished by another worker, or deleted")
        return True

    async def _report(self, fraction: float, message: str | None, records: Records) -> None:
        if not 0 <= round(fraction, 6) <= 1:
            raise InvalidArgument(f"progress must be between 0 and 1, not {fraction!r}")
        value = (min(float(fraction), 1.0), None if message is None else storable_error(message))
        write = record(keys.job(self.id, "progress"), value, self._delivery.status_ttl, self.id)
        self._delivery.has_progress = True
        await (await records.writer()).put_records((write,))
