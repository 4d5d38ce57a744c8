"""Enforce foreign keys on `tx.connection`, or warn that it ignores them."""

from __future__ import annotations

import contextlib
import logging
import sqlite3
import time
from typing import TYPE_CHECKING, Final

from alkstore_core.support.logs import event

if TYPE_CHECKING:
    import aiosqlite
    from sqlalchemy.engine.interfaces import DBAPIConnection

FIRST_CHECKS: Final = 20
"""How many transactions are all checked. A program often creates its tables in the first few."""

RECHECK_S: Final = 1.0
"""The least time between later checks, which find the keys that a migration has added."""

_IGNORED_KEYS: Final = """
    SELECT 1 FROM sqlite_master AS tables, pragma_foreign_key_list(tables.name)
    WHERE tables.type = 'table' AND tables.sql LIKE '%references%'
    AND NOT (SELECT foreign_keys FROM pragma_foreign_keys)
    LIMIT 1
"""

_log = logging.getLogger("alkstore.sqlite")


class ForeignKeys:
    """Applies `SqliteOpts.foreign_keys` to the transactions of one store."""

    def __init__(self, path: str, *, enforced: bool | None) -> None:
        self.is_connection_used = False
        """Whether the application has asked for `tx.connection` since the last check."""
        self._path = path
        self._enforced = enforced
        self._may_warn = enforced is None
        self._checks = 0
        self._checked_at = 0.0

    def on_connect(self, dbapi: DBAPIConnection, _record: object) -> None:
        """Set the pragma on a new connection. Inside a transaction, it would have no effect."""
        if self._enforced is not None:
            with contextlib.closing(dbapi.cursor()) as cursor:
                cursor.execute(f"PRAGMA foreign_keys={self._enforced:d}")

    async def warn_if_ignored(self, connection: aiosqlite.Connection) -> None:
        """Log once if the application has used a connection that ignores the file's keys."""
        if not (self._may_warn and self.is_connection_used):
            return
        if self._checks >= FIRST_CHECKS and time.monotonic() < self._checked_at + RECHECK_S:
            return
        self.is_connection_used = False
        self._checks += 1
        self._checked_at = time.monotonic()
        # The check must not fail a commit, as it would under an application's strict authorizer.
        with contextlib.suppress(sqlite3.Error):
            if await connection.execute_fetchall(_IGNORED_KEYS):
                self._may_warn = False
                _log.warning(
                    "%s declares foreign keys, but tx.connection neither enforces them nor runs "
                    "their cascades; set foreign_keys=True in the store's URL, SqliteOpts or "
                    "Django's ALKSTORE['OPTIONS'], or foreign_keys=False to keep them off",
                    self._path,
                    extra=event("sqlite.foreign_keys_off"),
                )
