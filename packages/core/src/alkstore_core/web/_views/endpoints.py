"""The state that the groups of endpoints have in common."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._store.runtime.singleflight import SingleFlight
from alkstore_core.fleet import Fleet

if TYPE_CHECKING:
    from alkstore_core._store.store import Store
    from alkstore_core.web._access import Access
    from alkstore_core.web._rendering import Pages


class Endpoints:
    """A group of related endpoints for one store."""

    def __init__(self, store: Store, pages: Pages, access: Access) -> None:
        self._store = store
        self._fleet = Fleet(store)
        self._pages = pages
        self._access = access
        self._single_flight = SingleFlight()
