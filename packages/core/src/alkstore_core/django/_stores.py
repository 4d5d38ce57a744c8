"""Make an App's tasks read and write on the calling thread's Django connection."""

from __future__ import annotations

import asyncio
import importlib
import os
import weakref
from typing import TYPE_CHECKING, Any

from asgiref.sync import sync_to_async
from django.db import connections
from django.utils.connection import ConnectionProxy

from alkstore_core._joined_store import JoinedStore, loop_is_running
from alkstore_core.django._settings import IN_MEMORY, database_url, is_testing, setting
from alkstore_core.registry import open_store
from alkstore_core.sync import SyncStore
from alkstore_core.worker._tasks.stores import StoreSource

if TYPE_CHECKING:
    from alkstore_core.clock import Clock
    from alkstore_core.store import Store


def in_memory_engine() -> Any:
    """Import the SQLite engine's support for in-memory databases. Core depends on no engine."""
    open_store("sqlite:///unopened")  # Explains how to install the engine if it is missing.
    return importlib.import_module("alkstore_sqlite.in_memory")


class DjangoSource(StoreSource):
    """Follows `DATABASES`, with one store for each process and database."""

    def __init__(self) -> None:
        super().__init__(None)
        self.clock: Clock | None = None
        self.worker_stores: weakref.WeakSet[Store] = weakref.WeakSet()
        self._stores: dict[tuple[int, str, Clock | None], SyncStore[Any]] = {}
        self._view: JoinedStore | None = None

    @property
    def configured(self) -> str | Store:
        return self._overrides[-1] if self._overrides else database_url()

    def sync_store(self) -> SyncStore[Any]:
        """Return the open store on the configured database."""
        url, clock = database_url(), self.clock
        key = (os.getpid(), url, clock)
        if (store := self._stores.get(key)) is None:
            if is_testing() and not loop_is_running():
                # Without a test database, Django raises here before the real one is opened.
                connections[setting("DATABASE")].cursor().close()
            if url == IN_MEMORY:
                new = in_memory_engine().join_only_store(clock)
            else:
                new = open_store(url, clock=clock)
            store = self._stores.setdefault(key, SyncStore(new))
        if not store.wrapped.is_open:
            store.open()
        return store

    async def open(self) -> Store:
        return self.open_sync() if self._overrides else await sync_to_async(self.open_sync)()

    def open_sync(self) -> Store:
        if not self._overrides:
            return self._joined(self.sync_store().wrapped)
        store = self._overrides[-1]
        return self._joined(store) if store in self.worker_stores else store

    def _joined(self, store: Any) -> JoinedStore:
        """Return the view of a store on Django's connection."""
        view = self._view
        if view is None or view.original is not store:
            connection = ConnectionProxy(connections, setting("DATABASE"))
            view = self._view = JoinedStore(store.join(connection))
        return view

    async def close(self) -> None:
        await asyncio.to_thread(self.close_sync)

    def close_sync(self) -> None:
        for key in list(self._stores):
            if key[0] == os.getpid():
                self._stores.pop(key).close()
