"""The checkpoints that wait for a time or a signal."""

from __future__ import annotations

import contextlib
import functools
import json
import math
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.layout import MAX_NAME
from alkstore_core._tasks.definition.annotations import codec_of
from alkstore_core._workflows.engine.signal_defaults import with_defaults
from alkstore_core.errors import CodecError
from alkstore_core.payload import encode_stored
from alkstore_core.support.durations import duration_problem, to_seconds
from alkstore_core.support.quoting import quoted
from alkstore_core.support.times import parse_time

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core._tasks.running.job_context import When
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core.spi import RecordWrite, StoredRecord
    from alkstore_core.support.stored_names import CheckpointPart

SENDER_S: Final = 2
"""Seconds to postpone a timeout while an open transaction holds an uncommitted signal."""

_LONGEST_TEXT_S: Final = 10**9
"""In text, a larger number is a Unix time and not a duration."""


async def sleep(point: Checkpoint, duration: When) -> None:
    """Suspend the job until a deadline, which is saved when the job first reaches this call."""
    point.due = (point.get("until") or {}).get("until", 0)
    if not point.had_turn() and (left := await seconds_left(point, duration)):
        point.workflow.check_new(point)
        point.park(left)


async def wait_for(point: Checkpoint, kind: Any, limit: When | None, signal: Any) -> Any:
    """Return the value of a signal, or suspend the job until the signal arrives.

    If `signal` is `None`, the signal's own record is the outcome, and a timeout is stored in its
    place, which closes the signal to senders. Otherwise the checkpoint saves a separate outcome, so
    the signal can still be sent after a timeout.
    """
    if signal is not None and not (isinstance(signal, str) and 0 < len(signal) <= MAX_NAME):
        point.fail(f"a signal's name has 1 to {MAX_NAME} characters, not {signal!r:.{MAX_NAME}}")
    if point.fork_branch is not None:  # Branches share signals, so a timeout must not close one.
        signal = signal or point.name.removeprefix(f"{point.fork_branch.name}/")
    point.signal = name = signal or point.name
    part: CheckpointPart = "value" if signal or point.has("value") else "signal"
    if not (point.has(part) or point.has("signal")):
        point.workflow.check_new(point)
        if rejected := point.workflow.saved.get(point.key("rejected")):
            # A hold rejected this signal and no other has come, but new code may accept it.
            await _close(point, point.write("signal")._replace(value=rejected.value))
        else:
            await _await_signal(point, limit, closes=not signal)
    sent, deadline = point.workflow.peek(point.key("signal")), point.get("until") or {}
    until = deadline.get("until", math.inf)
    # A signal can be stored after the deadline, if the wait does not close it or the sender cannot
    # see the deadline yet.
    is_late = limit is not None and sent.get("at", 0) >= until and not sent["dead"]
    # An old wait has no `closes`, or has ended with a late signal. It keeps that signal.
    was_accepted = is_late and part == "signal" and (point.get("waited") or {}).get("to")
    if is_late and "closes" in deadline and not was_accepted:
        # Time out, and leave the signal for a later wait, only if this wait does not close it and
        # it was sent after this wait began.
        if part == "value" and sent["at"] > deadline.get("since", 0):
            sent = {}
        part = "value"  # Save the outcome, so that a replay need not decide again.
    if (missed := _missed_time(point, limit)) is not None:
        sent, part, until = {}, "value", missed
    note_time(point, sent, until)
    if not point.has(part):
        point.workflow.check_new(point)
        text = encode_stored(sent["value"]).decode() if "value" in sent else None
        await point.add(point.write("value", text, unset=sent.get("unset")))
    saved = point.outcome(part)
    if "value" not in saved:
        point.note_wait(is_over=True)
        # Delete a late signal too, unless other waits share it, so that it can be sent again.
        timeout = TimeoutError(f"signal {name!r} did not arrive in time")
        point.raise_failure(timeout, part, "until", part if signal else "signal")
    return _decoded(point, kind, saved)


def _missed_time(point: Checkpoint, limit: When | None) -> int | None:
    """Return a wait's fixed deadline if its signal came after that, but before the wait began."""
    workflow, sent = point.workflow, point.workflow.peek(point.key("signal"))
    if "at" not in sent or sent["dead"] or point.has("value") or point.has("until"):
        return None
    is_passed = point.fork_branch is None and workflow.has_saved_ahead()
    if is_passed or (point.get("waited") or {}).get("had_value"):
        return None  # An earlier run has accepted it, and its own record is the outcome.
    fixed, first = fixed_time(point, limit), point.get("rejected") or sent
    return fixed if fixed is not None and first.get("at", 0) >= fixed else None


