"""Write in the caller's transaction if there is one, and otherwise in a new one."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core._store.handles import is_handle, is_joined
from alkstore_core._store.joined import JoinedStore, _HoppingTx
from alkstore_core._store.store import Store
from alkstore_core._store.tx_methods import TxOps
from alkstore_core._tasks.stores import stores
from alkstore_core.completion import to_the_end
from alkstore_core.errors import DatabaseError
from alkstore_core.support.private_names import is_in_atomic
from alkstore_core.support.shards import DEFAULT
from alkstore_core.support.spawning import start_task
from alkstore_core.support.unawaited import write_in

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core._store.records import Records
    from alkstore_core._tasks.stores.stores import StoreSource
    from alkstore_core.spi import Session

T = TypeVar("T")
F = TypeVar("F")


def write_with_tx(method: F) -> F:
    """Decorate a method that takes `tx=`, on an object that has a `_source`; see `write_in`."""
    return write_in(lambda own, _, kwargs: own._source.transactions(kwargs.get("tx")))(method)


async def choose(app: StoreSource, tx: object, shard: object = DEFAULT) -> StoreSource:
    """Return the `StoreSource` of the main store or shard on which transaction `tx` is open.

    Without `tx`, choose the shard named `shard`, or by default the current shard.
    """
    return app if app.shards is None else await app.shards.choose(tx, shard)


def choose_sync(app: StoreSource, tx: object, shard: object = DEFAULT) -> StoreSource:
    """Call `choose` from synchronous code."""
    return app if app.shards is None else app.shards.choose_sync(tx, shard)


async def find(source: StoreSource, tx: object) -> object:
    """Return where to write: a handle for transaction `tx`, or the open store if `tx` is `None`."""
    return tx if is_handle(tx) else await source.target(tx)


def find_sync(source: StoreSource, tx: object) -> object:
    """Call `find` from synchronous code."""
    return tx if is_handle(tx) else source.target_sync(tx)


async def save(
    app: StoreSource, tx: object, shard: object, work: Callable[[Session], Awaitable[T]]
) -> T:
    """Run `work` in `tx`, or else in a new transaction on the chosen store or shard."""
    return await write(await find(await choose(app, tx, shard), tx), work)


def save_sync(
    app: StoreSource, tx: object, shard: object, work: Callable[[Session], Awaitable[T]]
) -> T:
    """Call `save` from synchronous code."""
    return write_sync(find_sync(choose_sync(app, tx, shard), tx), work)


async def write(target: object, work: Callable[[Session], Awaitable[T]]) -> T:
    """Run `work` in the transaction `target`, or in a new transaction if `target` is a store."""
    if isinstance(target, Store):
        return await stores.call(target, functools.partial(_commit, work))
    return await stores.in_tx(target, work)


async def write_all_or_nothing(target: object, work: Callable[[Session], Awaitable[T]]) -> T:
    """Like `write`, for work of which the application must never commit only a part."""
    if isinstance(target, _HoppingTx):  # Each of its statements would commit on its own.
        return await write(target.view, work)
    if isinstance(target, TxOps) and is_joined(target):
        # The application may catch a timeout around this call, and then commit.
        return await to_the_end(start_task(write(target, work)))
    return await write(target, work)


def write_sync(target: object, work: Callable[[Session], Awaitable[T]]) -> T:
    """Call `write` from synchronous code."""
    if isinstance(target, Store):
        return stores.call_sync(target, functools.partial(_commit, work))
    return stores.in_tx_sync(target, work)


async def is_in_transaction(target: object) -> bool:
    """Return whether a write to `target` commits only when the application commits."""
    if isinstance(target, JoinedStore):
        return await target.hop(is_in_transaction_sync, target)
    return is_in_transaction_sync(target)


def is_in_transaction_sync(target: Any) -> bool:
    """Call `is_in_transaction` from synchronous code. A test's own transaction does not count."""
    # ruff: noqa: SLF001 - internal to core.
    if isinstance(target, JoinedStore):
        if (target := target._tx)._django is None:
            return False  # A test has passed its connection to `use_store`.
    elif not is_joined(target):
        return not isinstance(target, Store)
    django: Any = target._django
    if django is not None and django.in_atomic_block:
        return is_in_atomic(django)
    return bool(target.in_transaction)


async def _commit(work: Callable[[Session], Awaitable[T]], records: Records) -> T:
    async def commit() -> T:
        async with records.transaction() as session:
            return await work(session)

    try:
        return await records.commit_alone(commit)
    except DatabaseError as error:
        if stores.may_need_tx(records.store):
            error.add_note("Inside a transaction, pass it as tx=...")
        raise
