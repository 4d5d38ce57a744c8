"""Build the record keys and channels of tasks. They are stored data and must not change."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from alkstore_core._store.job_records.ids import digest as digest  # noqa: PLC0414 - used through this module
from alkstore_core._store.job_records.outcomes import STATUS_TTL as STATUS_TTL  # noqa: PLC0414
from alkstore_core._store.job_records.outcomes import result_channel as result_channel  # noqa: PLC0414
from alkstore_core._store.records import channel, record, segment
from alkstore_core.support.stored_names import (
    BEGUN_PREFIX,
    DISPLACED_PREFIX,
    DUE_PREFIX,
    HEADER_PREFIX,
    JOB_PREFIX,
    ONCE_PREFIX,
    UNIQUE_PREFIX,
)

if TYPE_CHECKING:
    from alkstore_core.spi import RecordWrite

NEEDS_HOOKS: Final = "hooks"
"""In `SENT_HEADER`, says that no App's `on_enqueue` hooks have seen the job yet."""

CANCEL_CHANNEL: Final = channel("cancel")
SCHEDULE_CHANNEL: Final = channel("task-schedules")

BROKEN_TIME: Final = 0
"""The time in the index key of a task schedule whose job a worker could not build."""

SHORT_TTL: Final = 60
"""The TTL in seconds of records that are not needed after their job is deleted."""
ONCE_TTL: Final = 86_400
"""The TTL in seconds of the records that mark a `once` call as done.

Such a record must outlast any open transaction whose snapshot still contains the job.
"""


def is_reserved(header: str) -> bool:
    """Return whether a header belongs to alkstore and not to the application."""
    return header.startswith(HEADER_PREFIX)


def job(ref: str, part: str = "") -> str:
    """Return the key of a job's `outcome`, `progress` or `error/N`, or their common prefix."""
    return f"{JOB_PREFIX}{ref}/{part}"


def start_marker(ref: str, job_id: int) -> RecordWrite:
    """Build the record that says that a job with `at_most_once` has started.

    A redrive gives the job a new id, and so allows one more start.
    """
    return record(f"{BEGUN_PREFIX}{ref}/{job_id}", None, ONCE_TTL, ref)


def once_prefix(ref: str) -> str:
    """Return the prefix of the keys of a job's `once` calls."""
    return f"{ONCE_PREFIX}{ref}/"


def once(ref: str, name: str) -> str:
    """Return the key of the record that marks a job's `once(name)` call as done."""
    return once_prefix(ref) + digest(name)


def unique(task: str, key_digest: str) -> str:
    """Return the key of the record that says which job holds a task's unique key."""
    return f"{UNIQUE_PREFIX}{segment(task)}/{key_digest}"


def displaced(unique_key: str) -> str:
    """Return the key of the record that lists the cancelled jobs which have lost a unique key."""
    return DISPLACED_PREFIX + unique_key.removeprefix(UNIQUE_PREFIX)


def due(time: int, version: str) -> str:
    """Return the key of the index record for a schedule that next runs at `time`.

    These keys sort by time.
    """
    return f"{DUE_PREFIX}{time:020d}/{version}"


def due_time(key: str) -> int:
    """Return the run time in a key that `due` built."""
    return int(key.split("/")[1])
