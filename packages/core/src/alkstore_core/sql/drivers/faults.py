"""Build the errors that the SQL engines raise for database failures.

Each has the driver's error as its `__cause__`. No message includes a statement's parameters.
"""

from __future__ import annotations

from alkstore_core.errors import DatabaseError
from alkstore_core.support.failed_writes import not_written

# SQLITE_BUSY, SQLITE_READONLY, SQLITE_FULL and SQLITE_CONSTRAINT.
_SQLITE_REJECTIONS = frozenset({5, 8, 13, 19})

# Connection, shutdown, system and internal errors, with which poolers also report a lost server,
# and "statement completion unknown".
_UNCERTAIN_STATES = ("08", "57P", "58", "XX", "40003")


def was_rejected(error: BaseException) -> bool:
    """Return whether a driver's error for a committing statement proves that it rolled back.

    That takes the database's own answer. A lost connection, a timeout, an I/O error or a server
    that ends the session can all follow a successful commit.
    """
    error = getattr(error, "orig", None) or error
    if (code := getattr(error, "sqlite_errorcode", None)) is not None:
        return code & 0xFF in _SQLITE_REJECTIONS
    state = getattr(error, "sqlstate", None) or "XX"
    return getattr(error, "severity_en", "") == "ERROR" and not state.startswith(_UNCERTAIN_STATES)


def commit_error(database: str, cause: BaseException) -> DatabaseError:
    """Return the error for a call's only commit: either not written, or unknown."""
    if was_rejected(cause):
        return not_written(refused(database, cause))
    return commit_failed(database, cause)


def locked(database: str, busy_timeout: float, cause: BaseException | None) -> DatabaseError:
    """Return the error for a timeout while waiting for the write lock."""
    message = (
        f"{database} stayed locked by another connection or process for {busy_timeout:g} s; end "
        "the long-running transaction, or raise busy_timeout. If this task opened that "
        "transaction on an application session, use store.join(session) and its *_tx methods"
    )
    return _caused(message, cause)


def commit_failed(database: str, cause: BaseException) -> DatabaseError:
    """Return the error for a commit whose outcome is unknown, which must not be retried."""
    return _caused(
        f"the commit of {database} failed: {reason(cause)}. Whether it took effect is unknown "
        "until the database is read again; nothing was retried",
        cause,
    )


def refused(database: str, cause: BaseException | None) -> DatabaseError:
    """Return the error for an operation that the database rejected."""
    return _caused(f"an operation on {database} failed: {reason(cause)}", cause)


def reason(error: BaseException | None) -> str:
    """Return the driver's message, without the statement and parameters that SQLAlchemy adds."""
    text = str(getattr(error, "orig", None) or error)
    return text or ("timed out" if isinstance(error, TimeoutError) else "")


def _caused(message: str, cause: BaseException | None) -> DatabaseError:
    error = DatabaseError(message)
    error.__cause__ = cause
    return error
