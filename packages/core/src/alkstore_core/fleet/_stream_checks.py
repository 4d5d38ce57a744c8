"""Find the stream consumers that need attention."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from alkstore_core._display.formatting import some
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


async def check_streams(store: Store, seen: Overview, max_lag: int) -> list[Attention]:
    """Report consumers that lag by over `max_lag` events, or have missed events."""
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
    return lagging + await _check_trims(store, seen)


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
