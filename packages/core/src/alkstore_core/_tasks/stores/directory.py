"""Look up an App's shards by name, and choose the one that a call or transaction belongs to."""

# ruff: noqa: SLF001 - finding a transaction's store needs its handle's private attributes.
from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import logging
import os
import re
import weakref
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._store.handles import async_handle, is_handle, is_joined
from alkstore_core._store.registry import URLS
from alkstore_core._store.store import Store
from alkstore_core._store.tx_methods import TxOps
from alkstore_core._tasks.stores import stores
from alkstore_core.errors import AlkstoreError, DatabaseError, InvalidArgument
from alkstore_core.support.background import in_thread
from alkstore_core.support.capabilities import identifies_database, knows_own_connections
from alkstore_core.support.logs import event
from alkstore_core.support.quoting import quoted
from alkstore_core.support.shards import DEFAULT, MAIN, active_shard, check_shard_name

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from concurrent.futures import Future

    from alkstore_core._store.opener import Opener
    from alkstore_core._store.records import Records
    from alkstore_core._tasks.stores.stores import StoreSource

OPEN_WAIT_S: Final = 5.0
"""How long `App.open` waits for shards."""

_STORE_SCHEMA: Final = re.compile(r"(?<=[?&])store_schema=[^&]*&|[?&]store_schema=[^&]*$")

_log = logging.getLogger("alkstore_core.worker.tasks")

_directories: Final[weakref.WeakSet[Shards]] = weakref.WeakSet()


def shard_of(store: Store) -> str | None:
    """Return the shard name that this process's Apps give a store, if they agree on one."""
    found = (_source_of(each.sources.values(), store._runtime) for each in list(_directories))
    names = {source.name for source in found if source is not None}
    return names.pop() if len(names) == 1 else None


def has_store(main: StoreSource, store: Store) -> bool:
    """Return whether an App's source, or that of one of its shards, names a store's database."""
    try:
        return _source_of((main.named(shard_of(store)),), store._runtime) is not None
    except ValueError:  # The store is a shard of another App.
        return False