def _decoded(point: Checkpoint, kind: Any, saved: dict[str, Any]) -> Any:
    try:
        value = with_defaults(point, codec_of(kind), saved)
    except CodecError as error:
        point.note_wait(is_over=True, had_value=True)
        point.is_mistyped, failure = True, CodecError(f"signal {point.signal!r}: {error}")
        if (point.get("waited") or {}).get("fits"):
            point.raise_failure(failure)  # An earlier run has used the value, so it must stay.
        # If this error makes the job dead, the invalid signal is deleted, so that the job can wait
        # for a valid signal after a redrive.
        point.raise_failure(failure, "value", "signal", "rejected", "until")
    point.note_wait(is_over=True, had_value=True, fits=True)
    return value


def note_time(point: Checkpoint, sent: dict[str, Any], until: float) -> None:
    """Set `point.due` to when the signal was sent or the wait timed out, which decides races."""
    sent = sent and (point.get("rejected") or sent)  # A correction keeps the first value's time.
    if sent.get("dead"):
        point.due = 0  # It was sent to a dead job, so it precedes everything that the redrive runs.
    elif "at" in sent:
        # The engine's clock has whole seconds. Take the fraction from the sender's, if they agree.
        point.wall = sent["wall"]
        point.due = point.wall if math.floor(point.wall) == sent["at"] else sent["at"]
    elif "value" not in sent and until < math.inf:
        point.due = until


async def _await_signal(point: Checkpoint, limit: When | None, *, closes: bool) -> None:
    """Wait for a signal that has not come. Return if the deadline has passed."""
    key = layout.step(point.ref, point.signal, "until")
    if (stored := point.workflow.saved.get(key)) and not (closes and limit is not None):
        # A deploy or a cancellation has removed the saved deadline, so stop it rejecting senders.
        value = json.dumps(json.loads(stored.value) | {"closes": False})
        point.defer(point.write("until")._replace(key=key, value=value))
    left = layout.FOREVER_S if limit is None else await seconds_left(point, limit, closes=closes)
    point.note_wait(is_over=False)
    if left:
        point.park(left, signal=point.signal)
    if not closes:
        sent, busy = await point.on_store(functools.partial(_peek, point.key("signal")))
        point.workflow.remember(sent)
        if busy:
            point.park(SENDER_S, signal=point.signal)
    else:
        await _close(point, point.write("signal"))


async def _close(point: Checkpoint, write: RecordWrite) -> None:
    """Store the outcome of a signal, unless a sender has stored one or may still commit it."""
    if first := await point.on_store(functools.partial(_reserve, write)):
        point.workflow.remember((first,))
    else:
        point.park(SENDER_S, signal=point.signal)


async def _peek(key: str, records: Records) -> tuple[list[StoredRecord], set[str]]:
    """Read a signal, and whether it is still uncommitted. SQLite waits for the commit instead."""
    async with records.transaction() as session:
        return await session.peek_records((key,))


async def _reserve(write: RecordWrite, records: Records) -> StoredRecord | None:
    """Store a record under the signal's key, so that a later signal is rejected.

    Return the stored record, which is the signal if that arrived first. Return `None` if an open
    transaction has written the signal and may still commit it.
    """
    async with records.transaction() as session:
        if not await session.reserve_record(write):
            return None
        return (await session.get_records((write.key,)))[0]


async def seconds_left(point: Checkpoint, limit: When, **fields: bool) -> int:
    """Return the seconds until a checkpoint's deadline, which is saved when it is first reached."""
    saved, now = point.get("until"), point.workflow.context.job.claimed_at or 0
    if saved is None or saved["until"] > now:
        now = await point.now()
    if saved is not None:
        until: int = saved["until"]
    else:
        until = min(_deadline(point, limit, now), now + layout.FOREVER_S)
        point.defer(point.write("until", None, until=until, since=now, **fields))
    point.due = until
    return max(until - now, 0)


def fixed_time(point: Checkpoint, limit: When | None) -> int | None:
    """Return the Unix time that a limit names, or `None` if it is not a point in time."""
    # Try a time first: as a duration, the text "20270304" would be 234 days.
    if isinstance(limit, str):
        with contextlib.suppress(ValueError):
            moment = parse_time(limit)
            if isinstance(moment, datetime) or moment > _LONGEST_TEXT_S:
                return math.ceil(moment.timestamp() if isinstance(moment, datetime) else moment)
    if not isinstance(limit, datetime):
        return None
    if limit.utcoffset() is None:
        point.fail(f"{limit!r} has no time zone")
    return math.ceil(limit.timestamp())


def _deadline(point: Checkpoint, limit: Any, now: int) -> int:
    if (fixed := fixed_time(point, limit)) is not None:
        return fixed
    try:
        seconds = math.ceil(min(to_seconds(limit), layout.FOREVER_S))
    except (TypeError, ValueError, OverflowError):
        point.fail(
            f"expected seconds, a timedelta or a datetime, not {quoted(limit)}"
            f"{duration_problem(limit)}"
        )
    # Add a second on a real clock. The engine rounds its time down, so the wait could otherwise end
    # up to a second early.
    return now + seconds + (seconds > 0 and point.workflow.host.has_real_clock)
