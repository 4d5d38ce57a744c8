"""The headers, record keys and channels of tasks. They are stored data and must not change."""

from __future__ import annotations

import hashlib
from typing import TYPE_CHECKING, Final

from alkstore_core._records import channel, segment

if TYPE_CHECKING:
    from alkstore_core.spi import Topic

LOCK_HEADER: Final = "alkstore-lock"
UNIQUE_HEADER: Final = "alkstore-unique"
"""The digest of a unique key that the worker frees when the job starts."""
KEY_HEADER: Final = "alkstore-key"
"""The digest of a unique key that the job holds until it ends, and takes again after a redrive."""
SCHEDULED_HEADER: Final = "alkstore-scheduled-at"

CANCELS: Final = "cancel/"
PERIODIC: Final = "periodic/"
WAITERS: Final = "waiter/"
CANCEL_CHANNEL: Final = channel("cancel")

SHORT_TTL: Final = 60
"""For records that mean nothing once their job is gone."""
STATUS_TTL: Final = 3600
"""For the progress, errors and outcome of a task that keeps no result."""
ONCE_TTL: Final = 86_400
"""Longer than any snapshot in which a finished job could still be visible."""


def digest(text: str) -> str:
    """Return a fixed-length key segment for any text."""
    return hashlib.sha256(text.encode("utf-8", "surrogatepass")).hexdigest()[:32]


def job(ref: str, part: str = "") -> str:
    """Return the key of a job's `outcome`, `progress` or `error/N`, or their common prefix."""
    return f"job/{ref}/{part}"


def once(ref: str, name: str) -> str:
    """Return the key of a `once` marker."""
    return f"once/{ref}/{digest(name)}"


def unique(task: str, key_digest: str) -> str:
    """Return the key of the record whose owner holds a unique key."""
    return f"unique/{segment(task)}/{key_digest}"


def finished(task: str) -> Topic:
    """Return the channel that wakes callers who wait for a task's results."""
    return channel(f"result:{digest(task)}")
