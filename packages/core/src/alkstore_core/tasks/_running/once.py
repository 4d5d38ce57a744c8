"""Write the records that mark a `CurrentJob.once` or `CurrentJob.transaction` call as done.

A frozen worker may resume after another worker has finished its job and the *marker* record has
been pruned. It could then insert the marker again and repeat the change. So after inserting a
marker, always check that the job still exists.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
from functools import partial
from typing import TYPE_CHECKING, Final
from weakref import WeakKeyDictionary

from alkstore_core._attempts.exceptions import ClaimLost
from alkstore_core._state import keys
from alkstore_core._store.handles import is_joined
from alkstore_core._store.joined import JoinedStore
from alkstore_core._store.records import record
from alkstore_core.errors import AlkstoreError, InvalidArgument
from alkstore_core.support.logs import job_event
from alkstore_core.support.quoting import quoted
from alkstore_core.tasks._stores import stores

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite, Session
    from alkstore_core.store import Store
    from alkstore_core.tasks._running.job_context import JobContext

_log = logging.getLogger("alkstore_core.worker.tasks")

OUTSIDE_TIMEOUT_S: Final = 1.0
"""Seconds to wait for a second connection on which to check that a job exists.

The wait is limited because all the pool's connections may be in use.
"""
OUTSIDE_PAUSE_S: Final = 30.0
"""Seconds to stop asking for a second connection after `OUTSIDE_TIMEOUT_S` was exceeded.

Meanwhile, jobs are looked up in the caller's transaction.
"""

_paused_until: WeakKeyDictionary[Store, float] = WeakKeyDictionary()


async def mark(context: JobContext, tx: object, name: str) -> bool:
    """Insert the record that marks `once(name)` as done, in `tx`. Return false if it exists."""
    is_new = await add(context.store, stores.join(context.store, tx), _marker(context.ref, name))
    _check_repeat(context, name, is_new=is_new)
    return is_new


def mark_sync(context: JobContext, tx: object, name: str) -> bool:
    """Call `mark` with a blocking transaction."""
    is_new = add_sync(context.store, stores.join(context.store, tx), _marker(context.ref, name))
    _check_repeat(context, name, is_new=is_new)
    return is_new


async def add(store: Store, handle: object, marker: RecordWrite) -> bool:
    """Insert a job's marker record in an open transaction. Return false if it already exists."""
    ref = marker.owner or ""
    if (added := await stores.in_tx(handle, partial(_add, handle, marker))) is not None:
        return added
    with contextlib.suppress(AlkstoreError):
        if _reads_outside(store) and await stores.call(store, partial(_exists, store, ref)):
            return True
    return await stores.in_tx(handle, partial(_require_job, ref))


def add_sync(store: Store, handle: object, marker: RecordWrite) -> bool:
    """Call `add` with a blocking transaction."""
    ref = marker.owner or ""
    if (added := stores.in_tx_sync(handle, partial(_add, handle, marker))) is not None:
        return added
    # `call_sync` raises an error if it is called on the store's own event loop, which it must not
    # block. After that or any other store error, look up the job in the caller's transaction
    # instead.
    with contextlib.suppress(AlkstoreError):
        if _reads_outside(store) and stores.call_sync(store, partial(_exists, store, ref)):
            return True
    return stores.in_tx_sync(handle, partial(_require_job, ref))


def _check_repeat(context: JobContext, name: str, *, is_new: bool) -> None:
    """Warn if an attempt uses a name again, unless the earlier use was rolled back."""
    names, job = context.once_names, context.job
    if name not in names:
        names[name] = False
    elif not (is_new or names[name]):
        names[name] = True
        _log.warning(
            "job %d of %r has used the once() name %s twice in one attempt, so the second call "
            "returned false; if it guards another change, give each change its own name",
            *(job.id, job.queue, quoted(name)),
            extra=job_event("once.repeated", job),
        )


def _marker(ref: str, name: str) -> RecordWrite:
    return record(keys.once(ref, name), None, keys.ONCE_TTL, ref)


async def _add(handle: object, marker: RecordWrite, session: Session) -> bool | None:
    """Insert the record that marks a call as done, and return whether the record is new.

    Return `None` if it is new but this transaction cannot tell whether the job still exists. Raise
    `ClaimLost` if the job is gone.
    """
    added, ref = await session.add_records((marker,)), marker.owner or ""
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


def _reads_outside(store: Store) -> bool:
    return not isinstance(store, JoinedStore) and _paused_until.get(store, 0) <= time.monotonic()


async def _exists(store: Store, ref: str, records: Records) -> bool:
    """Return whether a job exists, using another connection. A timeout counts as false.

    Unlike a read in the application's transaction, this cannot cause a serialization conflict.
    """
    try:
        async with asyncio.timeout(OUTSIDE_TIMEOUT_S):
            return bool(await records.reader().has_job(ref))
    except TimeoutError:
        _paused_until[store] = time.monotonic() + OUTSIDE_PAUSE_S
        return False


async def _require_job(ref: str, session: Session) -> bool:
    if await session.locate_latest(ref) is None:
        raise _lost(ref)
    return True


def _lost(ref: str) -> ClaimLost:
    return ClaimLost(
        f"job {ref} was finished by another worker or deleted, or the transaction is not on the "
        "job's database"
    )
