"""Find the stream consumers that need attention."""

from __future__ import annotations

import functools
import json
from typing import TYPE_CHECKING, Final

from alkstore_core._display.formatting import age, some
from alkstore_core._state.consumers import ADVANCE_S, ConsumerKeys
from alkstore_core._store.records import OptionalRecords
from alkstore_core._store.trims import consumer_key
from alkstore_core.fleet._findings import FleetFinding, Subject, operand
from alkstore_core.support.stored_names import (
    MISSED_PREFIX,
    TRIMMED_PREFIX,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

    from alkstore_core._state.consumer_details import ConsumerDetails
    from alkstore_core._store.store import Store
    from alkstore_core.fleet._checks.scope import Scope
    from alkstore_core.overview import Overview

FAILING_AFTER: Final = 3
"""How many failed attempts at one event are reported. Fewer are probably a passing fault."""


async def check_streams(scope: Scope) -> list[FleetFinding]:
    """Report consumers that are blocked, paused or not running, lag, or miss events."""
    found = [
        each
        for stream in scope.seen.streams
        for consumer in stream.details
        for each in (*_check_consumer(consumer, scope.max_lag), *_check_progress(scope, consumer))
    ]
    return found + await _check_trims(scope.store, scope.seen)


def _check_progress(scope: Scope, consumer: ConsumerDetails) -> Iterator[FleetFinding]:
    """Report a consumer that does not get to an old event. A slow one keeps finishing others."""
    if (oldest := consumer.oldest_unread_at) is None or not scope.is_old(oldest):
        return
    who, now = str(ConsumerKeys(consumer.stream, consumer.name)), scope.seen.at
    subject = Subject("stream", consumer.stream, consumer=consumer.name)
    finding = functools.partial(FleetFinding, subject=subject, count=consumer.lag)
    unread, names = some(consumer.lag, "event"), operand(consumer.stream, consumer.name)
    since = max(oldest, consumer.advanced_at or 0, consumer.started_at or 0)
    if not scope.is_old(since + ADVANCE_S):
        return
    if consumer.state == "offline":
        detail = f"no worker runs it; the last was {consumer.worker!r}"
        detail += f", where it failed: {consumer.failure.error}" if consumer.failure else ""
        yield finding(
            code="consumer.offline",
            text=f"{who} has had {unread} unread for up to {age(now - oldest)}, and {detail}",
            detail=detail,
            since=since,
            advice=scope.start_advice(
                "start a worker that declares it, or remove it if you deleted it"
            ),
            commands=(f"stream remove {names}",),
        )
    elif consumer.state == "running" and consumer.started_at is not None:
        detail = f"worker {consumer.worker!r} has finished no event for {age(now - since)}"
        yield finding(
            code="consumer.stuck",
            severity="info",
            text=f"{who} may hang, with {unread} unread: {detail}",
            detail=detail,
            since=since,
            advice="if it hangs, restart that worker, and give the consumer a timeout",
        )


def _check_consumer(consumer: ConsumerDetails, max_lag: int) -> Iterator[FleetFinding]:
    who = str(ConsumerKeys(consumer.stream, consumer.name))
    subject = Subject("stream", consumer.stream, consumer=consumer.name)
    finding = functools.partial(FleetFinding, subject=subject, count=consumer.lag)
    names = operand(consumer.stream, consumer.name)
    failure, is_stopped = consumer.failure, consumer.state == "stopped"
    if failure and (
        is_stopped or (consumer.state == "failing" and failure.attempts >= FAILING_AFTER)
    ):
        problem = f"has {'stopped' if is_stopped else 'been failing'} at offset {failure.offset}"
        advice = "fix the function, or skip the event"
        if is_stopped:
            advice = (
                "if an outage has used up its max_attempts, resume it (without that option it "
                f"would keep trying); otherwise {advice}"
            )
        yield finding(
            code="consumer.stopped" if is_stopped else "consumer.failing",
            # A function that raises `Retry` may be waiting for something on purpose.
            severity="info" if failure.is_retry and not is_stopped else "warning",
            text=f"{who} {problem} ({some(failure.attempts, 'attempt')}), with "
            f"{some(consumer.lag, 'event')} unread: {failure.error}",
            detail=failure.error,
            since=failure.since,
            advice=advice,
            commands=(f"stream skip {names} {failure.offset}",),
        )
    if consumer.paused_at is not None:
        problem = "is paused" if consumer.state == "paused" else "has not obeyed its pause yet"
        yield finding(
            code="consumer.paused",
            severity="info",
            text=f"{who} {problem}, with {some(consumer.lag, 'event')} unread",
            detail=f"it {problem}",
            since=consumer.paused_at,
            commands=(f"stream resume {names}",),
        )
    if consumer.is_past_the_end:
        problem = f"skips new events, because its saved offset {consumer.offset} is past the end"
        yield finding(
            code="consumer.ahead",
            text=f"{who} {problem}",
            detail=f"it {problem}",
            count=1,
            advice="pause it and move it to the last event that it has handled",
            commands=(f"stream move --offset OFFSET {names}",),
        )
    if consumer.lag > max_lag:
        yield finding(
            subject=Subject("stream", consumer.stream),
            code="stream.lag",
            text=f"{who} is {some(consumer.lag, 'event')} behind",
            detail=f"consumer {consumer.name!r}",
            advice="check its process",
        )


async def _check_trims(store: Store, seen: Overview) -> list[FleetFinding]:
    """Report the consumers that are behind trimmed events, or have recently skipped some."""
    places = {
        consumer_key(prefix, stream.name, consumer.name): (stream, consumer)
        for stream in seen.streams
        for consumer in stream.consumers
        for prefix in (MISSED_PREFIX, TRIMMED_PREFIX)
    }
    found: dict[tuple[str, str], FleetFinding] = {}
    async for stored in OptionalRecords(store).get_many(list(places)):
        (stream, consumer), last = places[stored.key], json.loads(stored.value)
        # A trim writes its record first, and may have failed before it deleted the event.
        is_deleted = not stream.bounds.count or stream.bounds.first > last
        if has_skipped := stored.key.startswith(MISSED_PREFIX):
            problem = f"has skipped events up to offset {last}, which were trimmed"
        elif is_deleted and consumer.offset < last:
            problem = f"has saved offset {consumer.offset}, but events up to {last} were trimmed"
        else:
            continue
        # A consumer that is only behind may be retired, or have read the events without saving.
        if has_skipped or (stream.name, consumer.name) not in found:
            found[stream.name, consumer.name] = FleetFinding(
                subject=Subject("stream", stream.name),
                code="stream.trimmed",
                severity="warning" if has_skipped else "info",
                text=f"consumer {consumer.name!r} of stream {stream.name!r} {problem}",
                detail=f"consumer {consumer.name!r} {problem}",
                is_lower_bound=True,
                advice="trim only as far as the slowest consumer",
            )
    return [found[names] for names in sorted(found)]
