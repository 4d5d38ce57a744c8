"""Decide whether a consumer's `DatabaseError` is a handler failure or a database outage."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.errors import DatabaseError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable


class ErrorClassifier:
    """Decides which errors from handling one event count as failed attempts.

    A `DatabaseError` can mean a bug, such as a bad argument, or a connection that was lost briefly.
    The first such error therefore never counts. A second in a row counts if the database accepted a
    test write after both errors, because an outage is then an unlikely cause.
    """

    def __init__(self, answers: Callable[[], Awaitable[bool]]) -> None:
        self._answers = answers
        self._answered = False

    def counts_if_answered(self, error: BaseException) -> bool:
        """Return whether the error counts as a failed attempt, assuming the database is up now."""
        return self._answered or not isinstance(error, DatabaseError)

    async def counts(self, error: BaseException, *, called: bool) -> bool:
        """Return whether the error counts as a failed attempt, testing the database if needed.

        `called` says whether the handler had started. A `DatabaseError` before that never counts.
        """
        answered_before, self._answered = self._answered, False
        if not isinstance(error, DatabaseError):
            return True
        if called:
            self._answered = await self._answers()
        return answered_before and self._answered
