"""Snapshots of a store, and the rates of change between two of them."""

from __future__ import annotations

import copy
import time
from typing import TYPE_CHECKING

from attrs import frozen

from alkstore_core._state.task_names import TaskNames
from alkstore_core.fleet._attention import MAX_AGE_S, check_queues
from alkstore_core.fleet._findings import Attention, worst_first
from alkstore_core.overview import Overview, overview

if TYPE_CHECKING:
    from alkstore_core import QueueStats, Store
    from alkstore_core.overview import ConsumerOverview, QueueOverview, StreamOverview


@frozen(kw_only=True)
class Snapshot:
    """A store's overview (`seen`), read from monotonic time `mark` for `took` seconds."""

    seen: Overview
    mark: float
    took: float
    problems: tuple[Attention, ...] = ()
    """The problems of tasks, queues and outboxes, worst first."""
    has_tasks: bool = False

    def held(self, queue: QueueOverview) -> int:
        """Return how many of the jobs in `queue.stats.delayed` are held."""
        count = sum(each.count for _, each in self._about(queue) if each.code == "queue.held")
        return min(count, queue.stats.delayed)

    def rank(self, queue: QueueOverview) -> int:
        """Return the position of a queue's worst problem. A healthy queue comes last."""
        return min((place for place, _ in self._about(queue)), default=len(self.problems))

    def _about(self, queue: QueueOverview) -> list[tuple[int, Attention]]:
        names = {part.name for part in queue.parts or (queue,)}
        return [
            (place, each)
            for place, each in enumerate(self.problems)
            if each.subject.name in names and each.subject.kind == queue.kind
        ]


async def take_snapshot(store: Store, *, idle_tasks: bool = False) -> Snapshot:
    """Take a timed snapshot of an open store."""
    began = time.monotonic()
    seen = await overview(store, idle_tasks=idle_tasks)
    problems = tuple(worst_first(await check_queues(store, seen, MAX_AGE_S), seen.at))
    declared = (await TaskNames.read(store)).defaults
    has_tasks = bool(declared) or any(each.subject.task for each in problems)
    took = time.monotonic() - began
    return Snapshot(seen=seen, mark=began, took=took, problems=problems, has_tasks=has_tasks)


class Rates:
    """Computes changes per second between two snapshots.

    A rate is `None` for a queue, stream or consumer that is not in both snapshots. Rates are net
    changes in stored rows, so a job that is enqueued and finished between the snapshots is not
    counted.
    """

    def __init__(self, before: Snapshot, after: Snapshot) -> None:
        # Avoid dividing by zero if both snapshots have the same time.
        self.seconds: float = max(after.mark - before.mark, 1e-6)
        self._queues = {(q.kind, q.name): q.stats for q in before.seen.queues}
        self._named = {(q.kind, q.name): q.stats for q in before.seen.named_queues}
        self._streams = {stream.name: stream for stream in before.seen.streams}

    def named(self) -> Rates:
        """Return a copy whose `backlog` and `dead` look up named queues instead of queues.

        The two are kept apart because a named queue and a task can have the same name.
        """
        rates = copy.copy(self)
        rates._queues = self._named  # noqa: SLF001 - a copy of this object.
        return rates

    def backlog(self, queue: QueueOverview) -> float | None:
        """Return the change per second in live jobs."""
        before = self._queues.get((queue.kind, queue.name))
        return None if before is None else self._per_s(live(queue.stats) - live(before))

    def dead(self, queue: QueueOverview) -> float | None:
        """Return the change per second in dead jobs."""
        before = self._queues.get((queue.kind, queue.name))
        return None if before is None else self._per_s(queue.stats.dead - before.dead)

    def events(self, stream: StreamOverview) -> float | None:
        """Return the events published per second, or `None` if the stream was trimmed.

        Offsets have gaps, so this compares event counts.
        """
        before = self._streams.get(stream.name)
        if before is None:
            return None
        was, now = before.bounds, stream.bounds
        if was.count and (was.first != now.first or now.count < was.count):
            return None
        return self._per_s(now.count - was.count)

    def lag(self, stream: StreamOverview, consumer: ConsumerOverview) -> float | None:
        """Return the change per second in a consumer's lag."""
        before = self._streams.get(stream.name)
        for was in before.consumers if before is not None else ():
            if was.name == consumer.name:
                return self._per_s(consumer.lag - was.lag)
        return None

    def _per_s(self, difference: int) -> float:
        return difference / self.seconds


def live(stats: QueueStats) -> int:
    """Return the number of jobs that are not dead."""
    return stats.ready + stats.delayed + stats.processing + stats.lapsed + stats.expired
