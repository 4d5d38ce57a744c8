"""Find an App's store, and run work on it from any thread, event loop or transaction."""

# ruff: noqa: SLF001 - tasks use the sessions behind stores and transaction handles.
from __future__ import annotations

import asyncio
import contextlib
import functools
import os
import weakref
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final, Protocol, TypeVar

from alkstore_core._blocking.async_advice import async_form, warn_if_on_loop
from alkstore_core._blocking.bridge import Bridge, direct_writer
from alkstore_core._blocking.calls import Call
from alkstore_core._blocking.portal import exclusively, is_on_portal
from alkstore_core._store.handles import async_handle, is_handle, is_joined
from alkstore_core._store.joined import JoinedStore
from alkstore_core._store.opener import Opener
from alkstore_core._store.records import Records
from alkstore_core._store.registry import URLS, open_store
from alkstore_core._store.store import Store
from alkstore_core._store.tx_methods import TxOps
from alkstore_core._tasks.stores.blocked_loop import wait_for_loop, wait_for_loop_sync
from alkstore_core.errors import Closed, DatabaseError, InvalidArgument
from alkstore_core.support.availability import is_locked
from alkstore_core.support.background import in_thread
from alkstore_core.support.context_variables import set_to
from alkstore_core.support.job_contexts import inherited
from alkstore_core.support.native_threads import runs_here
from alkstore_core.support.quoting import quoted
from alkstore_core.support.shards import MAIN
from alkstore_core.support.urls import SecretUrl

if TYPE_CHECKING:
    import contextvars
    from collections.abc import Awaitable, Callable, Coroutine, Generator

    from alkstore_core.clock import Clock
    from alkstore_core.spi import Session
    from alkstore_core.support.capabilities import DirectWriter

T = TypeVar("T")
_Key = tuple[int, str | None]
"""Identifies an opened store: the process id, and the URL or `None` for a `Store` object."""

_in_worker: Final[ContextVar[set[Store] | None]] = inherited(
    ContextVar("alkstore_worker", default=None)
)
"""The stores that the current worker has open, or `None` outside a worker."""


class WrapsStore(Protocol):
    """A `SyncStore`, or an application's wrapper that forwards attributes to one."""

    @property
    def wrapped(self) -> Store:
        """The asynchronous store."""


class RendersURL(Protocol):
    """A SQLAlchemy `URL`."""

    def render_as_string(self, *, hide_password: bool) -> str:
        """Return the URL as text."""


class Directory(Protocol):
    """The interface of `Shards`, which looks up an App's stores by shard name."""

    sources: dict[str | None, StoreSource]

    def named(self, name: object) -> StoreSource: ...
    def current(self) -> StoreSource: ...
    async def choose(self, tx: object, shard: object) -> StoreSource: ...
    def choose_sync(self, tx: object, shard: object) -> StoreSource: ...
    async def open(self) -> None: ...
    def open_sync(self) -> None: ...
    async def open_one(self, source: StoreSource) -> Store: ...
    async def testable(self) -> list[StoreSource]: ...
    def testable_sync(self) -> list[StoreSource]: ...


