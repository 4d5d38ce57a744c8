"""Count the jobs that a new worker could start now, for autoscalers.

The limits are those that workers have published with their tasks' options, so the count is right
even while no worker runs.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from alkstore_core._state.limit_usage import stored_usage
from alkstore_core._state.limits import Limits, Rate, task_key
from alkstore_core._store.records import segment
from alkstore_core.support.stored_names import OPTIONS_PREFIX

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from alkstore_core._store.records import Records
    from alkstore_core.overview import QueueOverview


async def count_startable(
    records: Records, queues: Iterable[QueueOverview]
) -> dict[tuple[str, str], int]:
    """Return the count for each stored queue and outbox, by name and kind.

    The queues under one limit divide its room in the order of their names, so the counts add up.
    """
    parts = [(each, part) for each in queues for part in each.parts or (each,)]
    tasks = {each.name for each, part in parts if each.kind == "queue" and _unpaused(part)}
    limits = await _published_limits(records, tasks)
    room = await _room(records, limits.values())
    found: dict[tuple[str, str], int] = {}
    for each, part in parts:
        count = _unpaused(part)
        if each.kind == "queue" and (limit := limits.get(each.name)):
            count = min(count, room[limit.key])
            room[limit.key] -= count
        found[part.name, part.kind] = count
    return found


def _unpaused(queue: QueueOverview) -> int:
    return 0 if queue.paused else queue.stats.ready + queue.stats.lapsed


async def _published_limits(records: Records, tasks: Collection[str]) -> dict[str, Limits]:
    names, found = {OPTIONS_PREFIX + segment(task): task for task in sorted(tasks)}, {}
    async for stored in records.get_many([*names]):
        if published := json.loads(stored.value).get("limits"):
            task, (rate, most, shared) = names[stored.key], published
            found[task] = Limits(task, task_key(task, shared), rate and Rate(*rate), most)
    return found


async def _room(records: Records, limits: Iterable[Limits]) -> dict[str, int]:
    """Return how many more jobs each limit allows now, by the key of its record."""
    by_key = {each.key: each for each in limits}
    stored = {each.key: each async for each in records.get_many([*by_key])}
    usage = {key: stored_usage(stored.get(key)) for key in by_key}
    now = max((each.read_at for each in stored.values()), default=0)
    listed = [ref for each in usage.values() for ref in each.running]
    running = set(await records.reader().claimed_refs(listed, [], now) if listed else ())
    room = {}
    for key, limit in by_key.items():
        free = []
        if limit.global_concurrency is not None:
            free.append(limit.global_concurrency - len(usage[key].running & running))
        if (rate := limit.rate) is not None:
            recent = (each.jobs for each in usage[key].starts if each.time + rate.period > now)
            free.append(rate.starts - sum(recent))
        room[key] = max(min(free), 0)
    return room