class Shards:
    """The main store and the shards of one App. Each is a `StoreSource`, opened on first use."""

    def __init__(self, main: StoreSource, shards: Mapping[str, StoreSource]) -> None:
        self.main: StoreSource = main
        self.sources: dict[str | None, StoreSource] = {None: main}
        self.sources.update(shards.items())
        self._opening: dict[tuple[int, str | None], Future[Store]] = {}
        for name, source in self.sources.items():
            source.name, source.shards = name, self
        _directories.add(self)

    def named(self, name: object) -> StoreSource:
        """Return a shard's `StoreSource`, or the main store's for `None` and `"main"`.

        Raises:
            ValueError: The App has no such shard.

        """
        if name is None or name == MAIN:
            return self.main
        if not isinstance(name, str) or name not in self.sources:
            known = ", ".join(repr(each or MAIN) for each in self.sources)
            raise ValueError(f"the App has no shard {quoted(name)}; use one of {known}")
        # If a test has replaced the App's store, use the replacement for every shard too, so that
        # the test cannot reach the real databases.
        return self.main if self.main.is_replaced else self.sources[name]

    def current(self) -> StoreSource:
        """Return the shard of the running job or `use_shard` block, or else the main store."""
        name = active_shard.get()
        return self.named(name) if name in self.sources else self.main

    async def testable(self) -> list[StoreSource]:
        """Return the stores whose jobs the test helper `drain` runs."""
        return self.testable_sync()

    def testable_sync(self) -> list[StoreSource]:
        """Call `testable` from synchronous code."""
        return list(dict.fromkeys(map(self.named, self.sources)))

    async def open(self) -> None:
        """Open all stores. Raise if the main store fails, but only log a shard's failure."""
        opening = self._open_shards()
        await self.main.open()
        await asyncio.to_thread(_wait_for_shards, opening)

    def open_sync(self) -> None:
        """Call `open` from synchronous code."""
        opening = self._open_shards()
        self.main.open_sync()
        _wait_for_shards(opening)

    async def open_one(self, source: StoreSource) -> Store:
        """Open one store in a separate thread.

        Concurrent calls for the same store share that thread, so that an unresponsive database does
        not tie up more and more threads.
        """
        return await asyncio.wrap_future(self._open(source, None))

    def _open_shards(self) -> dict[str, Future[Store]]:
        return {
            name: self._open(source, None)
            for name, source in self.sources.items()
            if name and not self.main.is_replaced and source.ready(blocking=False) is None
        }

    async def choose(self, tx: object, shard: object = DEFAULT) -> StoreSource:
        """Return the store that `tx` is on, or without `tx` the named or current shard.

        Raises:
            InvalidArgument: `tx` is not on `shard`, or on none of the App's databases.
            DatabaseError: The database that `tx` may be on cannot be reached.

        """
        candidates, found = self._candidates(tx, shard)
        if found is not None:
            return found
        for source in candidates:
            if await _owns(source.ready(blocking=False), tx):
                return source
        # The right store is unopened, or its server has restarted. First ask only on the caller's
        # connection, because waiting for another one can deadlock behind a pooler.
        openers: dict[StoreSource, Opener | None] = {}
        for source in candidates:
            openers[source] = await _open_through(source, tx)
            if await _owns(source.ready(blocking=False), tx, again=True):
                return source
        pending = {
            asyncio.wrap_future(self._reach(s, openers[s], s.ready(blocking=False))): s
            for s in candidates
        }
        return await _first_owner(pending, tx)

    def choose_sync(self, tx: object, shard: object = DEFAULT) -> StoreSource:
        """Call `choose` from synchronous code."""
        candidates, found = self._candidates(tx, shard)
        if found is not None:
            return found
        for source in candidates:
            if _owns_sync(source.ready(blocking=True), tx):
                return source
        openers: dict[StoreSource, Opener | None] = {}
        for source in candidates:
            openers[source] = _open_through_sync(source, tx)
            if _owns_sync(source.ready(blocking=True), tx, again=True):
                return source
        # Skip the stores that run on the caller's event loop: they cannot answer while this call
        # blocks that loop.
        reachable = {source: source.ready(blocking=True) for source in candidates}
        pending = {
            self._reach(source, openers[source], store): source
            for source, store in reachable.items()
            if store is None or store._runtime._home is not asyncio._get_running_loop()
        }
        failures: dict[StoreSource, BaseException] = {}
        for future in concurrent.futures.as_completed(pending):
            if (error := future.exception()) is not None:
                failures[pending[future]] = error
            elif _owns_sync(future.result(), tx, again=True):
                return pending[future]
        raise _not_found(candidates, failures)

    def _candidates(
        self, tx: object, shard: object
    ) -> tuple[Sequence[StoreSource], StoreSource | None]:
        """Return the stores that `tx` may be on, and the store to use if that is already known.

        If the second value is `None`, the caller must query the candidates to find the right one.
        """
        source = self.current() if shard is DEFAULT else self.named(shard)
        if tx is None or self.main.is_replaced:
            return (), source
        others = [each for each in self.sources.values() if each is not source]
        candidates = [source, *others] if shard is DEFAULT else [source]
        if not is_handle(tx):
            return candidates, None
        owner = _source_of(self.sources.values(), async_handle(tx)._runtime)
        if owner is None and is_joined(tx):
            return candidates, None
        if owner is None and shard is DEFAULT:
            raise InvalidArgument(
                "the transaction belongs to a store that is not one of the App's; name its shard "
                f"with shard=..., or shard={MAIN!r}"
            )
        if owner is not None and owner not in candidates:
            raise _not_found(candidates, {})
        return (), owner or source

    def _reach(
        self, source: StoreSource, opener: Opener | None, opened: Store | None
    ) -> Future[Store]:
        """Call `_open` for a caller that holds a connection, and so must not wait long."""
        return self._open(source, opened) if opener is None else opener.start()

    def _open(self, source: StoreSource, opened: Store | None) -> Future[Store]:
        """In a new thread, open a store or, if it is already `opened`, identify its database.

        Each store gets its own thread, so that an unresponsive database delays no other.
        """
        key = (os.getpid(), source.name)
        if (future := self._opening.get(key)) is None or future.done():
            future = self._opening[key] = in_thread(lambda: _open(source, opened), "alkstore-shard")
        return future


def checked_shards(main: StoreSource, given: object) -> Shards | None:
    """Validate the `shards` argument of an App."""
    if given is not None and not isinstance(given, Mapping):
        raise TypeError(f"shards must be a dict of names and URLs, not a {type(given).__name__}")
    sources = {}
    for name, target in (given or {}).items():
        if not target:
            raise ValueError(f"shard {name!r} has no URL: its value is {target!r}")
        sources[check_shard_name(name)] = stores.StoreSource(target)
    seen: dict[object, str] = {}
    default = main.given or os.environ.get("ALKSTORE_URL")
    for name, target in {MAIN: default, **{n: s.given for n, s in sources.items()}}.items():
        # Treat URLs that differ only in their schema as the same database. A transaction's shard is
        # found from its connection, which cannot tell such shards apart.
        where = target
        if isinstance(target, str):
            where = re.sub(r"[?&]schema=[^&]*", "", _STORE_SCHEMA.sub("", target))
        if where != "mem:" and (first := seen.setdefault(where, name)) != name:
            raise ValueError(f"{first!r} and {name!r} are the same database; give each its own")
    return Shards(main, sources) if sources else None


