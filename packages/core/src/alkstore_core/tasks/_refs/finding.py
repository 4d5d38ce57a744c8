"""Find the job that holds a unique key, where an enqueue with the same options would write."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any

from alkstore_core._state.unique import find_holder
from alkstore_core._store.handles import async_handle
from alkstore_core.store import Store
from alkstore_core.support.shards import DEFAULT, public_id
from alkstore_core.tasks._stores import destination, reading, stores

if TYPE_CHECKING:
    from alkstore_core.spi import Session
    from alkstore_core.tasks._enqueuing.call_options import CallOptions
    from alkstore_core.tasks._stores.stores import StoreSource


async def find(app: StoreSource, options: CallOptions, key: str) -> str | None:
    """Return the id of the job that holds the key, including its shard."""
    source = await destination.choose(app, tx := options.get("tx"), options.get("shard", DEFAULT))
    ref = await reading.read(app, tx, source.name, partial(find_holder, key))
    if ref is None and _is_only_writer(target := await destination.find(source, tx)):
        ref = await stores.in_tx(target, partial(_find_uncommitted, key))
    return ref and public_id(source.name, ref)


def find_sync(app: StoreSource, options: CallOptions, key: str) -> str | None:
    """Call `find` from synchronous code."""
    source = destination.choose_sync(app, tx := options.get("tx"), options.get("shard", DEFAULT))
    ref = reading.read_sync(app, tx, source.name, partial(find_holder, key))
    if ref is None and _is_only_writer(target := destination.find_sync(source, tx)):
        ref = stores.in_tx_sync(target, partial(_find_uncommitted, key))
    return ref and public_id(source.name, ref)


def _is_only_writer(target: Any) -> bool:
    """Return whether `target` is a transaction on an engine with one writer, such as SQLite."""
    if isinstance(target, Store):
        return False
    return async_handle(target)._runtime.engine.single_writer  # noqa: SLF001 - internal to core.


async def _find_uncommitted(key: str, session: Session) -> str | None:
    """Look in the caller's transaction, because the first read was outside it."""
    # An enqueue usually follows, and SQLite cannot upgrade a transaction that began by reading.
    await session.add_or_lock_records(())
    return await find_holder(key, session)
