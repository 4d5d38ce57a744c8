"""Follow the writes on SQLAlchemy connections whose drivers do not report an open transaction.

The executed statements show which write may be uncommitted. `needs_commit` then asks the database,
because SQLAlchemy does not notice a commit made directly on the driver's connection.
"""

from __future__ import annotations

import contextlib
import re
from typing import Any, Final, Literal, NamedTuple

HAS_WRITTEN: Final = "SELECT 1 WHERE pg_current_xact_id_if_assigned() IS NOT NULL"

_MYSQL: Final = ("mysql", "mariadb")
_PROBES: Final = {
    "postgresql": HAS_WRITTEN,
    "mssql": "SELECT 1 WHERE @@TRANCOUNT > 0",
    # MySQL shows its transactions only to privileged users, but rejects this inside one.
    **dict.fromkeys(_MYSQL, "SET TRANSACTION READ WRITE"),
}
"""By dialect, a statement that returns a row or fails if there is something to commit."""

_SAVEPOINT: Final = re.compile(r"\s*SAVE(?:POINT|\s+TRAN\w*)\s+(\w+)", re.IGNORECASE)
_END: Final = re.compile(
    r"\s*(?:(?P<commit>COMMIT)|ROLLBACK(?:\s+(?P<name>\w+))*)\b", re.IGNORECASE
)
_MYSQL_COMMIT: Final = re.compile(
    r"\s*(ALTER|ANALYZE|CREATE|DROP|OPTIMIZE|RENAME|TRUNCATE|UNLOCK)\b(?!\s+TEMPORARY\b)",
    re.IGNORECASE,
)


class _Write(NamedTuple):
    transaction: Any
    context: Any
    """The statement's `ExecutionContext`."""
    has_count: bool
    """Whether `rowcount` counts changed rows. For a `WITH` statement, it may count result rows."""
    later_savepoints: set[str]

    def is_pending(self) -> bool:
        with contextlib.suppress(Exception):  # A closed cursor may not have a count.
            if self.has_count and self.context.rowcount == 0:
                return False
        return bool(self.transaction.is_valid)


class PendingWrites:
    """The first write on each connection that no later statement has committed or undone."""

    def __init__(self) -> None:
        self._writes: dict[Any, _Write] = {}

    def add(self, context: Any, transaction: Any, *, has_count: bool) -> None:
        """Note a write that is about to run."""
        own = context.root_connection
        for connection, write in list(self._writes.items()):
            # On another connection, the statement may still be running, and have no count yet.
            if not (write.is_pending() if connection is own else write.transaction.is_active):
                self.forget(connection)
        self._writes.setdefault(own, _Write(transaction, context, has_count, set()))

    def follow(self, connection: Any, statement: str) -> None:
        """Note a statement other than a write."""
        write = self._writes.get(connection)
        if write and effect_of(statement, connection, write.later_savepoints):
            self.forget(connection)

    def fail(self, connection: Any, context: Any) -> None:
        """Note that a statement has raised, and so has written nothing."""
        if (write := self._writes.get(connection)) and write.context is context:
            self.forget(connection)

    def forget(self, connection: Any) -> None:
        """Count a connection's writes so far as committed or undone."""
        self._writes.pop(connection, None)

    def connections(self) -> list[Any]:
        """Return the connections that may have an uncommitted write."""
        return [each for each, write in list(self._writes.items()) if write.is_pending()]


def effect_of(
    statement: str, connection: Any, later_savepoints: set[str]
) -> Literal["commit", "rollback"] | None:
    """Return whether a statement commits or rolls back an earlier write, or `None`.

    `later_savepoints` has the savepoints set since that write, and this function adds to it.
    """
    if found := _SAVEPOINT.match(statement):
        later_savepoints.add(found[1])
    elif found := _END.match(statement):
        if found["name"] not in later_savepoints:
            return "commit" if found["commit"] else "rollback"
    elif connection.dialect.name in _MYSQL and _MYSQL_COMMIT.match(statement):
        return "commit"
    return None


def needs_commit(dialect: Any, driver: Any) -> bool:
    """Return whether a DBAPI connection that has written still has to commit. This may block."""
    probe = _PROBES.get(dialect.name)
    try:
        is_manual = not dialect.detect_autocommit_setting(driver)
    except Exception:  # noqa: BLE001 - optional for dialects, and new in SQLAlchemy 2.0.43.
        is_manual = probe is not None  # An unknown database may have no transactions at all.
    if not is_manual or probe is None:
        return is_manual
    try:
        with contextlib.closing(driver.cursor()) as cursor:
            cursor.execute(probe)
            return bool(cursor.description and cursor.fetchall())
    except Exception:  # noqa: BLE001 - each driver has its own exception classes.
        return True
