"""A synchronous store that opens itself when it is first used."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from alkstore_core._blocking.bridge import Bridge
from alkstore_core._store.opener import Opener
from alkstore_core.sync._store import SyncStore

if TYPE_CHECKING:
    from alkstore_core._store.store import Store


class OnDemandStore(SyncStore[Any]):
    """A `SyncStore` that its first call opens.

    On Postgres, a call in a joined transaction then needs only that transaction's connection.
    """

    def __init__(self, store: Store) -> None:
        """Take ownership of a store that has not been opened."""
        super().__init__(store)
        self._bridge = Bridge(store, opens_on_use=True)
        self._opener = Opener(store, self._bridge.open)

    @property
    def wrapped(self) -> Any:
        """The asynchronous store. Reading this opens it."""
        if self._is_new:
            self._opener.open()
        return self._wrapped

    @property
    def is_open(self) -> bool:
        """Whether the store accepts calls, which it does until it is closed."""
        return self._is_new or self._store.is_open

    @property
    def _is_new(self) -> bool:
        return self._store._runtime.is_new  # noqa: SLF001 - internal to core.
