"""A transaction's state, session and write lock."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, TypeVar

from alkstore_core._store.runtime.lifecycle import quietly
from alkstore_core.errors import DatabaseError, NotSupported
from alkstore_core.support.commit_guards import Unstarted
from alkstore_core.support.failed_writes import not_committed, wrote_nothing

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable
    from types import TracebackType

    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.errors import AlkstoreError
    from alkstore_core.slot import Lease
    from alkstore_core.spi import Session, TxSession

T = TypeVar("T")


class OpenTx:
    """An open transaction, which owns a session and, on single-writer engines, the write lock.

    Enter it with `async with` to use the session, one operation at a time. After a failed or
    cancelled operation it can only be rolled back: its contents are unknown, and some databases
    would silently turn its COMMIT into a ROLLBACK.
    """

    def __init__(self, runtime: Runtime, session: TxSession, lease: Lease | None) -> None:
        self.session = session
        self.runtime = runtime
        self._lease = lease
        self._lock = asyncio.Lock()
        # Store errors as text. An exception's traceback would keep the application's `TxHandle`
        # alive, and so prevent the rollback that happens when that handle is garbage-collected.
        self._fault: str | None = None
        self.unstarted: Unstarted = Unstarted()
        self._ended: tuple[type[AlkstoreError], str] | None = None
        self.ended_by_caller: bool = False
        """Whether the application ended the transaction by calling `commit` or `rollback`."""
        self.committed: bool = False
        """Whether the database confirmed the commit."""
        self.on_rollback: list[Callable[[], None]] = []
        """Called if the transaction ends without a confirmed commit."""
        runtime.transactions.add(self)
        session.on_loss(self.lose)

    @property
    def over(self) -> bool:
        """Whether the transaction has ended."""
        return self._ended is not None

    def check(self) -> None:
        """Check that the transaction is still open and is used on its own event loop.

        Raises:
            DatabaseError: committed, rolled back, or used where it was not begun.
            Closed: the store was closed.

        """
        self.runtime.check_home()
        self._check_open()

    async def __aenter__(self) -> Session:
        self.check()
        await self._lock.acquire()
        try:
            self._check_open()
        except BaseException:
            self._lock.release()
            raise
        return self.session

    async def __aexit__(
        self,
        exc_type: type[BaseException] | None,
        exc: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        try:
            # `NotSupported` is raised before any write, so the transaction can still commit.
            if exc is not None and not isinstance(exc, NotSupported):
                self._fault = str(exc)
            if exc is not None and not isinstance(exc, Exception):
                # Roll back before releasing the lock, so that no call runs on a partial write.
                reason = ended_error("rolled back, because a call in it was cancelled")
                await quietly(self.runtime.finish(self._undo(reason)))
        finally:
            self._lock.release()

    async def commit(self) -> None:
        """Commit, and release the session and the write lock even if that fails."""
        self.check()
        await self.runtime.finish(self._commit())

    async def rollback(self) -> None:
        """Roll back at the caller's request. Does nothing if the transaction has ended."""
        self.runtime.check_home()
        self.ended_by_caller = self.ended_by_caller or self._ended is None
        await self.end(ended_error("rolled back"))

    async def end(self, reason: tuple[type[AlkstoreError], str]) -> None:
        """Roll back unless the transaction has already ended.

        Later calls on it raise the error class and message in `reason`.
        """
        if self._ended is None:
            await self.runtime.finish(self._rollback(reason))

    def abandon(self) -> None:
        """Stop treating the task that began the transaction as the holder of the write lock.

        That task's next write then waits for the rollback instead of raising a deadlock error.
        """
        if self._lease is not None:
            self._lease.abandon()

    def lose(self) -> None:
        """Roll back in the background after the connection was lost."""
        self.abandon()
        self._roll_back_soon(ended_error("lost with its connection"))

    def drop(self) -> None:
        """Roll back in the background after the handle was garbage-collected."""
        self._roll_back_soon(ended_error("dropped"))

    def _roll_back_soon(self, reason: tuple[type[AlkstoreError], str]) -> None:
        if self._ended is None:
            self.runtime.spawn_cleanup(lambda: quietly(self._rollback(reason)))

    def _check_open(self) -> None:
        if self._ended is not None:
            kind, text = self._ended
            raise kind(text)

    def _check_whole(self) -> None:
        if self._fault is not None:
            raise not_committed(f"a call in this transaction failed: {self._fault}")
        self.unstarted.check()

    async def _commit(self) -> None:
        async with self._lock:
            self._check_open()
            try:
                self._check_whole()
                self._ended = ended_error("committed")
                await self.session.commit()
                self.ended_by_caller = self.committed = True
            except BaseException as error:
                self._ended = ended_error(
                    "rolled back, because its commit failed"
                    if wrote_nothing(error)
                    else "ended by a commit that failed, but may have taken effect"
                )
                await quietly(self.session.rollback())
                raise
            finally:
                self._free()

    async def _rollback(self, reason: tuple[type[AlkstoreError], str]) -> None:
        async with self._lock:
            await self._undo(reason)

    async def _undo(self, reason: tuple[type[AlkstoreError], str]) -> None:
        if self._ended is not None:
            return
        self._ended = reason
        try:
            await self.session.rollback()
        finally:
            self._free()

    def _free(self) -> None:
        self.runtime.transactions.discard(self)
        if self._lease is not None:
            self._lease.release()
        for callback in () if self.committed else self.on_rollback:
            callback()


async def begin(runtime: Runtime) -> OpenTx:
    """Begin a transaction, first taking the write lock on a single-writer engine.

    If the caller is cancelled, the BEGIN still completes and is then rolled back.
    """
    runtime.session()
    lease = await runtime.slot.acquire() if runtime.engine.single_writer else None
    began: list[OpenTx] = []
    try:
        runtime.session()
        await runtime.finish(_begin(runtime, lease, began))
        runtime.session()
    except BaseException:
        if began:
            await quietly(began[0].end(ended_error("rolled back, because its begin was cancelled")))
        elif lease is not None:
            lease.release()
        raise
    return began[0]


async def _begin(runtime: Runtime, lease: Lease | None, began: list[OpenTx]) -> None:
    began.append(OpenTx(runtime, runtime.prepare(await runtime.engine.begin()), lease))


def ended_error(how: str) -> tuple[type[AlkstoreError], str]:
    """Return the error class and message for calls on a transaction that has ended."""
    return DatabaseError, f"this transaction was {how}; begin another one"


async def atomically(runtime: Runtime, work: Callable[[Session], Awaitable[T]]) -> T:
    """Run `work` in a transaction, which is the application's own if the runtime has joined one."""
    if runtime.is_joined:
        return await work(runtime.session())
    transaction = await begin(runtime)
    try:
        async with transaction as session:
            result = await work(session)
    except BaseException:
        await quietly(transaction.rollback())
        raise
    await transaction.commit()
    return result
