"""Base classes that tell the kinds of transaction handle apart.

An asynchronous handle is a `TxOps`, and a synchronous one is a `BlockingTx`. Either is also a
`Joined` if the application owns its transaction.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, Protocol, TypeGuard, TypeVar, runtime_checkable

from alkstore_core._store.tx_methods import TxOps

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

T = TypeVar("T")


class BlockingTx(ABC):
    """A handle whose `*_tx` calls block, and are made by an asynchronous handle."""

    __slots__ = ()

    @property
    @abstractmethod
    def _tx(self) -> TxOps:
        """The asynchronous handle."""

    @abstractmethod
    def call(self, f: Callable[[Any], Awaitable[T]]) -> T:
        """Await `f` with the asynchronous handle, and return its result."""


class Joined(ABC):
    """A handle on the application's own transaction, which `store.join` returns."""

    __slots__ = ()

    @property
    @abstractmethod
    def in_transaction(self) -> bool:
        """Whether writes commit with the application's transaction. If not, each call commits."""

    @property
    @abstractmethod
    def _django(self) -> object:
        """Django's connection, if that is what was joined, or else `None`."""


@runtime_checkable
class JoiningStore(Protocol):
    """A store that has `join`. A third-party store need not extend `SqlStore` for that."""

    def join(self, transaction: object, /) -> Any:
        """See `SqlStore.join`."""


def can_join(store: object) -> TypeGuard[JoiningStore]:
    """Return whether a store can take part in the application's transactions."""
    # For a protocol, `issubclass` caches its answer, and `isinstance` is slow on Python 3.11.
    return issubclass(store.__class__, JoiningStore)


def is_handle(tx: object) -> TypeGuard[TxOps | BlockingTx]:
    """Return whether `tx` is an alkstore transaction handle, such as `store.join` returns."""
    return isinstance(tx, (TxOps, BlockingTx))


def async_handle(handle: TxOps | BlockingTx) -> TxOps:
    """Return the handle itself, or the asynchronous one behind a blocking handle."""
    return handle if isinstance(handle, TxOps) else handle._tx  # noqa: SLF001 - its own class.
