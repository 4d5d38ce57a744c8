"""Pause and resume queues. A queue is paused while a record `pause/QUEUE` exists."""

from __future__ import annotations

import json
from typing import Final

from alkstore_core._store.records import Records, channel, record, segment
from alkstore_core.support.stored_names import PAUSED_QUEUE_PREFIX

PAUSE_CHANNEL: Final = channel("pause")


async def read_paused(records: Records) -> dict[str, int]:
    """Return the paused queues and when each was paused."""
    values = [json.loads(stored.value) async for stored in records.scan(PAUSED_QUEUE_PREFIX)]
    return {value["queue"]: value["since"] for value in values}


async def set_paused(records: Records, queue: str, *, paused: bool) -> bool:
    """Pause or resume a queue and notify the workers. Return whether its state changed."""
    pause = record(
        PAUSED_QUEUE_PREFIX + segment(queue), {"queue": queue, "since": await records.store.now()}
    )
    async with records.transaction() as session:
        if paused:
            changed = await session.add_records((pause,)) == 1
        else:
            changed = await session.delete_record(pause.key, None)
        await session.signal((PAUSE_CHANNEL,))
    return changed
