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
    if (own := getattr(tx, "_guard_commit", None)) is not None:  # A transaction handle.
        return own(problem)  # type: ignore[no-any-return]
    if "sqlalchemy" in sys.modules and (target := _sqlalchemy_target(tx)) is not None:
        return _guard_sqlalchemy(target, problem)
    if getattr(tx, "in_atomic_block", False) is True:
        return _guard_django(tx, problem)
    return None


def _sqlalchemy_target(tx: Any) -> Any:
    """Return the synchronous session or connection that has the events of `tx`, if any."""
    from sqlalchemy import Connection  # noqa: PLC0415 - only if the application uses it.
    from sqlalchemy.ext import asyncio  # noqa: PLC0415
    from sqlalchemy.orm import Session, scoped_session  # noqa: PLC0415

    if isinstance(tx, scoped_session | asyncio.async_scoped_session):
        tx = tx()
    if isinstance(tx, asyncio.AsyncSession):
        return tx.sync_session
    if isinstance(tx, asyncio.AsyncConnection):
        return tx.sync_connection
    return tx if isinstance(tx, Session | Connection) else None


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
            event.listen(target, "rollback", writes.clear)
        else:
            _listen_to_sessions()
    return writes.add(problem)


def _connection_commits(connection: Any) -> None:
    try:
        _of_sqlalchemy[connection].check()
    except DatabaseError:
        _of_sqlalchemy[connection].clear()
        # SQLAlchemy would leave the driver's transaction open, for its next commit to store.
        connection.connection.rollback()
        raise


@functools.cache
def _listen_to_sessions() -> None:
    from sqlalchemy import event  # noqa: PLC0415
    from sqlalchemy.orm import Session  # noqa: PLC0415

    def commits(session: Session) -> None:
        if session in _of_sqlalchemy and not session.in_nested_transaction():
            _of_sqlalchemy[session].check()

    def ends(session: Session, transaction: Any) -> None:
        if transaction.parent is None:
            _of_sqlalchemy.pop(session, None)

    event.listen(Session, "before_commit", commits)
    event.listen(Session, "after_transaction_end", ends)


class _DjangoHook(Unstarted):
    """A commit hook that does nothing. Django discards it if it rolls back the write's block."""

    def __call__(self) -> None:
        pass


def _guard_django(proxy: Any, problem: str) -> Guard:
    connection = proxy.rollback.__self__  # `django.db.connection` stands for each thread's own.
    connection.on_commit(hook := _DjangoHook())
    connection.commit = functools.partial(_commit_django, connection)
    return hook.add(problem)


def _commit_django(connection: Any) -> None:
    """Stand in for the connection's next commit, because Django has no hook that precedes it."""
    del connection.commit
    try:
        for _, hook, _ in connection.run_on_commit:
            if isinstance(hook, _DjangoHook):
                hook.check()
    except DatabaseError:
        connection.rollback()
        raise
    connection.commit()
