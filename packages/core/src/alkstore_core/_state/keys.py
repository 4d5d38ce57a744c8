"""The headers, record keys and channels of tasks. They are stored data and must not change."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from alkstore_core._job_records.ids import digest as digest  # noqa: PLC0414 - used through this module
from alkstore_core._job_records.schedule_runs import SCHEDULED_HEADER as SCHEDULED_HEADER  # noqa: PLC0414
from alkstore_core._store.records import channel, segment

if TYPE_CHECKING:
    from alkstore_core.spi import Topic

HEADER_PREFIX: Final = "alkstore-"
LOCK_HEADER: Final = "alkstore-lock"
UNIQUE_HEADER: Final = "alkstore-unique"
"""The digest of a unique key that the worker frees when the job starts."""
KEY_HEADER: Final = "alkstore-key"
"""The digest of a unique key that the job holds until it ends. A redriven job retakes the key."""
TIMEOUT_HEADER: Final = "alkstore-timeout"
"""The time limit of one attempt in seconds, as `repr` writes a float."""
TIMES_HEADER: Final = "alkstore-times"
"""A replacing call's `delay,expires` in seconds. A replaced job's `created_at` cannot give them."""
SENT_HEADER: Final = "alkstore-sent"
"""Marks a job that was sent by name and lacks its task's options.

The value lists the options that the sender set explicitly, or is `NEEDS_HOOKS`.
"""
NEEDS_HOOKS: Final = "hooks"
"""Says that no App's `on_enqueue` hooks have seen the job yet."""
SQL_HEADER: Final = "alkstore-sql"
"""Marks a job from the enqueue view, whose arguments may be in the database's own JSON forms."""

CANCELS: Final = "cancel/"
DUE: Final = "due/"
OPTIONS: Final = "options/"
PAUSED: Final = "paused/"
"""Followed by the key of a schedule that is paused."""
PERIODIC: Final = "periodic/"
SCHEDULES: Final = "schedule/"
WAITERS: Final = "waiter/"
CANCEL_CHANNEL: Final = channel("cancel")
SCHEDULE_CHANNEL: Final = channel("task-schedules")

BROKEN_TIME: Final = 0
"""The time in the index key of a task schedule whose job a worker could not build.

Workers of release 0.3 take such a schedule to be due, as it is.
"""

SHORT_TTL: Final = 60
"""The TTL in seconds of records that are not needed after their job is deleted."""
STATUS_TTL: Final = 3600
"""The TTL of the progress, errors and outcome of a task that keeps no result."""
ONCE_TTL: Final = 86_400
"""The TTL in seconds of the records that mark a `once` call as done.

Such a record must outlast any open transaction whose snapshot still contains the job.
"""


def is_reserved(header: str) -> bool:
    """Return whether a header belongs to alkstore and not to the application."""
    return header.startswith(HEADER_PREFIX)


def job(ref: str, part: str = "") -> str:
    """Return the key of a job's `outcome`, `progress` or `error/N`, or their common prefix."""
    return f"job/{ref}/{part}"


def once(ref: str, name: str) -> str:
    """Return the key of the record that marks a job's `once(name)` call as done."""
    return f"once/{ref}/{digest(name)}"


def unique(task: str, key_digest: str) -> str:
    """Return the key of the record that says which job holds a task's unique key."""
    return f"unique/{segment(task)}/{key_digest}"


def due(time: int, version: str) -> str:
    """Return the key of the index record for a schedule that next runs at `time`.

    These keys sort by time.
    """
    return f"{DUE}{time:020d}/{version}"


def due_time(key: str) -> int:
    """Return the run time in a key that `due` built."""
    return int(key.split("/")[1])


def result_channel(task: str) -> Topic:
    """Return the channel that wakes callers who wait for a task's results."""
    return channel(f"result:{digest(task)}")
