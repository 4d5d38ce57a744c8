"""The checkpoints that wait for a time or a signal."""

from __future__ import annotations

import functools
import json
import math
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._state.flows import layout
from alkstore_core.errors import CodecError
from alkstore_core.support.durations import to_seconds
from alkstore_core.tasks._definition.annotations import codec_of

if TYPE_CHECKING:
    from datetime import timedelta

    from alkstore_core._records import Records
    from alkstore_core.spi import RecordWrite, StoredRecord
    from alkstore_core.worker._tasks.workflows.workflow import Checkpoint

SENDER_S: Final = 2
"""Seconds to postpone a timeout while an open transaction holds an uncommitted signal."""


async def sleep(point: Checkpoint, duration: float | timedelta | datetime) -> None:
    """Suspend the job until a deadline, which is saved when the job first reaches this call."""
    if left := await _seconds_left(point, duration):
        point.workflow.park(point, left)


async def wait_for(point: Checkpoint, kind: Any, limit: float | timedelta | datetime | None) -> Any:
    """Return the value of a signal, or suspend the job until the signal arrives."""
    saved = point.get("signal")
    if saved is None:
        left = layout.FOREVER_S if limit is None else await _seconds_left(point, limit)
        if left:
            point.workflow.park(point, left, signal=True)
        first = await point.on_store(functools.partial(_time_out, point.write("signal")))
        if first is None:
            point.workflow.park(point, SENDER_S, signal=True)
        point.workflow.remember((first,))
        saved = json.loads(first.value)
    if "value" not in saved:
        error = TimeoutError(f"signal {point.name!r} did not arrive in time")
        point.workflow.deferred.pop(point.key("until"), None)
        point.raise_failure(error, ("signal", "until"))
    try:
        return codec_of(kind).decode(saved["value"])
    except CodecError as error:
        # If this error makes the job dead, the invalid signal is deleted, so that the job can wait
        # for a valid signal after a redrive.
        point.raise_failure(CodecError(f"signal {point.name!r}: {error}"), ("signal", "until"))


async def _time_out(write: RecordWrite, records: Records) -> StoredRecord | None:
    """Store a timeout under the signal's key, so that a later signal is rejected.

    Return the stored record, which is the signal if that arrived first. Return `None` if an open
    transaction has written the signal and may still commit it.
    """
    async with records.transaction() as session:
        if not await session.reserve_record(write):
            return None
        return (await session.get_records((write.key,)))[0]


async def _seconds_left(point: Checkpoint, limit: float | timedelta | datetime) -> int:
    context, saved = point.workflow.context, point.get("until")
    if saved is not None and saved["until"] <= (context.job.claimed_at or 0):
        return 0
    now = await point.now()
    if saved is not None:
        until: int = saved["until"]
    else:
        until = min(_deadline(point, limit, now), now + layout.FOREVER_S)
        point.defer(point.write("until", until=until))
    return max(until - now, 0)


def _deadline(point: Checkpoint, limit: float | timedelta | datetime, now: int) -> int:
    if isinstance(limit, datetime):
        if limit.utcoffset() is None:
            point.fail(f"{limit!r} has no time zone")
        return math.ceil(limit.timestamp())
    try:
        seconds = math.ceil(min(to_seconds(limit), layout.FOREVER_S))
    except (TypeError, ValueError, OverflowError):
        point.fail(f"expected seconds, a timedelta or a datetime, not {limit!r}")
    # Add a second on a real clock. The engine rounds its time down, so the wait could otherwise end
    # up to a second early.
    return now + seconds + (seconds > 0 and point.workflow.host.has_real_clock)
