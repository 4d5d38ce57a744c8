"""Tell a database that is down or busy from one that rejects a call."""

from __future__ import annotations

import ssl
import sys
from typing import Final

from alkstore_core.errors import DatabaseError

_UNAVAILABLE: Final = ("08", "53300", "57P01", "57P02", "57P03")
"""SQLSTATEs: connection failures, too many connections, and a server that stops or starts."""
_SQLITE_LOCKS: Final = (5, 6)
"""The primary result codes `SQLITE_BUSY` and `SQLITE_LOCKED`."""


def unavailability(error: BaseException) -> bool | None:
    """Return whether an error means that the database is down or busy, and not misconfigured.

    Return `None` if neither the engine, the database nor the operating system has given a reason.
    """
    causes = _causes(error)
    sqlite3 = sys.modules.get("sqlite3")  # An engine without SQL must not load it.
    for cause in causes:
        if isinstance(cause, DatabaseError) and cause.is_outage is not None:
            return cause.is_outage
        if isinstance(cause, (ssl.SSLCertVerificationError, PermissionError)):
            return False
        if sqlite3 and isinstance(cause, sqlite3.Error):
            return getattr(cause, "sqlite_errorname", "").startswith("SQLITE_BUSY")
        if state := getattr(cause, "sqlstate", None):
            # PgBouncer uses SQLSTATE 08P01 for all its errors, so only the message distinguishes a
            # wrong password from an outage.
            pooler = state == "08P01"
            text = str(cause).lower()
            if pooler and any(word in text for word in ("authentication", "password", "no such")):
                return False
            return bool(state.startswith(_UNAVAILABLE))
    files = [cause.filename for cause in causes if isinstance(cause, OSError)]
    # Errors about a local file, such as a missing certificate, are permanent.
    return None in files if files else None


def is_locked(error: BaseException) -> bool:
    """Return whether a call has failed because another transaction holds the database's lock."""
    for cause in _causes(error):
        if (code := getattr(cause, "sqlite_errorcode", None)) is not None:
            return code & 0xFF in _SQLITE_LOCKS
    # There is no code if an engine has waited for a lock of its own, or uses another driver.
    return " locked" in str(error)


def _causes(error: BaseException) -> list[BaseException]:
    causes = [error]
    while (cause := causes[-1].__cause__) is not None and cause not in causes:
        causes.append(cause)
    return causes