class StoreSource:
    """Finds and opens the store that an App's tasks use.

    A URL is opened once in each process, on the background event loop of the sync API. The
    resulting store serves every thread and event loop, and is closed at exit. An unopened `Store`
    object is opened on the event loop of its first async caller, because that caller may also use
    the object directly.

    A worker opens the URL a second time, on its own event loop. Its jobs use the worker's store,
    except when a call would block that loop, the job has forked, or the worker has stopped. Code
    outside the worker opens the App's URL separately, so it keeps working when the worker closes
    its store.
    """

    name: str | None = None
    """The name of this source's shard, or `None` for the main store."""
    shards: Directory | None = None
    """The App's main store and all its shards, or `None` if it has no shards."""

    def __init__(self, given: object) -> None:
        if hasattr(given, "render_as_string"):
            given = given.render_as_string(hide_password=False)
        if isinstance(given, str):
            given = SecretUrl(given)
        self.given: str | Store | None = (
            given if given is None or isinstance(given, str) else _unwrap(given)
        )
        self._given_bridge: Bridge | None = getattr(given, "_bridge", None)
        self._overrides: list[Store] = []
        self._served: list[Store] = []
        self._own: dict[_Key, tuple[Store, Bridge | asyncio.AbstractEventLoop]] = {}
        self._openers: dict[_Key, Opener] = {}
        self._memory: dict[str, Store] = {}
        self._watchers: list[Callable[[Store], None]] = []
        self._loop: weakref.ref[asyncio.AbstractEventLoop] | None = None

    @property
    def configured(self) -> str | Store:
        """The store in use, or the URL to open.

        While a worker runs, this is the URL of the worker's store, if that is known.
        """
        if self._overrides:
            return self._worker_url(self._overrides[-1]) or self._overrides[-1]
        if not (found := self._default()):
            raise InvalidArgument("the App has no store: pass App(store=...) or set ALKSTORE_URL")
        if isinstance(found, str) and found.lower() == "mem:":
            # Reuse one store, because each open of `mem:` would create a new, empty database.
            found = self._memory.get(found) or self._memory.setdefault(found, open_store(found))
        return found

    @property
    def application_loop(self) -> asyncio.AbstractEventLoop | None:
        """The event loop that first used the App and is still running, such as a web server's."""
        loop = None if self._loop is None else self._loop()
        return loop if loop is not None and loop.is_running() else None

    @property
    def is_replaced(self) -> bool:
        """Whether a `use_store` block is active."""
        return len(self._overrides) > len(self._served)

    def watch(self, watcher: Callable[[Store], None]) -> None:
        """Call `watcher` with each store that the App uses, now or later, possibly repeatedly."""
        self._watchers.append(watcher)
        for store in (self.given, *self._served, *(store for store, _ in self._own.values())):
            if isinstance(store, Store):
                self.announce(store)
        with contextlib.suppress(InvalidArgument):
            if (store := self.ready(blocking=False)) is not None:
                self.announce(store)

    def announce(self, store: Store) -> None:
        """Pass a store that the App uses to the functions that were given to `watch`."""
        for watcher in self._watchers:
            # The store may be closed, or belong to the parent of a fork.
            with contextlib.suppress(Closed, DatabaseError):
                watcher(store)

    def transactions(self, tx: object) -> list[object]:
        """Return the transactions of which a write with this `tx` argument would be a part."""
        return [] if tx is None else [tx]

    async def with_hooks(self, build: Callable[[], T]) -> T:
        """Call a function that uses the App's `Hooks`, where they see an async caller's state."""
        return build()

    def current(self) -> StoreSource:
        """Return the `StoreSource` of the current shard, or of the main store if there is none.

        The current shard is that of the running job or of the enclosing `use_shard` block.
        """
        return self if self.shards is None else self.shards.current()

    def named(self, shard: object) -> StoreSource:
        """Return the `StoreSource` of the named shard. Raise `ValueError` if it does not exist."""
        if self.shards is not None:
            return self.shards.named(shard)
        if shard is not None and shard != MAIN:
            raise ValueError(
                f"the App has no shard {quoted(shard)}; declare it with App(shards=...)"
            )
        return self

    def all(self) -> list[StoreSource]:
        """Return the `StoreSource` of the App's main store and of each shard."""
        return [self] if self.shards is None else list(self.shards.sources.values())

    @contextlib.contextmanager
    def serving(self, store: Store) -> Generator[None]:
        """Make the code in the block, and the asyncio tasks it starts, use a worker's `store`."""
        worker = (self.shards and _in_worker.get()) or set()
        worker.add(store)
        self.announce(store)
        self._served.append(store)
        try:
            with set_to(_in_worker, worker), self.override(store):
                yield
        finally:
            self._served.remove(store)

    @contextlib.contextmanager
    def override(self, store: object) -> Generator[None]:
        """Use another store for the length of the block."""
        self._overrides.append(unwrapped := _unwrap(store))
        try:
            yield
        finally:
            del self._overrides[-1 - self._overrides[::-1].index(unwrapped)]

    def as_test_transaction(self) -> contextlib.AbstractContextManager[None]:
        """Make a framework treat this thread's open transactions like the one around a test."""
        return contextlib.nullcontext()

    async def store_of_test(self) -> Store | None:
        """Return a store on the connection of a framework's test, if no other store would do."""
        return None

    async def open(self) -> Store:
        """Return the store, opening it on first use."""
        if self.application_loop is None and _in_worker.get() is None:
            self._loop = weakref.ref(asyncio.get_running_loop())
        if (store := self.ready(blocking=False)) is not None:
            return store
        found = self.configured
        if isinstance(found, Store) and self._elect_this_loop(found):
            with self._opening(found):
                await _open(found)
            return found
        if self.shards is not None:
            return await self.shards.open_one(self)
        return await asyncio.to_thread(self._open_own, found)

    def open_sync(self) -> Store:
        """Return the store, opening it on first use."""
        return self.ready(blocking=True) or self._open_own(self.configured)

    async def target(self, tx: object) -> object:
        """Return where to write: a handle on transaction `tx`, or the store if `tx` is `None`."""
        if tx is not None and self.ready(blocking=False) is None:
            self._elect_this_loop(self.configured)
            if (opener := await self.opener()) is not None:
                await opener.learn(tx)
                await opener.wait()
        store = await self.open()
        return store if tx is None else join(store, tx)

    def target_sync(self, tx: object) -> object:
        """Call `target` from synchronous code."""
        if tx is not None and (opener := self.opener_sync()) is not None:
            opener.learn_sync(tx)
            opener.wait_sync()
        store = self.open_sync()
        if tx is None:
            warn_if_on_loop(store)
        return store if tx is None else join(store, tx)

    async def opener(self) -> Opener | None:
        """Return the store's `Opener`, if the store is not open and a joined call can open it."""
        if self.ready(blocking=False) is not None or is_on_portal():
            return None
        found = self.configured
        if isinstance(found, str) and _key(found) not in self._openers:
            # Creating a store imports its engine, which would block the event loop.
            await asyncio.wrap_future(in_thread(lambda: self._opener(found), "alkstore-open"))
        return self._opener(found)

    def opener_sync(self) -> Opener | None:
        """Call `opener` from synchronous code."""
        if self.ready(blocking=True) is not None or is_on_portal():
            return None
        _, home = self._created(found := self.configured)
        # A store that opens on the caller's event loop cannot do so while the caller blocks it.
        return self._opener(found) if isinstance(home, Bridge) or not runs_here(home) else None

    def _opener(self, found: str | Store) -> Opener | None:
        store, home = self._created(found)
        # After a fork, each of these calls makes the parent's store an unopened one.
        if isinstance(home, Bridge) and home is self._given_bridge:
            home.is_due_to_open()
        else:
            _leave_parent(store)
        opener = self._openers.get(key := _key(found))
        if opener is None or opener.store is not store:
            opener = self._openers[key] = Opener(store, functools.partial(self._open_own, found))
        return opener if opener.opens_on_join else None

    def _elect_this_loop(self, found: str | Store) -> bool:
        """Return whether the store is a `Store` object that opens on the running event loop."""
        if isinstance(found, str) or self._given_bridge is not None:
            return False
        loop = asyncio.get_running_loop()
        return self._elect(_key(found), found, loop)[1] is loop

    def _created(self, found: str | Store) -> tuple[Store, Bridge | asyncio.AbstractEventLoop]:
        """Return this process's store, which may be unopened, and what opens it."""
        if isinstance(found, str) and (known := self._own.get(_key(found))) is not None:
            return known
        store = open_store(found) if isinstance(found, str) else found
        given = self._given_bridge if store is self.given else None
        if not isinstance(given, Bridge | None):
            raise _mock_store()
        return self._elect(_key(found), store, given or Bridge(store))

    def _open_own(self, found: str | Store) -> Store:
        store, opener = self._created(found)
        with self._opening(store):
            if isinstance(opener, Bridge):
                if opener is not self._given_bridge:
                    _leave_parent(store)
                opener.open()
            else:
                _block_on(opener, Call(functools.partial(_open, store)))
        return store

    async def close(self) -> None:
        """Close the store if this object opened it."""
        store, opener = self._own.get(key := _key(None), (None, None))
        if store is not None and opener is asyncio.get_running_loop():
            del self._own[key]
            self._openers.pop(key, None)
            self._memory.clear()
            await store.close()
        if any(pid == os.getpid() for pid, _ in list(self._own)):
            await asyncio.to_thread(self.close_sync)

    def close_sync(self) -> None:
        """Close the store if this object opened it."""
        self._memory.clear()
        self._openers.clear()
        for key in [key for key in list(self._own) if key[0] == os.getpid()]:
            store, opener = self._own.pop(key, (None, None))
            if isinstance(opener, Bridge):
                opener.close()
            elif store is not None and opener is not None and opener.is_running():
                _block_on(opener, Call(store.close))

    def _elect(
        self, key: _Key, store: Store, opener: Bridge | asyncio.AbstractEventLoop
    ) -> tuple[Store, Bridge | asyncio.AbstractEventLoop]:
        """Record which event loop or sync `Bridge` opens the store, unless one is already recorded.

        Return the recorded store and opener. If several threads race, all of them get the store and
        opener that the first thread recorded.
        """
        self.announce(store)
        chosen = self._own.setdefault(key, (store, opener))
        if not isinstance(chosen[1], Bridge) and chosen[1].is_closed():
            chosen = self._own[key] = (store, opener)
        return chosen

    @contextlib.contextmanager
    def _opening(self, store: Store) -> Generator[None]:
        try:
            yield
        except DatabaseError as error:
            if store._runtime.engine.single_writer and is_locked(error):
                error.add_note(
                    "The tables cannot be created while a transaction is open: call app.open() "
                    "or app.open_sync() at startup."
                )
            raise

    def _default(self) -> str | Store:
        return self.given or SecretUrl(os.environ.get("ALKSTORE_URL", ""))

    def _worker_url(self, store: Store) -> str | None:
        """Return the URL that a worker's store was opened from, if it is known.

        Return `None` if the application passed that store object itself, to the App or `use_store`.
        """
        chosen = store is self.given or self._overrides.count(store) > self._served.count(store)
        return None if chosen else URLS.get(store)

    def ready(self, *, blocking: bool) -> Store | None:
        """Return the store if it is already open, or else `None`.

        If `blocking` is true and the caller is on the worker's event loop, do not return the
        worker's store: a blocking call would wait for that same loop, and deadlock.
        """
        found = self.configured
        if isinstance(found, Store):
            return found if found.is_open or self._overrides else None
        for served in self._served[::-1]:
            if (
                (served in (_in_worker.get() or ()) or found != self._default())
                and served.is_open
                and URLS.get(served) == found
                and not (blocking and served._runtime._home is asyncio._get_running_loop())
            ):
                return served
        store, _ = self._own.get(_key(found), (None, None))
        return store if store is not None and store.is_open else None


