"""Keep a transaction from committing without a write whose `await` is missing.

Bare drivers have no hook for their commits, so their transactions cannot be guarded.
"""

from __future__ import annotations

import functools
import sys
import weakref
from collections.abc import Callable
from typing import Any, Final, TypeAlias

from alkstore_core.errors import DatabaseError
from alkstore_core.support.failed_writes import not_committed

Guard: TypeAlias = Callable[[], object]
"""Call it when the write starts."""


def guard_commit(tx: Any, problem: str) -> Guard | None:
    """Make the next commit of `tx` raise, with `problem` as the reason, until the guard is called.

    Return `None` if that is not possible.
    """
    # Ask for the real class, because a mock has every attribute and can have any `__class__`.
    if hasattr(type(tx), "_guard_commit"):  # A transaction handle.
        return tx._guard_commit(problem)  # type: ignore[no-any-return]  # noqa: SLF001
    if "sqlalchemy" in sys.modules and (target := _sqlalchemy_target(tx)) is not None:
        return _guard_sqlalchemy(target, problem)
    if getattr(tx, "in_atomic_block", False) is True:
        # `django.db.connection` stands for each thread's own connection.
        return _DjangoGuard(tx.rollback.__self__, problem).remove
    return None


def _sqlalchemy_target(tx: Any) -> Any:
    """Return the synchronous session or connection that has the events of `tx`, if any."""
    from sqlalchemy import Connection  # noqa: PLC0415 - only if the application uses it.
    from sqlalchemy.ext import asyncio  # noqa: PLC0415
    from sqlalchemy.orm import Session, scoped_session  # noqa: PLC0415

    if issubclass(type(tx), scoped_session | asyncio.async_scoped_session):
        tx = tx()
    if issubclass(type(tx), asyncio.AsyncSession):
        return tx.sync_session
    if issubclass(type(tx), asyncio.AsyncConnection):
        return tx.sync_connection
    return tx if issubclass(type(tx), Session | Connection) else None


class Unstarted:
    """The writes of one transaction that have been called, but not awaited."""

    def __init__(self) -> None:
        self._problems: dict[object, str] = {}

    def add(self, problem: str) -> Guard:
        """Implement `guard_commit`."""
        self._problems[write := object()] = problem
        return functools.partial(self._problems.pop, write, None)

    def check(self) -> None:
        """Raise `DatabaseError` if there is such a write."""
        for problem in list(self._problems.values()):
            raise not_committed(problem)

    def clear(self, *_: object) -> None:
        """Forget the writes of a transaction that has ended, so that they fail no later one."""
        self._problems.clear()


_of_sqlalchemy: Final[weakref.WeakKeyDictionary[Any, Unstarted]] = weakref.WeakKeyDictionary()
"""By session or connection."""


def _guard_sqlalchemy(target: Any, problem: str) -> Guard:
    if (writes := _of_sqlalchemy.get(target)) is None:
        from sqlalchemy import Connection, event  # noqa: PLC0415

        writes = _of_sqlalchemy[target] = Unstarted()
        if isinstance(target, Connection):
            event.listen(target, "commit", _connection_commits)
            for name in ("rollback", "rollback_twophase", "commit_twophase"):
                event.listen(target, name, writes.clear)
        else:
            event.listen(target, "before_commit", _session_commits)
            event.listen(target, "after_transaction_end", _session_ends)
    return writes.add(problem)


def _connection_commits(connection: Any) -> None:
    try:
        _of_sqlalchemy[connection].check()
    except DatabaseError:
        _of_sqlalchemy[connection].clear()
        # SQLAlchemy would leave the driver's transaction open, for its next commit to store.
        connection.connection.rollback()
        raise


def _session_commits(session: Any) -> None:
    if not session.in_nested_transaction():
        _of_sqlalchemy[session].check()


def _session_ends(session: Any, transaction: Any) -> None:
    if transaction.parent is None:
        _of_sqlalchemy[session].clear()


class _DjangoGuard:
    """Stands in for a connection's `commit`, because Django has no hook that precedes it."""

    def __init__(self, connection: Any, problem: str) -> None:
        self._connection, self._problem = connection, problem
        self._replaced = vars(connection).get("commit")
        connection.commit = self
        # Django discards a commit hook if it rolls back the block of the write.
        connection.on_commit(functools.partial(int))
        self._hook = connection.run_on_commit[-1]

    def __call__(self) -> None:
        if self.remove():
            self._connection.rollback()
            raise not_committed(self._problem)
        self._connection.commit()

    def remove(self) -> bool:
        """Leave the connection as it was. Return whether the write's block was still to commit."""
        connection = self._connection
        if connection.commit is self:  # Otherwise a later guard removes this one when it commits.
            del connection.commit
            if self._replaced is not None:
                connection.commit = self._replaced
        try:
            connection.run_on_commit.remove(self._hook)
        except ValueError:
            return False
        return True
