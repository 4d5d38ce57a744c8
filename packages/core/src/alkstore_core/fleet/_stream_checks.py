"""Find the stream consumers that need attention."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING
from urllib.parse import unquote

from alkstore_core._display.formatting import age, some
from alkstore_core._store.records import OptionalRecords
from alkstore_core._store.trims import consumer_key
from alkstore_core.fleet._findings import Attention, Subject
from alkstore_core.support.stored_names import (
    MISSED_PREFIX,
    TRIMMED_PREFIX,
)

if TYPE_CHECKING:
    from alkstore_core.overview import Overview
    from alkstore_core.store import Store


async def check_streams(
    store: Store, seen: Overview, max_lag: int, max_age: int
) -> list[Attention]:
    """Report consumers that lag by over `max_lag` events or `max_age` seconds, or missed events."""
    lagging = [
        Attention(
            subject=Subject("stream", stream.name),
            code="stream.lag",
            text=f"consumer {consumer.name!r} of stream {stream.name!r} is "
            f"{some(consumer.lag, 'event')} behind",
            detail=f"consumer {consumer.name!r}",
            count=consumer.lag,
            advice="check its process",
        )
        for stream in seen.streams
        for consumer in stream.consumers
        if consumer.lag > max_lag
    ]
    return lagging + await _check_waits(store, seen, max_age) + await _check_trims(store, seen)


async def _check_waits(store: Store, seen: Overview, max_age: int) -> list[Attention]:
    """Report the running consumers whose next event is old, as when it fails again and again."""
    streams, found = {stream.name: stream for stream in seen.streams}, []
    # A retired consumer still has an offset, and one that fails at its first event has none.
    for lock in seen.locks:
        match [unquote(part) for part in lock.name.split("/")]:
            case ["consumer", stream, name] if stream in streams:
                saved = next((c for c in streams[stream].consumers if c.name == name), None)
            case _:
                continue
        events = await store.stream(stream).read_since(saved.offset if saved else 0, 1)
        if events and (waited := seen.at - events[0].created_at) > max_age:
            problem = f"has not got past the event at offset {events[0].offset}"
            found.append(
                Attention(
                    subject=Subject("stream", stream),
                    code="stream.waiting",
                    text=f"consumer {name!r} of stream {stream!r} {problem}, "
                    f"published {age(waited)} ago",
                    detail=f"consumer {name!r} {problem}",
                    count=saved.lag if saved else streams[stream].bounds.count,
                    since=events[0].created_at,
                    advice="check its log for a failing or slow handler",
                )
            )
    return found


async def _check_trims(store: Store, seen: Overview) -> list[Attention]:
    """Report the consumers that are behind trimmed events, or have recently skipped some."""
    places = {
        consumer_key(prefix, stream.name, consumer.name): (stream, consumer)
        for stream in seen.streams
        for consumer in stream.consumers
        for prefix in (MISSED_PREFIX, TRIMMED_PREFIX)
    }
    found: dict[tuple[str, str], Attention] = {}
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
            found[stream.name, consumer.name] = Attention(
                subject=Subject("stream", stream.name),
                code="stream.trimmed",
                severity="warning" if has_skipped else "info",
                text=f"consumer {consumer.name!r} of stream {stream.name!r} {problem}",
                detail=f"consumer {consumer.name!r} {problem}",
                is_lower_bound=True,
                advice="trim only as far as the slowest consumer",
            )
    return [found[names] for names in sorted(found)]