def _key(found: str | Store | None) -> _Key:
    return os.getpid(), found if isinstance(found, str) else None


async def call(store: Store, work: Callable[[Records], Coroutine[Any, Any, T]]) -> T:
    """Run work on the store's event loop."""
    if isinstance(store, JoinedStore) and store.blocks:
        return await store.hop(call_sync, store, work)
    home = _home(store)
    if home is asyncio.get_running_loop():
        return await work(Records(store))
    if isinstance(store, JoinedStore):
        await wait_for_loop(home)
    return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work(Records(store)), home))


def call_sync(store: Store, work: Callable[[Records], Awaitable[T]]) -> T:
    """Run work on the store's event loop and block until it ends."""
    if isinstance(store, JoinedStore) and store.blocks:
        return store.run_blocking(work(Records(store)))
    return block_on_store(store, Call(functools.partial(work, Records(store))))


def block_on_store(store: Store, work: Call[T]) -> T:
    """Run `work` on the store's event loop, and block the calling thread until it ends."""
    home = _home(store)
    if isinstance(store, JoinedStore) and not runs_here(home):
        wait_for_loop_sync(home)
    return _block_on(home, work)


def direct(store: Store) -> DirectWriter | None:
    """Return a writer that commits in the calling thread, or `None` if that is not possible."""
    if isinstance(store, JoinedStore):
        return None
    _running_loop_of(store)
    return direct_writer(store._runtime)


