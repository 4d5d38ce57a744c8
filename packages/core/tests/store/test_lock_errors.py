"""Which errors get the advice about an open transaction."""

import sqlite3

import pytest

from alkstore_core import DatabaseError
from alkstore_core.support.availability import is_locked


@pytest.mark.parametrize(
    ("text", "code", "expected"),
    [
        ("reworded", sqlite3.SQLITE_BUSY, True),
        ("reworded", sqlite3.SQLITE_BUSY_SNAPSHOT, True),
        ("reworded", sqlite3.SQLITE_LOCKED_SHAREDCACHE, True),
        ("no such column: locked", sqlite3.SQLITE_ERROR, False),
        ("the memory database is locked", None, True),
        ("cannot open blocked.db", None, False),
    ],
)
def test_a_lock_error_is_known_by_its_code_or_else_its_text(text, code, expected):
    """SQLite's code decides, however deep among the causes. The text counts only without one."""
    error = DatabaseError(text)
    error.__cause__ = RuntimeError()
    error.__cause__.__cause__ = cause = sqlite3.OperationalError(text)
    if code is not None:
        cause.sqlite_errorcode = code
    assert expected is is_locked(error)
