"""Give synchronous code access to an App's store, without taking ownership of the store."""

# ruff: noqa: SLF001 - the view is assembled from the parts of a store and a call.
from __future__ import annotations

from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core._blocking.bridge import Bridge
from alkstore_core._store.joined import JoinedStore
from alkstore_core._tasks.stores.stores import block_on_store
from alkstore_core.sync._on_demand import OnDemandStore
from alkstore_core.sync._store import SyncStore

if TYPE_CHECKING:
    from alkstore_core._blocking.calls import Call
    from alkstore_core._store.opener import Opener
    from alkstore_core._store.store import Store

T = TypeVar("T")


def borrow(store: Store) -> SyncStore[Any]:
    """Return a synchronous view of an open store, whichever event loop the store runs on.

    The view neither opens nor closes the store.
    """
    view = SyncStore(store)
    view._bridge = _Borrowed(store)
    return view


def borrow_unopened(opener: Opener) -> SyncStore[Any]:
    """Return a view like that of `borrow`, whose first call opens the store."""
    view = OnDemandStore(opener.store)
    view._bridge, view._opener = _Borrowed(opener.store, opener), opener
    return view


class _Borrowed(Bridge):
    def __init__(self, store: Store, opener: Opener | None = None) -> None:
        super().__init__(store)
        self._opener = opener

    def make(self, call: Call[T]) -> T:
        store = self._store
        if isinstance(store, JoinedStore) and store.blocks and call._work is not None:
            return store.run_blocking(call._work())
        return block_on_store(store, call)

    def open(self) -> None:
        self._reach()
        self._store._runtime.check_open()

    def close(self) -> None:
        """Do nothing, because the App owns the store and closes it."""

    def is_due_to_open(self) -> bool:
        return self._opener is not None and self._store._runtime.is_new

    def pinned(self) -> Bridge:
        return self

    def _reach(self) -> Any:
        if self._opener is not None and self.is_due_to_open():
            self._opener.open()
        return self
