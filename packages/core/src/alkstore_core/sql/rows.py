"""Convert database rows to value objects. This is a hot path."""

from __future__ import annotations

import logging
import math
from typing import TYPE_CHECKING, Any

from alkstore_core.errors import CodecError, DatabaseError
from alkstore_core.headers import decode_headers
from alkstore_core.values import Job, JobState, Schedule, StreamEvent, new_event, new_job

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.sql.op import Result

    Row = Sequence[Any]

_log = logging.getLogger("alkstore_core.sql")

_STATES = {
    "ready": JobState.PENDING,
    "delayed": JobState.PENDING,
    "expired": JobState.PENDING,
    "processing": JobState.PROCESSING,
    "dead": JobState.DEAD,
}

# Cached, because the enum lookup takes a fifth of the time needed to build a job.
_PROCESSING = JobState.PROCESSING


def ascending(result: Result, expected: int) -> list[int]:
    """Return the generated keys of inserted rows, in input order.

    RETURNING has no defined order, but keys are assigned in input order, so sorting restores it.
    Raises `DatabaseError` if rows are missing, for example because a trigger skipped them.
    """
    if len(result.rows) != expected:
        raise DatabaseError(
            f"the database stored {len(result.rows)} of {expected} rows; check for a trigger on "
            "the table"
        )
    return sorted(key for (key,) in result.rows)


# The next two functions unpack each column by name, because `*row` is 50% slower.


def job_from_row(row: Row) -> Job:
    """Build a job from the columns of `jobs`, in table order, followed by `died_at`."""
    (
        id_,
        queue,
        payload,
        headers,
        state,
        priority,
        run_at,
        created_at,
        expires_at,
        attempts,
        max_attempts,
        visibility,
        backoff,
        retention,
        worker_id,
        claimed_at,
        claim_expires_at,
        last_error,
        died_at,
    ) = row
    if headers is not None:
        headers = _headers(headers, "job", id_)
    if payload.__class__ is not bytes:
        payload = _bytes(payload)
    return new_job(
        id_,
        queue,
        payload,
        headers,
        _STATES[state],
        priority,
        run_at,
        created_at,
        expires_at,
        attempts,
        max_attempts,
        visibility,
        backoff,
        retention,
        worker_id,
        claimed_at,
        claim_expires_at,
        last_error,
        died_at,
    )


def claimed_from_row(row: Row, queue: str, worker_id: str) -> Job:
    """Build a claimed job from the columns of `jobs`, except queue, state and worker_id."""
    (
        id_,
        payload,
        headers,
        priority,
        run_at,
        created_at,
        expires_at,
        attempts,
        max_attempts,
        visibility,
        backoff,
        retention,
        claimed_at,
        claim_expires_at,
        last_error,
    ) = row
    if headers is not None:
        headers = _headers(headers, "job", id_)
    if payload.__class__ is not bytes:
        payload = _bytes(payload)
    if not (max_attempts.__class__ is visibility.__class__ is backoff.__class__ is int):
        max_attempts, visibility, backoff = map(_number, (max_attempts, visibility, backoff))
    return new_job(
        id_,
        queue,
        payload,
        headers,
        _PROCESSING,
        priority,
        run_at,
        created_at,
        expires_at,
        attempts,
        max_attempts,
        visibility,
        backoff,
        retention,
        worker_id,
        claimed_at,
        claim_expires_at,
        last_error,
        None,
    )


def event_from_row(row: Row) -> StreamEvent:
    """Build an event from the columns of `events`, in table order."""
    offset, stream, key, payload, headers, created_at = row
    if headers is not None:
        headers = _headers(headers, "event", offset)
    if payload.__class__ is not bytes:
        payload = _bytes(payload)
    return new_event(offset, stream, key, payload, headers, created_at)


def _headers(text: Any, what: str, key: object) -> dict[str, str] | None:
    """Decode stored headers. Damaged ones are logged and ignored, so that work can continue."""
    try:
        return decode_headers(text)
    except CodecError as error:
        _log.warning("ignoring the unreadable headers of %s %r: %s", what, key, error)
        return None


def _bytes(payload: Any) -> bytes:
    """Convert a payload that was left unread, or inserted by hand as text or a number."""
    return b"" if payload is None else str(payload).encode(errors="surrogateescape")


def _number(value: Any) -> int:
    """Convert a column value that was edited by hand to an integer. Non-numbers become 0."""
    return math.ceil(value) if isinstance(value, (int, float)) and math.isfinite(value) else 0


def schedule_from_row(row: Row) -> Schedule:
    """Build a schedule from the columns of `schedules`.

    Raises `CodecError` if the row is invalid, for example because it was edited by hand.
    """
    name, spec, queue, payload, priority, max_attempts, expires, headers, next_fire_at = row
    if not isinstance(next_fire_at, int):
        raise CodecError(f"its next_fire_at is of type {type(next_fire_at).__name__}")
    return Schedule(
        name=name,
        spec=spec,
        queue=queue,
        payload=payload,
        priority=priority,
        max_attempts=max_attempts,
        expires=expires,
        headers=None if headers is None else _headers(headers, "schedule", name),
        next_fire_at=next_fire_at,
    )