async def _first_owner(
    pending: dict[asyncio.Future[Store], StoreSource], tx: object
) -> StoreSource:
    """Return the store that `tx` is on, as soon as that one has been reached."""
    candidates = list(pending.values())
    failures: dict[StoreSource, BaseException] = {}
    try:
        while pending:
            done, _ = await asyncio.wait(pending, return_when=asyncio.FIRST_COMPLETED)
            for future in done:
                source = pending.pop(future)
                if (error := future.exception()) is not None:
                    failures[source] = error
                elif await _owns(future.result(), tx, again=True):
                    return source
    finally:
        for future in pending:
            future.add_done_callback(lambda each: each.cancelled() or each.exception())
    raise _not_found(candidates, failures)


def _wait_for_shards(opening: Mapping[str, Future[Store]]) -> None:
    concurrent.futures.wait(opening.values(), OPEN_WAIT_S)
    for name, future in opening.items():
        if problem := future.exception() if future.done() else "it has not answered yet":
            extra = event("shard.waiting") | {"shard": name}
            _log.warning("shard %r is not open: %s", name, problem, extra=extra)


def _open(source: StoreSource, opened: Store | None) -> Store:
    if opened is None:
        return source.open_sync()
    stores.call_sync(opened, _identify)
    return opened


async def _identify(records: Records) -> None:
    if identifies_database(engine := records.runtime.engine):
        await engine.identify()


def _source_of(sources: Iterable[StoreSource], runtime: object) -> StoreSource | None:
    url = next((url for store, url in list(URLS.items()) if store._runtime is runtime), None)
    for source in sources:
        with contextlib.suppress(InvalidArgument):
            found = source.configured
            if found == url or (isinstance(found, Store) and found._runtime is runtime):
                return source
    return None


async def _open_through(source: StoreSource, tx: object) -> Opener | None:
    """Open a store if that needs only the connection of `tx`. Return its `Opener` if it has one."""
    try:
        opener = await source.opener()
    except AlkstoreError:
        return None  # Opening the store raises this again, if no other store fits.
    with contextlib.suppress(InvalidArgument):
        if opener is not None and not is_handle(tx) and await opener.learn(tx):
            await opener.wait()
    return opener


def _open_through_sync(source: StoreSource, tx: object) -> Opener | None:
    try:
        opener = source.opener_sync()
    except AlkstoreError:
        return None
    with contextlib.suppress(InvalidArgument):
        if opener is not None and not is_handle(tx) and opener.learn_sync(tx):
            opener.wait_sync()
    return opener


def _joined(store: Store, tx: object) -> Any:
    """Join the store to transaction `tx`, or return `None` if its engine cannot do that."""
    if not knows_own_connections(store._runtime.engine):
        return None
    with contextlib.suppress(InvalidArgument):
        return stores.join(store, tx)
    return None


async def _owns(store: Store | None, tx: object, *, again: bool = False) -> bool:
    if store is None or not isinstance(handle := _joined(store, tx), TxOps):
        return _owns_sync(store, tx, again=again)
    return bool(await handle._use_session().is_on(store._runtime.engine, again=again))  # type: ignore[attr-defined]


def _owns_sync(store: Store | None, tx: object, *, again: bool = False) -> bool:
    if store is None or (handle := _joined(store, tx)) is None:
        return False
    if isinstance(handle, TxOps):
        raise stores.asynchronous_tx()
    return bool(
        handle.call(lambda own: own._use_session().is_on(store._runtime.engine, again=again))
    )


def _not_found(
    candidates: Sequence[StoreSource], failures: Mapping[StoreSource, BaseException]
) -> BaseException:
    if (error := next(iter(failures.values()), None)) is not None:
        if not isinstance(error, AlkstoreError) or len(candidates) == 1:
            return error
        reasons = (f"{s.name or MAIN!r} cannot be opened: {each}" for s, each in failures.items())
        failure = DatabaseError(
            "the transaction is on none of the databases that can be reached, and "
            + "; ".join(reasons)
        )
        failure.__cause__ = error
        return failure
    names = " or ".join(repr(each.name or MAIN) for each in candidates)
    return InvalidArgument(
        f"tx is not on the database of {names}, or is not a session, connection or transaction "
        "that `store.join` accepts"
    )
