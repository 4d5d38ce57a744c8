"""Transaction handles and context managers."""

from __future__ import annotations

import asyncio
import weakref
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from alkstore_core._store.runtime.lifecycle import quietly
from alkstore_core._store.runtime.transaction import OpenTx, begin
from alkstore_core._store.tx_methods import TxOps
from alkstore_core.errors import DatabaseError
from alkstore_core.support.spawning import call_on

if TYPE_CHECKING:
    from collections.abc import Callable, Generator
    from contextlib import AbstractAsyncContextManager
    from types import TracebackType

    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.spi import Session
    from alkstore_core.support.commit_guards import Guard


class TxHandle(TxOps):
    """A transaction. Its `*_tx` calls take effect together at `commit`, or not at all.

    It rolls back if the handle is garbage collected or the store is closed before `commit`. A
    handle cannot be reused. Concurrent calls on one handle run one at a time.
    """

    __slots__ = ("__weakref__", "_drop", "_tx")

    def __init__(self, tx: OpenTx) -> None:
        self._tx = tx
        self._drop = weakref.finalize(self, _dropped, asyncio.get_running_loop(), tx)
        self._drop.atexit = False

    async def commit(self) -> None:
        """Commit the transaction and wake receivers. The handle cannot be used afterwards.

        If the task is cancelled meanwhile, the cancellation is raised after the commit finishes.

        Raises:
            DatabaseError: the transaction had already ended, or the commit failed. A failed commit
                writes nothing, unless the message says that the outcome is unknown because the
                connection was lost.
            Closed: the store was closed and the transaction was rolled back.

        """
        await self._tx.commit()

    async def rollback(self) -> None:
        """Roll back the transaction. Do nothing if it has already ended.

        Raises:
            DatabaseError: the connection failed. The database still rolls the transaction back.

        """
        await self._tx.rollback()

    def _use_session(self) -> AbstractAsyncContextManager[Session]:
        return self._tx

    def _guard_commit(self, problem: str) -> Guard:
        return self._tx.unstarted.add(problem)

    def _on_rollback(self, callback: Callable[[], None]) -> Callable[[], bool] | None:
        tx = self._tx
        tx.on_rollback.append(callback)
        return lambda: tx in tx.runtime.transactions

    @property
    def _runtime(self) -> Runtime:
        return self._tx.runtime


def _dropped(loop: asyncio.AbstractEventLoop, tx: OpenTx) -> None:
    if tx.over:
        return
    tx.abandon()
    # The garbage collector may call this in any thread, even after the loop has closed.
    call_on(loop, tx.drop)


H_co = TypeVar("H_co", bound=TxHandle, covariant=True)


class _Beginning(Generic[H_co]):
    """Begins a transaction on `async with`, and keeps its handle alive until the block ends."""

    __slots__ = ("_held", "_runtime", "_wrap")

    def __init__(self, runtime: Runtime, wrap: Callable[[OpenTx], H_co]) -> None:
        self._runtime = runtime
        self._wrap = wrap
        self._held: tuple[OpenTx, H_co] | None = None

    async def __aenter__(self) -> H_co:
        tx = await begin(self._runtime)
        self._held = tx, self._wrap(tx)
        return self._held[1]

    def _take_tx(self) -> OpenTx:
        if self._held is None:
            raise DatabaseError("cannot exit a transaction block that was not entered")
        tx, self._held = self._held[0], None
        return tx


class BeginTx(_Beginning[H_co]):
    """A transaction about to begin: `await` it, or use it with `async with`.

    Leaving the block without `commit` rolls back.
    """

    __slots__ = ()

    def __await__(self) -> Generator[Any, Any, H_co]:
        return self._begin().__await__()

    async def __aexit__(
        self,
        exc_type: type[BaseException] | None,
        exc: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        await roll_back(self._take_tx(), exc)

    async def _begin(self) -> H_co:
        return self._wrap(await begin(self._runtime))


class Transaction(_Beginning[H_co]):
    """An async context manager that commits on success and rolls back on any exception."""

    __slots__ = ()

    async def __aexit__(
        self,
        exc_type: type[BaseException] | None,
        exc: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        tx = self._take_tx()
        if exc is not None:
            await roll_back(tx, exc)
        elif not tx.ended_by_caller:
            # The code in the block has not called `commit` or `rollback`. If something else ended
            # the transaction, such as a lost connection, `commit` raises to report that.
            await tx.commit()


async def roll_back(tx: OpenTx | TxHandle, error: BaseException | None) -> None:
    """Roll back at the end of a block, without hiding the `error` that has ended it."""
    if error is None:
        await tx.rollback()
    else:
        await quietly(tx.rollback())
