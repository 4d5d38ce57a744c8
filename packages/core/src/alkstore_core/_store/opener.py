"""Open a store for a caller that already holds a connection to its database.

Behind a pooler, such callers may hold every server connection, so waiting for one more would
deadlock. The engine therefore reads what it needs on the caller's connection. If it cannot, callers
wait only a few seconds, and the store goes on opening after they have given up.
"""

# ruff: noqa: SLF001 - this module is a private part of `Store`.
from __future__ import annotations

import concurrent.futures
import functools
from typing import TYPE_CHECKING, Any, Final, Protocol, cast

from alkstore_core._store.tx_methods import TxOps
from alkstore_core.support.background import in_thread, result_of, wait_for_future

if TYPE_CHECKING:
    from collections.abc import Callable
    from concurrent.futures import Future

    from alkstore_core._store.store import Store

_CHECK_S: Final = 0.05


class Joinable(Protocol):
    """A store whose `_opens_on_join` is true."""

    def _join(self, transaction: object, opener: Opener | None) -> Any: ...
    def _check_opening(self) -> None: ...


class Opener:
    """A store, with the blocking function that opens it."""

    def __init__(
        self,
        store: Store,
        open_store: Callable[[], object],
        is_home: Callable[[object], bool] = lambda _: False,
    ) -> None:
        """`is_home` says whether an argument of `join` is known to be on the store's database."""
        self.store: Store = store
        self.open: Callable[[], object] = open_store
        self.is_home: Callable[[object], bool] = is_home
        self._attempt: Future[object] | None = None
        self._outcome: Future[Store] | None = None

    @property
    def opens_on_join(self) -> bool:
        """Whether the store is still to be opened, and a joined call can do that."""
        return self.store._opens_on_join and self.store._runtime.is_new

    def join(self, transaction: object, /) -> Any:
        """Join a transaction. The handle's first call opens the store, if it is still new."""
        if not self.store._runtime.is_new:
            self.store._runtime.check_open()
        return cast("Joinable", self.store)._join(transaction, self)

    async def learn(self, transaction: object) -> bool:
        """Read what opening needs in a transaction. Return false if it needs another connection."""
        learned = self.join(transaction)._learn()
        return bool(learned if isinstance(learned, bool) else await learned)

    def learn_sync(self, transaction: object) -> bool:
        """Call `learn` from synchronous code, which cannot use an asynchronous transaction."""
        handle = self.join(transaction)
        return not isinstance(handle, TxOps) and bool(handle._learn())

    async def wait(self) -> Store:
        """Open the store and return it, unless it waits too long for a connection."""
        await wait_for_future(outcome := self.start())
        return result_of(outcome)

    def wait_sync(self) -> Store:
        """Call `wait` from synchronous code."""
        return result_of(self.start())

    def start(self) -> Future[Store]:
        """Start opening the store, unless that is in progress.

        The future fails early if the engine has waited too long for a connection.
        """
        if self._outcome is None or self._outcome.done():
            if self._attempt is None or self._attempt.done():
                self._attempt = in_thread(self.open, "alkstore-open")
            watch = functools.partial(self._watch, self._attempt)
            self._outcome = in_thread(watch, "alkstore-open")
        return self._outcome

    def _watch(self, attempt: Future[object]) -> Store:
        while not concurrent.futures.wait([attempt], _CHECK_S).done:
            cast("Joinable", self.store)._check_opening()
        attempt.result()
        return self.store
