"""Wait for a database that is not up yet when a worker starts, but not when it stops."""

from __future__ import annotations

import asyncio
import logging
import math
import os
import time
from typing import TYPE_CHECKING, Final, TypeVar

from alkstore_core._store.process.timers import Retrier
from alkstore_core.support.availability import unavailability
from alkstore_core.support.durations import duration_problem, to_seconds
from alkstore_core.support.logs import event
from alkstore_core.support.outages import OutageLog, Outages
from alkstore_core.support.quoting import quoted
from alkstore_core.support.spawning import as_future

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable
    from datetime import timedelta

    from alkstore_core._store.store import Store
    from alkstore_core.errors import DatabaseError

T = TypeVar("T")

VARIABLE: Final = "ALKSTORE_WAIT_FOR_DATABASE"
DEFAULT_S: Final = 60.0
CLOSE_S: Final = 1.0

_log = logging.getLogger("alkstore_core.worker")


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
    text = "waiting up to %d s for the database: %s"
    outage = OutageLog(Outages(), _log, event("database.waiting"), text)

    def report(error: DatabaseError) -> None:
        if (left := deadline - time.monotonic()) <= 0 or not unavailability(error):
            raise error
        outage(error, math.ceil(left))

    retrier = Retrier(report, sleep=lambda s: asyncio.sleep(min(s, deadline - time.monotonic())))
    opened = await retrier.call(open_)
    outage.recovered()
    return opened


async def close_soon(store: Store) -> None:
    """Close a store, waiting at most `CLOSE_S` in case its database has stopped responding."""
    closing = as_future(store.close())
    await asyncio.wait((closing,), timeout=CLOSE_S)
    if closing.done():
        closing.result()
