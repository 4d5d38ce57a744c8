"""Read for a caller that may hold a connection, and so must not wait long for another one."""

# ruff: noqa: SLF001 - tasks use the sessions behind transaction handles.
from __future__ import annotations

import asyncio
import contextlib
import functools
from typing import TYPE_CHECKING, Any, Final, TypeVar

from alkstore_core._store.joined import JoinedStore
from alkstore_core._store.store import Store
from alkstore_core._store.tx_methods import TxOps
from alkstore_core._tasks.stores import destination, stores
from alkstore_core.errors import DatabaseError
from alkstore_core.support.capabilities import RecordsAccess
from alkstore_core.support.failed_writes import not_written

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core._store.records import Records
    from alkstore_core._tasks.stores.stores import StoreSource
    from alkstore_core.spi import Session

T = TypeVar("T")

_WAIT_S: Final = {
    RecordsAccess.CONFLICTING: 0.2,
    RecordsAccess.DENIED: 5.0,
    RecordsAccess.UNSUPPORTED: None,
}
"""How long to wait for the store's own connection, if the caller's transaction should not read."""


async def read(
    app: StoreSource, tx: object, shard: object, work: Callable[[Session], Awaitable[T]]
) -> T:
    """Run `work`, which reads records, in `tx` if possible, and else on the chosen store."""
    source = await destination.choose(app, tx, shard)
    target = await destination.find(source, tx)
    access = await target._records_access() if isinstance(target, TxOps) else _access_sync(target)
    if access is not RecordsAccess.FREE and (
        found := await stores.call(await source.open(), functools.partial(_apart, work, access))
    ):
        return found[0]
    return await stores.in_tx(target, work)


def read_sync(
    app: StoreSource, tx: object, shard: object, work: Callable[[Session], Awaitable[T]]
) -> T:
    """Call `read` from synchronous code."""
    source = destination.choose_sync(app, tx, shard)
    access = _access_sync(target := destination.find_sync(source, tx))
    if access is not RecordsAccess.FREE and (
        found := stores.call_sync(source.open_sync(), functools.partial(_apart, work, access))
    ):
        return found[0]
    return stores.in_tx_sync(target, work)


async def within(
    seconds: float | None, work: Callable[[Session], Awaitable[T]], records: Records
) -> list[T]:
    """Run `work` on the store's own connection. Return its result in a list, or `[]` if late."""
    if isinstance(records.store, JoinedStore):
        # This store uses the caller's connection, and may have no event loop.
        return [await work(records.reader())]
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            return [await work(records.reader())]
    return []


def _access_sync(target: Any) -> RecordsAccess:
    if isinstance(target, Store):
        return RecordsAccess.UNSUPPORTED
    if isinstance(target, TxOps):
        raise stores.asynchronous_tx()
    access: RecordsAccess = target.call(lambda tx: tx._records_access())
    return access


async def _apart(
    work: Callable[[Session], Awaitable[T]], access: RecordsAccess, records: Records
) -> list[T]:
    found = await within(seconds := _WAIT_S[access], work, records)
    if not found and access is RecordsAccess.DENIED:
        raise not_written(
            DatabaseError(
                "the transaction's role may not read the task's options, and the store got no "
                f"connection of its own within {seconds:g} s; grant that role SELECT on the table "
                "__alkstore_records"
            )
        )
    return found