def clock_of(target: Any) -> Clock | None:
    """Return the injected clock of a store or a transaction handle."""
    owner = target if isinstance(target, Store) else async_handle(target)
    return owner._runtime.engine.clock


def may_need_tx(store: Store) -> bool:
    """Return whether a write without `tx=` could be blocked by the caller's open transaction."""
    return store._runtime.engine.single_writer and not isinstance(store, JoinedStore)


def is_local(store: Store) -> bool:
    """Return whether an open store belongs to the running event loop."""
    return _home(store) is asyncio.get_running_loop()


def _block_on(home: asyncio.AbstractEventLoop, work: Call[T]) -> T:
    if runs_here(home):
        raise InvalidArgument(f"this call would block the store's event loop; {async_form()}")

    def submit(callback: Callable[[], None], context: contextvars.Context) -> None:
        home.call_soon_threadsafe(callback, context=context)

    return work.make(submit)


def join(store: Store, tx: object) -> Any:
    """Return `tx` if it is already a transaction handle, and otherwise `store.join(tx)`."""
    if is_handle(tx):
        return tx
    if not hasattr(store, "join"):
        raise InvalidArgument(
            f"the App's store cannot join this {type(tx).__name__}, because it is not in a SQL "
            "database; pass a handle from store.transaction(), or use a store on the "
            "application's database, also in tests"
        )
    return store.join(tx)


