"""The store and the `Fleet` that the parts of `SyncFleet` share."""

from __future__ import annotations

from typing import Any

from alkstore_core.fleet import Fleet
from alkstore_core.sync._store import SyncStore


class SyncFleetAccess:
    """The base class of each part of `SyncFleet`."""

    def __init__(self, store: SyncStore[Any]) -> None:
        if not isinstance(store, SyncStore):
            raise TypeError(f"SyncFleet needs a SyncStore, not {type(store).__name__}")
        self._store = store
        self._fleet = Fleet(store.wrapped)
