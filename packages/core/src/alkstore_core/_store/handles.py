"""Base classes that tell the kinds of transaction handle apart.

An asynchronous handle is a `TxOps`, and a synchronous one is a `BlockingTx`. Either is also a
`Joined` if the application owns its transaction.

An application may pass a wrapper that forwards attributes to a synchronous handle, such as a
mock. `isinstance` would reject it, so use the functions of this module on an application's objects.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, TypeGuard, TypeVar

from alkstore_core._store.tx_methods import TxOps

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core.support.commit_guards import Guard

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

    def _guard_commit(self, problem: str) -> Guard | None:
        """Implement `guard_commit`, for an async call that was given this handle by mistake."""
        return self._tx._guard_commit(problem)  # noqa: SLF001 - the same handle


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


def is_handle(tx: object) -> TypeGuard[TxOps | BlockingTx]:
    """Return whether `tx` is an alkstore transaction handle, such as `store.join` returns."""
    return hasattr(tx, "enqueue_tx")


def is_joined(tx: object) -> TypeGuard[Joined]:
    """Return whether `tx` is a handle on the application's own transaction."""
    return is_handle(tx) and hasattr(tx, "in_transaction")


def async_handle(handle: TxOps | BlockingTx) -> TxOps:
    """Return the handle itself, or the asynchronous one behind a blocking handle."""
    return handle if isinstance(handle, TxOps) else handle._tx  # noqa: SLF001 - its own class.