async def in_tx(handle: Any, work: Callable[[Session], Awaitable[T]]) -> T:
    """Run work in the transaction of a handle."""
    if not isinstance(handle, TxOps):
        return in_tx_sync(handle, work)
    async with handle._use_session() as session:
        return await work(session)


def in_tx_sync(handle: Any, work: Callable[[Session], Awaitable[T]]) -> T:
    """Run work in the transaction of a blocking handle."""
    if isinstance(handle, TxOps):
        raise asynchronous_tx()
    value: T = handle.call(functools.partial(in_tx, work=work))
    return value


def asynchronous_tx() -> InvalidArgument:
    """Return the error for a blocking call that was given an asynchronous transaction."""
    return InvalidArgument(f"this transaction is asynchronous; {async_form()}")


async def _open(store: Store) -> None:
    _leave_parent(store)
    await store.open()


def _leave_parent(store: Store) -> None:
    with exclusively():
        store._runtime.reset_after_fork()


def _home(store: Store) -> asyncio.AbstractEventLoop:
    """Return the store's event loop, for a caller that may wait for it."""
    home: object = _running_loop_of(store)
    if not isinstance(home, asyncio.AbstractEventLoop):
        raise _mock_store()
    return home


def _running_loop_of(store: Store) -> asyncio.AbstractEventLoop:
    store._runtime.check_open()
    home = store._runtime._home
    if home is None or not home.is_running():
        raise Closed(
            "the event loop that opened the store is not running; give the App a URL or a "
            "SyncStore, which work from any thread and event loop"
        )
    return home


def _mock_store() -> TypeError:
    """Return the error for a call that would wait forever for a mock's event loop.

    `App` itself accepts a mock, because a test may never use it, or replace it with `use_store`.
    """
    return TypeError(
        "the App's store has no real event loop, so it is probably a mock; "
        'in tests, use App("mem:") or a MemStore'
    )


def _unwrap(store: object) -> Store:
    if is_joined(store):
        return JoinedStore(store)
    inner = getattr(store, "wrapped", store)
    if not isinstance(inner, Store):
        raise TypeError(f"expected a Store or a SyncStore, not {type(store).__name__}")
    return inner
