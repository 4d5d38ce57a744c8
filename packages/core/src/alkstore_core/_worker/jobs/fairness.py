"""Divide a worker's free slots among its queues."""

from __future__ import annotations

import heapq
import sys
from operator import attrgetter
from typing import TYPE_CHECKING

from alkstore_core._worker.state import QueueGroup
from alkstore_core.spi import Share

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from alkstore_core._worker.state import Route

_need = attrgetter("rank", "running")


def divide(
    groups: Collection[QueueGroup],
    free: int,
    room: Callable[[Route], int],
    group_room: Callable[[QueueGroup], int] = QueueGroup.room,
    width: int = sys.maxsize,
    cost: Callable[[QueueGroup], float] = lambda _: 1,
) -> list[Share]:
    """Decide how many jobs to claim from each `QueueGroup`, which users see as one queue.

    Each free slot goes to the group with the lowest `rank`, then the fewest running jobs.

    Args:
        groups: The groups that may have jobs. An earlier one wins a tie.
        free: The number of slots.
        room: Returns the most jobs to claim from one of a group's stored queues (`TASK@QUEUE`).
        group_room: Returns the most jobs to claim from a group.
        width: The most groups to claim from.
        cost: Returns how long a group's job keeps its slot, relative to those of other groups.

    """
    offers: list[tuple[QueueGroup, dict[str, int], int]] = []
    for group in sorted(groups, key=_need):
        if (most := min(group_room(group), free)) > 0:
            queues = {route.queue: n for route in group.ready if (n := room(route)) > 0}
            if queues:
                offers.append((group, queues, min(most, sum(queues.values()))))
                if len(offers) in {free, width}:
                    break
    counts = [most for _, _, most in offers]
    if sum(counts) > free:
        counts = [0] * len(offers)
        costs = [cost(group) for group, _, _ in offers]
        lowest = min(costs)
        line = [(group.rank, float(group.running), n) for n, (group, _, _) in enumerate(offers)]
        for _ in range(free):
            rank, running, index = heapq.heappop(line)
            counts[index] += 1
            if counts[index] < offers[index][2]:
                heapq.heappush(line, (rank, running + costs[index] / lowest, index))
    return [
        Share(_at_most(queues, count), count)
        for (_, queues, _), count in zip(offers, counts, strict=True)
        if count
    ]


def _at_most(queues: dict[str, int], count: int) -> dict[str, int]:
    if min(queues.values()) >= count:
        return dict.fromkeys(queues, count)
    return {queue: min(n, count) for queue, n in queues.items()}
