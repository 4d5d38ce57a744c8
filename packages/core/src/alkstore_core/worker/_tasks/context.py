"""The running job, as its task function sees it."""

from __future__ import annotations

import asyncio
import contextlib
import functools
from contextvars import ContextVar
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._policy.error_text import storable_error
from alkstore_core._records import new_id, record
from alkstore_core.errors import InvalidArgument
from alkstore_core.worker._exceptions import ClaimLost
from alkstore_core.worker._tasks import keys, stores

if TYPE_CHECKING:
    from collections.abc import Callable, Generator

    from alkstore_core.spi import Session
    from alkstore_core.store import Store
    from alkstore_core.values import Job


class Delivery:
    """The state of one attempt, shared by its worker and its `CurrentJob`."""

    __slots__ = (
        *("cancel_requested", "cancel_seen", "interruptible", "job", "overdue", "progress"),
        *("progressed", "ref", "result", "store"),
    )

    def __init__(
        self, store: Store, job: Job, ref: str, progressed: Callable[[Delivery], None]
    ) -> None:
        self.store: Store = store
        self.job: Job = job
        self.ref: str = ref
        self.progressed: Callable[[Delivery], None] = progressed
        self.result: str = "null"
        self.cancel_requested: bool = False
        self.cancel_seen: bool = False
        self.overdue: bool = False
        self.progress: tuple[float, str | None] | None = None
        self.interruptible: asyncio.Task[Any] | None = None


current_delivery: Final[ContextVar[Delivery]] = ContextVar("alkstore_delivery")
_direct_call: Final[ContextVar[str]] = ContextVar("alkstore_direct_call")


@contextlib.contextmanager
def direct_call() -> Generator[None]:
    """Make `current_job` work in a task function that is called without a job."""
    token = _direct_call.set(new_id())
    try:
        yield
    finally:
        # The garbage collector closes an abandoned coroutine in another context.
        with contextlib.suppress(ValueError):
            _direct_call.reset(token)


def current_job() -> CurrentJob:
    """Return the job that the calling task function is running for.

    A task that is called directly shares its caller's job. If there is none, it gets a stand-in
    whose `once` is always true and whose `progress` stores nothing.

    Raises:
        RuntimeError: The caller is not inside a task function.

    """
    delivery = current_delivery.get(None)
    ref = _direct_call.get(None) if delivery is None else delivery.ref
    if ref is None:
        raise RuntimeError("current_job() is only available inside a task function")
    return CurrentJob(ref, delivery)


class CurrentJob:
    """The job that a task function is running for; see `current_job`."""

    def __init__(self, ref: str, delivery: Delivery | None) -> None:
        self._ref = ref
        self._delivery = delivery

    @property
    def id(self) -> str:
        """The job's `TaskRef.id`. Use it as the idempotency key for other services."""
        return self._ref

    @property
    def attempt(self) -> int:
        """The number of this attempt, starting at 1."""
        return self.job.attempts if self._delivery else 1

    @property
    def job(self) -> Job:
        """The stored job, with its headers and attempt limit."""
        return self._stored().job

    @property
    def store(self) -> Store:
        """The worker's open store, for async functions."""
        return self._stored().store

    @property
    def scheduled_at(self) -> datetime | None:
        """The occurrence of a periodic task that this job is for, in UTC."""
        time = (self.job.headers or {}).get(keys.SCHEDULED_HEADER) if self._delivery else None
        return None if time is None else datetime.fromtimestamp(int(time), UTC)

    @property
    def cancelled(self) -> bool:
        """Whether the job was cancelled, timed out or lost its claim. If so, return early."""
        if (delivery := self._delivery) is None:
            return False
        delivery.cancel_seen = delivery.cancel_requested
        return delivery.cancel_seen or delivery.overdue

    async def progress(self, fraction: float, message: str | None = None) -> None:
        """Report progress from 0 to 1 for `TaskRef.status`.

        The worker stores the latest value in the background, at most ten times a second. The call
        never waits for the database, so it is safe in a tight loop or an open transaction.
        """
        self.progress_sync(fraction, message)
        await asyncio.sleep(0)

    def progress_sync(self, fraction: float, message: str | None = None) -> None:
        """Call `progress` from a plain function."""
        if not 0 <= round(fraction, 6) <= 1:
            raise InvalidArgument(f"progress must be between 0 and 1, not {fraction!r}")
        if (delivery := self._delivery) is not None:
            text = None if message is None else storable_error(message)
            delivery.progress = (min(float(fraction), 1.0), text)
            delivery.progressed(delivery)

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
        if self._delivery is None:
            return True
        return await stores.in_tx(self._joined(tx), functools.partial(self._mark, name))

    def once_sync(self, tx: object, name: str = "") -> bool:
        """Call `once` from a plain function."""
        if self._delivery is None:
            return True
        return stores.in_tx_sync(self._joined(tx), functools.partial(self._mark, name))

    def _stored(self) -> Delivery:
        if self._delivery is None:
            raise RuntimeError("a task that is called directly has no job or store; enqueue it")
        return self._delivery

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
