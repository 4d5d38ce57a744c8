"""Follow a SQLAlchemy transaction that a step has left open, to learn whether it commits.

SQLAlchemy's `commit` event fires before the commit, and no event fires after it. A commit therefore
counts as successful once its transaction has ended without an error.
"""

from __future__ import annotations

import weakref
from typing import Any, Final

from alkstore_core._worker.pending_writes import effect_of, needs_commit

_watched: Final[weakref.WeakKeyDictionary[Any, weakref.WeakSet[LateCommit]]] = (
    weakref.WeakKeyDictionary()
)


class LateCommit:
    """Tracks whether a connection's writes so far are committed, rolled back or still open."""

    def __init__(self, connection: Any) -> None:
        self._transaction = connection.get_transaction()
        self.savepoints: set[str] = set()
        self.is_committing = self.has_session_committed = False
        self.effect: str | None = None
        _listen(connection)
        _watched[connection].add(self)

    @property
    def is_open(self) -> bool:
        """Whether the writes may still be committed."""
        return self.effect is None and bool(self._transaction.is_active)

    @property
    def stays_open(self) -> bool:
        """Whether a session has committed the writes into an outer transaction, as in a test."""
        return self.has_session_committed and self.is_open

    @property
    def is_committed(self) -> bool:
        """Whether the writes are known to be committed."""
        # Read `effect` last, because another thread sets it before a failed transaction ends.
        has_ended = self.is_committing and not self.is_open
        return self.effect == "commit" if self.effect else has_ended


def _open_on(connection: Any) -> list[LateCommit]:
    watched = _watched[connection] if connection in _watched else ()  # noqa: SIM401 - `get` rejects `None`.
    return [each for each in watched if each.is_open]


def _commits(connection: Any, *_: object) -> None:
    for each in _open_on(connection):
        each.is_committing = True


def _executed(connection: Any, _cursor: object, statement: str, *_: object) -> None:
    for each in _open_on(connection):
        each.effect = effect_of(statement, connection, each.savepoints)


def note_error(error: Any) -> None:
    """Note that a statement or a commit has failed, given SQLAlchemy's `ExceptionContext`."""
    for each in _open_on(connection := error.connection):
        # A database may roll back by itself, as MySQL does after a deadlock.
        if (
            each.is_committing
            or error.is_disconnect
            or connection.invalidated
            or not needs_commit(connection.dialect, connection.connection.dbapi_connection)
        ):
            each.effect = "rollback"


def note_session_commit(bind: Any) -> None:
    """Note the commit of a session, which does not end a transaction that it has only joined."""
    for each in _open_on(bind):
        each.has_session_committed = True


def _listen(connection: Any) -> None:
    from sqlalchemy import event  # noqa: PLC0415 - only if the application uses it.

    if connection not in _watched:
        _watched[connection] = weakref.WeakSet()
        event.listen(connection, "commit", _commits)
        event.listen(connection, "commit_twophase", _commits)
        event.listen(connection, "after_cursor_execute", _executed)
