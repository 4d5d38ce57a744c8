"""Write the records that mark a `CurrentJob.once` or `CurrentJob.transaction` call as done.

A frozen worker may resume after another worker has finished its job and the *marker* record has
been pruned. It could then insert the marker again and repeat the change. So after inserting a
marker, always check that the job still exists.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from functools import partial
from typing import TYPE_CHECKING, Final, Literal, TypeVar, cast
from weakref import WeakKeyDictionary

from alkstore_core._attempts.decision import after_loss
from alkstore_core._attempts.exceptions import ClaimLost
from alkstore_core._state import keys
from alkstore_core._store.basis import Basis, LostCommitsError, Marker, MissingClaimError
from alkstore_core._store.fencing import transaction_with_epoch
from alkstore_core._store.handles import async_handle, is_joined
from alkstore_core._store.joined import JoinedStore
from alkstore_core._store.records import record
from alkstore_core._tasks.stores import stores
from alkstore_core.errors import AlkstoreError, InvalidArgument
from alkstore_core.support.job_calls import CALLS
from alkstore_core.support.quoting import quoted
from alkstore_core.support.spawning import as_future

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Generator

    from alkstore_core._store.records import Records
    from alkstore_core._store.store import Store
    from alkstore_core._tasks.running.job_context import JobContext
    from alkstore_core.spi import RecordWrite, Session

T = TypeVar("T")

OUTSIDE_TIMEOUT_S: Final = 1.0
"""Seconds to wait for a second connection on which to check that a job exists.

The wait is limited because all the pool's connections may be in use.
"""
OUTSIDE_PAUSE_S: Final = 30.0
"""Seconds to stop asking for a second connection after `OUTSIDE_TIMEOUT_S` was exceeded.

Meanwhile, jobs are looked up in the caller's transaction.
"""

_paused_until: WeakKeyDictionary[Store, float] = WeakKeyDictionary()


class Transaction:
    """An application's open transaction. With `blocks`, its methods need no event loop."""

    def __init__(self, context: JobContext, tx: object, *, blocks: bool) -> None:
        self._context, self._blocks = context, blocks
        self.handle = stores.join(context.store, tx)
        self.epoch: str | None = None
        """The epoch in which `add` has written, if it is known."""
        self.has_snapshot = False
        """Whether `add` has found that its reads can be stale, or cause serialization conflicts."""

    async def add(self, marker: RecordWrite) -> bool:
        """Insert a job's marker record. Return false if it already exists."""
        if (added := await self._insert(marker)) is not None:
            return added
        ref, self.has_snapshot = marker.owner or "", True
        if await self.ask_outside(lambda session: session.has_job(ref)):
            return True
        return await self.run(partial(_require_job, ref))

    async def _insert(self, marker: RecordWrite) -> bool | None:
        """Call `_add`, unless this transaction lacks a commit that the attempt relies on."""
        if (basis := self._context.basis()) is not None:
            self.epoch = basis.epoch
            if self.epoch is not None:
                added = await self.run(partial(_add, self.handle, marker, self.epoch))
                if added != "declined":
                    return added
            with stopping_after_loss(self._context):
                await self._verify(basis)
        return cast("bool | None", await self.run(partial(_add, self.handle, marker, None)))

    async def _verify(self, basis: Basis) -> None:
        epoch = self.epoch = await self.run(lambda session: session.read_epoch())

        async def verify(records: Records) -> bool:
            async with transaction_with_epoch(records) as (session, own_epoch):
                if own_epoch == epoch:
                    await basis.verify(session, epoch)
            return own_epoch == epoch

        if not basis.needs_check(epoch):
            return
        # Prefer another connection to the same server. In a joined transaction, an old snapshot
        # could hide another branch's record, and the reads could cause serialization failures.
        if not (is_joined(self.handle) and await self._outside(lambda r: _abandonable(verify(r)))):
            await self.run(lambda session: basis.verify(session, epoch))

    async def run(self, work: Callable[[Session], Awaitable[T]]) -> T:
        """Run `work` in the transaction."""
        if self._blocks:
            return stores.in_tx_sync(self.handle, work)
        return await stores.in_tx(self.handle, work)

    async def ask_outside(self, question: Callable[[Session], Awaitable[object]]) -> bool | None:
        """Return whether a read on another connection finds something, or `None` if it fails."""
        return await self._outside(lambda records: question(records.reader()))

    async def _outside(self, question: Callable[[Records], Awaitable[object]]) -> bool | None:
        store = self._context.store
        if isinstance(store, JoinedStore) or _paused_until.get(store, 0) > time.monotonic():
            return None

        async def ask(records: Records) -> bool | None:
            try:
                async with asyncio.timeout(OUTSIDE_TIMEOUT_S):
                    return bool(await question(records))
            except TimeoutError:
                _paused_until[store] = time.monotonic() + OUTSIDE_PAUSE_S
                return None

        # `call_sync` also raises if it is called on the store's own event loop.
        with contextlib.suppress(AlkstoreError):
            return stores.call_sync(store, ask) if self._blocks else await stores.call(store, ask)
        return None


