"""The transaction that Celery calls take part in."""

from __future__ import annotations

import contextvars
import traceback
from typing import TYPE_CHECKING, Any

from celery import current_task
from celery.app.task import Task

from alkstore_core import InvalidArgument

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

current: contextvars.ContextVar[Scope | None] = contextvars.ContextVar("scope", default=None)


def using(*, tx: object) -> Scope:
    """Send the block's Celery tasks in a transaction, so that they commit or roll back with it.

    Use `with` for a synchronous transaction. For an asynchronous one use `async with`: the
    messages are written when the block ends, so commit after the block.

    Args:
        tx: Anything that `store.join` takes, or a store's transaction handle, on the broker's
            database. `None` sends immediately, even inside Django's `atomic`.

    """
    return Scope(tx)


def is_ending_task() -> bool:
    """Return whether `Task.retry` or `Task.replace` is on the call stack.

    Both send a message and then raise, which rolls back the task's transaction, so the message must
    be sent outside that transaction. We inspect the stack because Celery has no hook for these
    calls, and the messages that `replace` sends can look like those of any chain or group.
    """
    if not current_task:
        return False
    callers = (frame.f_code for frame, _ in traceback.walk_stack(None))
    return any(code is Task.retry.__code__ or code is Task.replace.__code__ for code in callers)


class Scope:
    """The context manager that `using` returns."""

    def __init__(self, tx: Any) -> None:
        self.tx: Any = tx
        self._token: contextvars.Token[Scope | None] | None = None
        self._deferred: list[tuple[Any, bool, Callable[[Any], Awaitable[object]]]] | None = None
        self._root: object = None
        self._savepoints: list[Any] = []

    def __enter__(self) -> None:
        if self._token is not None:
            raise InvalidArgument("this block is already entered; call using() again")
        self._token = current.set(self)

    def __exit__(self, *_: object) -> None:
        token, self._token = self._token, None
        if token is not None:
            current.reset(token)

    async def __aenter__(self) -> None:
        if hasattr(self.tx, "session_factory"):
            self.tx = self.tx()
        # Begin now. SQLAlchemy begins lazily, and we detect a commit inside the block by comparing
        # its transaction object at entry and at exit.
        if hasattr(self.tx, "run_sync") and not self.tx.in_transaction():
            await self.tx.begin()
        self.__enter__()
        self._deferred, self._root = [], self._sqlalchemy_transaction()

    async def __aexit__(self, failure: type[BaseException] | None, *_: object) -> None:
        self.__exit__()
        deferred, self._deferred = self._deferred or [], None
        savepoints, self._savepoints = self._savepoints, []
        if not failure and not all(savepoint.is_active for savepoint in savepoints):
            raise InvalidArgument(
                "a savepoint ended inside `async with using(...)`, so the block's Celery tasks "
                "were not sent; put the block inside the savepoint"
            )
        for handle, was_open, work in () if failure else deferred:
            if self._sqlalchemy_transaction() is not self._root or was_open != _is_open(handle):
                raise InvalidArgument(
                    "the transaction ended inside `async with using(...)`, so its Celery tasks "
                    "were not sent; commit after the block"
                )
            await work(handle)

    @property
    def is_active(self) -> bool:
        """Whether the `using` block is still running."""
        # An asyncio task that was started in the block inherits its context and may outlive it.
        return self._token is not None

    def defer(self, handle: Any, work: Callable[[Any], Awaitable[object]]) -> None:
        """Queue `work(handle)` to run when the `async with` block ends.

        Celery's calls are synchronous, so they cannot await a write in an async transaction.
        """
        if self._deferred is None:
            raise InvalidArgument(
                f"{type(self.tx).__name__} is asynchronous; write `async with using(tx=...)`"
            )
        self._deferred.append((handle, _is_open(handle), work))
        if (sync := self._sqlalchemy()) and (savepoint := sync.get_nested_transaction()):
            self._savepoints.append(savepoint)

    def _sqlalchemy(self) -> Any:
        return getattr(self.tx, "sync_session", None) or getattr(self.tx, "sync_connection", None)

    def _sqlalchemy_transaction(self) -> object:
        return (sync := self._sqlalchemy()) and sync.get_transaction()


def _is_open(handle: object) -> bool:
    return getattr(handle, "in_transaction", True)
