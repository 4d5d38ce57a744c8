"""Find an App's store, and run work on it from any thread, event loop or transaction."""

# ruff: noqa: SLF001 - tasks use the sessions behind stores and transaction handles.
from __future__ import annotations

import asyncio
import contextlib
import functools
import os
from typing import TYPE_CHECKING, Any, Protocol, TypeVar

from alkstore_core._blocking.bridge import Bridge
from alkstore_core._blocking.calls import Call
from alkstore_core._blocking.portal import exclusively
from alkstore_core._joined_store import JoinedStore, is_joined
from alkstore_core._records import Records
from alkstore_core._tx_methods import TxOps
from alkstore_core.errors import Closed, DatabaseError, InvalidArgument
from alkstore_core.registry import open_store
from alkstore_core.store import Store

if TYPE_CHECKING:
    import contextvars
    from collections.abc import Awaitable, Callable, Coroutine, Generator

    from alkstore_core.spi import Session

T = TypeVar("T")


class WrapsStore(Protocol):
    """A `SyncStore`."""

    @property
    def wrapped(self) -> Store:
        """The asynchronous store."""


class RendersURL(Protocol):
    """A SQLAlchemy `URL`."""

    def render_as_string(self, *, hide_password: bool) -> str:
        """Return the URL as text."""


class StoreSource:
    """The store that an App's tasks use.

    A URL is opened on the background loop of the sync API, once in each process. It therefore
    serves every thread and event loop, and is closed at exit. An unopened `Store` is opened on
    the loop of its first async caller, who may also use it directly.
    """

    app: Any = None

    def __init__(self, given: object) -> None:
        if hasattr(given, "render_as_string"):
            given = given.render_as_string(hide_password=False)
        self.given: str | Store | None = (
            given if given is None or isinstance(given, str) else _unwrap(given)
        )
        self._given_bridge: Bridge | None = getattr(given, "_bridge", None)
        self._overrides: list[Store] = []
        self._own: dict[int, tuple[Store, Bridge | asyncio.AbstractEventLoop]] = {}
        self._memory: dict[str, Store] = {}

    @property
    def configured(self) -> str | Store:
        """The store in use, or the URL to open."""
        found = self._overrides[-1] if self._overrides else self.given
        found = found or os.environ.get("ALKSTORE_URL")
        if not found:
            raise InvalidArgument("the App has no store: pass App(store=...) or set ALKSTORE_URL")
        if isinstance(found, str) and found.lower() == "mem:":
            # Each open of this URL would create another database.
            found = self._memory.get(found) or self._memory.setdefault(found, open_store(found))
        return found

    @contextlib.contextmanager
    def override(self, store: object) -> Generator[None]:
        """Use another store for the length of the block."""
        self._overrides.append(unwrapped := _unwrap(store))
        try:
            yield
        finally:
            del self._overrides[-1 - self._overrides[::-1].index(unwrapped)]

    async def open(self) -> Store:
        """Return the store, opening it on first use."""
        if (store := self._ready()) is not None:
            return store
        found = self.configured
        if isinstance(found, Store) and self._given_bridge is None:
            loop = asyncio.get_running_loop()
            if self._elect(found, loop)[1] is loop:
                with self._opening(found):
                    await _open(found)
                return found
        return await asyncio.to_thread(self.open_sync)

    def open_sync(self) -> Store:
        """Return the store, opening it on first use."""
        if (store := self._ready()) is not None:
            return store
        found = self.configured
        store = open_store(found) if isinstance(found, str) else found
        store, opener = self._elect(store, self._given_bridge or Bridge(store))
        with self._opening(store):
            if isinstance(opener, Bridge):
                if opener is not self._given_bridge:
                    _leave_parent(store)
                opener.open()
            else:
                _block_on(opener, functools.partial(_open, store))
        return store

    async def close(self) -> None:
        """Close the store if this object opened it."""
        store, opener = self._own.get(os.getpid(), (None, None))
        if store is not None and opener is asyncio.get_running_loop():
            del self._own[os.getpid()]
            self._memory.clear()
            await store.close()
        elif store is not None:
            await asyncio.to_thread(self.close_sync)

    def close_sync(self) -> None:
        """Close the store if this object opened it."""
        store, opener = self._own.pop(os.getpid(), (None, None))
        self._memory.clear()
        if isinstance(opener, Bridge):
            opener.close()
        elif store is not None and opener is not None and opener.is_running():
            _block_on(opener, store.close)

    def _elect(
        self, store: Store, opener: Bridge | asyncio.AbstractEventLoop
    ) -> tuple[Store, Bridge | asyncio.AbstractEventLoop]:
        """Choose where the store is opened. Threads that race all get the first answer."""
        chosen = self._own.setdefault(os.getpid(), (store, opener))
        if not isinstance(chosen[1], Bridge) and chosen[1].is_closed():
            chosen = self._own[os.getpid()] = (store, opener)
        return chosen

    @contextlib.contextmanager
    def _opening(self, store: Store) -> Generator[None]:
        try:
            yield
        except DatabaseError as error:
            if store._runtime.engine.single_writer and "locked" in str(error):
                error.add_note(
                    "The tables cannot be created while a transaction is open: call app.open() "
                    "or app.open_sync() at startup."
                )
            raise

    def _ready(self) -> Store | None:
        found = self.configured
        if isinstance(found, Store):
            return found if found.is_open or self._overrides else None
        store, _ = self._own.get(os.getpid(), (None, None))
        return store if store is not None and store.is_open else None


