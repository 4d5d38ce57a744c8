"""Wait for a database that is not up yet when a worker starts, but not when it stops."""

from __future__ import annotations

import asyncio
import logging
import math
import os
import sqlite3
import ssl
import time
from typing import TYPE_CHECKING, Final, TypeVar

from alkstore_core._process.timers import Retrier
from alkstore_core.support.durations import duration_problem, to_seconds
from alkstore_core.support.logs import event
from alkstore_core.support.quoting import quoted
from alkstore_core.support.spawning import as_future

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable
    from datetime import timedelta

    from alkstore_core.errors import DatabaseError
    from alkstore_core.store import Store

T = TypeVar("T")

VARIABLE: Final = "ALKSTORE_WAIT_FOR_DATABASE"
DEFAULT_S: Final = 60.0
CLOSE_S: Final = 1.0

_UNAVAILABLE: Final = ("08", "53300", "57P01", "57P02", "57P03")
"""SQLSTATEs: connection failures, too many connections, and a server that stops or starts."""

_log = logging.getLogger("alkstore_core.worker._service")


def wait_limit(given: float | timedelta | str | None) -> float:
    """Return the seconds to wait: those given, those in the environment, or the default.

    Raises:
        ValueError: The value is not a duration.

    """
    name, value = "wait_for_database", given
    if value is None:
        name, value = VARIABLE, os.environ.get(VARIABLE) or DEFAULT_S
    try:
        seconds = float(to_seconds(value))
    except (TypeError, ValueError):
        seconds = math.nan
    if isinstance(value, bool) or not 0 <= seconds < math.inf:
        raise ValueError(
            f"{name} must be a number of seconds, 0 or more, not {quoted(value)}"
            f"{duration_problem(value)}"
        )
    return seconds


async def when_available(open_: Callable[[], Awaitable[T]], seconds: float) -> T:
    """Retry `open_` while the database is unavailable. After `seconds`, raise its last error."""
    deadline = time.monotonic() + seconds

    def report(error: DatabaseError) -> None:
        if (left := deadline - time.monotonic()) <= 0 or not is_unavailable(error):
            raise error
        text = "waiting up to %d s for the database: %s"
        _log.warning(text, math.ceil(left), error, extra=event("database.waiting"))

    retrier = Retrier(report, sleep=lambda s: asyncio.sleep(min(s, deadline - time.monotonic())))
    return await retrier.call(open_)


def is_unavailable(error: BaseException) -> bool:
    """Return whether an error means that the database is down or busy, and not misconfigured."""
    causes = [error]
    while (cause := causes[-1].__cause__) is not None and cause not in causes:
        causes.append(cause)
    for cause in causes:
        if isinstance(cause, (ssl.SSLCertVerificationError, PermissionError)):
            return False
        if isinstance(cause, sqlite3.Error):
            return getattr(cause, "sqlite_errorname", "").startswith("SQLITE_BUSY")
        if state := getattr(cause, "sqlstate", None):
            # PgBouncer uses SQLSTATE 08P01 for all its errors, so only the message distinguishes a
            # wrong password from an outage.
            pooler = state == "08P01"
            text = str(cause).lower()
            if pooler and any(word in text for word in ("authentication", "password", "no such")):
                return False
            return bool(state.startswith(_UNAVAILABLE))
    # Errors about a local file, such as a missing certificate, are permanent.
    return any(isinstance(cause, OSError) and cause.filename is None for cause in causes)


async def close_soon(store: Store) -> None:
    """Close a store, waiting at most `CLOSE_S` in case its database has stopped responding."""
    closing = as_future(store.close())
    await asyncio.wait((closing,), timeout=CLOSE_S)
    if closing.done():
        closing.result()
