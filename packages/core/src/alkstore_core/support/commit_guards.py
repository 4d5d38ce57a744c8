"""Keep a transaction from committing without a write whose `await` is missing.

Bare drivers have no hook for their commits, so their transactions cannot be guarded.
"""

from __future__ import annotations

import functools
import sys
import weakref
from collections.abc import Callable
from typing import Any, Final, TypeAlias

from alkstore_core.support.failed_writes import not_committed

Guard: TypeAlias = Callable[[bool], None]
"""Call it once, with true when the write starts, or with false when it is dropped."""


def guard_commit(tx: Any, problem: str) -> Guard | None:
    """Return the guard for a new write in the current transaction of `tx`, if it can have one.

    `problem` becomes the reason in the commit's error.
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


def _guard_sqlalchemy(target: Any, problem: str) -> Guard:
    began = target.get_transaction()
    # Listeners are slow to add, so wait for a drop if the transaction can be recognized by then.
    ended = _commits_of(target).ended if began is None else None

    def settle(has_started: bool) -> None:
        if has_started:
            return
        # A traceback can keep a coroutine until a later transaction, which must not fail.
        commits = _commits_of(target)
        if commits.ended == ended if began is None else target.get_transaction() is began:
            commits.problem = problem

    return settle


class _Commits:
    """The listeners on one SQLAlchemy session or connection."""

    def __init__(self, target: Any) -> None:
        from sqlalchemy import Connection, event  # noqa: PLC0415

        self.ended = 0
        """The number of transactions that have ended."""
        self.problem: str | None = None
        """Why the current transaction must not commit, or the next one if none has begun."""
        if isinstance(target, Connection):
            event.listen(target, "commit", self._connection_commits)
            event.listen(target, "rollback", self._end)
        else:
            event.listen(target, "before_commit", self._session_commits)
            event.listen(target, "after_transaction_end", self._session_ends)

    def _end(self, *_: object) -> None:
        self.ended, self.problem = self.ended + 1, None

    def _connection_commits(self, connection: Any) -> None:
        problem = self.problem
        self._end()
        if problem is not None:
            # SQLAlchemy would leave the driver's transaction open, for its next commit to store.
            connection.connection.rollback()
            raise not_committed(problem)

    def _session_commits(self, _session: object) -> None:
        if self.problem is not None:
            raise not_committed(self.problem)

    def _session_ends(self, _session: object, transaction: Any) -> None:
        if transaction.parent is None:
            self._end()


_commits: Final[weakref.WeakKeyDictionary[Any, _Commits]] = weakref.WeakKeyDictionary()


def _commits_of(target: Any) -> _Commits:
    if target not in _commits:
        _commits[target] = _Commits(target)
    return _commits[target]


def _guard_django(proxy: Any, problem: str) -> Guard:
    connection = proxy.rollback.__self__  # `django.db.connection` stands for each thread's own.
    # Django replaces this list whenever a transaction ends, or a savepoint is rolled back.
    hooks = connection.run_on_commit

    def settle(has_started: bool) -> None:
        if not has_started and connection.in_atomic_block and connection.run_on_commit is hooks:
            connection.on_commit(_MissingWrite(problem))
            connection.commit = functools.partial(_commit_django, connection)

    return settle


class _MissingWrite:
    """A commit hook that does nothing. Django discards it if it rolls back the write's block."""

    def __init__(self, problem: str) -> None:
        self.problem = problem

    def __call__(self) -> None:
        pass


def _commit_django(connection: Any) -> None:
    """Stand in for the connection's next commit, because Django has no hook that precedes it."""
    del connection.commit
    for _, hook, _ in connection.run_on_commit:
        if isinstance(hook, _MissingWrite):
            connection.rollback()
            raise not_committed(hook.problem)
    connection.commit()