async def call(store: Store, work: Callable[[Records], Coroutine[Any, Any, T]]) -> T:
    """Run work on the store's event loop."""
    if isinstance(store, JoinedStore) and store.blocks:
        return await store.hop(call_sync, store, work)
    home = _home(store)
    if home is asyncio.get_running_loop():
        return await work(Records(store))
    return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work(Records(store)), home))


def call_sync(store: Store, work: Callable[[Records], Awaitable[T]]) -> T:
    """Run work on the store's event loop and block until it ends."""
    if isinstance(store, JoinedStore) and store.blocks:
        return store.run_blocking(work(Records(store)))
    return _block_on(_home(store), functools.partial(work, Records(store)))


def is_local(store: Store) -> bool:
    """Return whether an open store belongs to the running event loop."""
    return _home(store) is asyncio.get_running_loop()


def _block_on(home: asyncio.AbstractEventLoop, work: Callable[[], Awaitable[T]]) -> T:
    with contextlib.suppress(RuntimeError):
        if home is asyncio.get_running_loop():
            raise InvalidArgument(
                "a *_sync method would block the store's event loop; await the async method"
            )

    def submit(callback: Callable[[], None], context: contextvars.Context) -> None:
        home.call_soon_threadsafe(callback, context=context)

    return Call(work).make(submit)


def is_handle(tx: object) -> bool:
    """Return whether an object is one of our transaction handles or joined objects."""
    return hasattr(tx, "enqueue_tx")


def join(store: Store, tx: object) -> Any:
    """Return a handle for a transaction, joining it unless it is a handle already."""
    if is_handle(tx):
        return tx
    if not hasattr(store, "join"):
        raise InvalidArgument(
            f"{type(store).__name__} cannot join a {type(tx).__name__}; pass a handle from "
            "store.transaction(), or use a store on the application's database"
        )
    return store.join(tx)


async def in_tx(handle: Any, work: Callable[[Session], Awaitable[T]]) -> T:
    """Run work in the transaction of a handle."""
    if not isinstance(handle, TxOps):
        return in_tx_sync(handle, work)
    async with handle._turn() as session:
        return await work(session)


def in_tx_sync(handle: Any, work: Callable[[Session], Awaitable[T]]) -> T:
    """Run work in the transaction of a blocking handle."""
    if isinstance(handle, TxOps):
        raise InvalidArgument("this transaction is asynchronous; await the method without _sync")
    value: T = handle.call(functools.partial(in_tx, work=work))
    return value


async def _open(store: Store) -> None:
    _leave_parent(store)
    await store.open()


def _leave_parent(store: Store) -> None:
    with exclusively():
        store._runtime.reset_after_fork()


def _home(store: Store) -> asyncio.AbstractEventLoop:
    store._runtime.check_open()
    home = store._runtime._home
    if home is None or not home.is_running():
        raise Closed(
            "the event loop that opened the store is not running; give the App a URL or a "
            "SyncStore, which work from any thread and event loop"
        )
    return home


def _unwrap(store: object) -> Store:
    if is_joined(store):
        return JoinedStore(store)
    inner = getattr(store, "wrapped", store)
    if not isinstance(inner, Store):
        raise TypeError(f"expected a Store or a SyncStore, not {type(store).__name__}")
    return inner