async def _abandonable(work: Awaitable[T]) -> T:
    """Await `work`, but not its cancellation, which a BEGIN defers until it has a connection."""
    task = as_future(work)
    task.add_done_callback(lambda done: done.cancelled() or done.exception())
    try:
        await asyncio.wait([task])
    finally:
        task.cancel()
    return task.result()


@contextlib.contextmanager
def stopping_after_loss(context: JobContext) -> Generator[None]:
    """Convert the errors of `Basis.verify`, for a caller in the task's function."""
    try:
        yield
    except LostCommitsError:
        context.stop(after_loss(context.job))
    except MissingClaimError as error:
        # This uses an attempt. Free replays would loop while two servers are writable.
        raise ClaimLost(str(error)) from None


async def mark_done(context: JobContext, tx: object, name: str, *, blocks: bool) -> bool:
    """Insert the record that marks `once(name)` as done, in `tx`. Return false if it exists."""
    transaction = Transaction(context, tx, blocks=blocks)
    marker = record(keys.once(context.ref, name), None, keys.ONCE_TTL, context.ref)
    basis, is_new = context.basis(), False
    # If an earlier call's marker is missing, this call repeats its change, so that is no loss.
    earlier = basis.set_aside(marker.key) if basis else None
    try:
        if context.once_orders is None:
            is_new = await transaction.add(marker)
        else:
            is_new = await context.once_orders.add(context, transaction, marker)
    finally:
        if basis and earlier and not is_new:
            basis.add_marker(earlier)
    if basis and (is_new or not earlier):
        basis.add_marker(relied := Marker(marker.key, transaction.epoch))
        if is_new:
            undo = partial(basis.roll_back, relied, earlier) if earlier else relied.void
            relied.is_open = async_handle(transaction.handle)._on_rollback(undo)  # noqa: SLF001
            relied.is_watched = relied.is_open is not None
    _check_repeat(context, name, is_new=is_new)
    if is_new and context.workflow is not None:
        context.workflow.allow_writes()
    return is_new


def _check_repeat(context: JobContext, name: str, *, is_new: bool) -> None:
    """Raise if an attempt uses a name again, unless after a rollback or in a step's retry."""
    earlier = context.once_names.get(name)
    if not (earlier is None or is_new or any(each.is_retried for each in earlier)):
        raise InvalidArgument(
            f"this attempt has already used the once() name {quoted(name)}, so this change would "
            "be skipped; give each change its own name, but keep this one for the first, or "
            "unfinished and redriven jobs make that change again"
        )
    context.once_names[name] = CALLS.get()


async def _add(
    handle: object, marker: RecordWrite, epoch: str | None, session: Session
) -> bool | Literal["declined"] | None:
    """Insert the record that marks a call as done, and return whether the record is new.

    Return `None` if it is new but this transaction cannot tell whether the job still exists. Raise
    `ClaimLost` if the job is gone. With `epoch`, decline to write in any other.
    """
    writes, ref = (marker,), marker.owner or ""
    added = await (session.add_records_in(epoch, writes) if epoch else session.add_records(writes))
    if added is None:
        return "declined"
    # Check after the write, because some drivers reveal autocommit mode only then. Raising here
    # rolls the marker back.
    if is_joined(handle) and not handle.in_transaction:
        raise InvalidArgument(
            "once() needs an open transaction, but the connection is in autocommit mode; "
            "begin one first, such as with transaction.atomic() in Django"
        )
    if not added:
        return False
    if (exists := await session.has_job(ref)) is False:
        raise _lost(ref)
    return exists


async def _require_job(ref: str, session: Session) -> bool:
    if await session.locate_latest(ref) is None:
        raise _lost(ref)
    return True


def _lost(ref: str) -> ClaimLost:
    return ClaimLost(
        f"job {ref} was finished by another worker or deleted, or the transaction is not on the "
        "job's database"
    )
