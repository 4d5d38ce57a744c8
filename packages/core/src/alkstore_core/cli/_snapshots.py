"""Snapshots of a store, and the rates of change between two of them."""

from __future__ import annotations

import copy
import time
from typing import TYPE_CHECKING

from attrs import field, frozen

from alkstore_core._state.flows.holds import list_held
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import OptionalRecords
from alkstore_core.fleet._checks.attention import needs_attention
from alkstore_core.fleet._checks.scope import parts_of
from alkstore_core.fleet._startable import count_startable
from alkstore_core.overview import Overview, overview

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from alkstore_core import QueueStats, Store
    from alkstore_core.fleet import FleetFinding
    from alkstore_core.overview import ConsumerOverview, QueueOverview, StreamOverview


@frozen(kw_only=True)
class Snapshot:
    """A store's overview (`seen`), read from monotonic time `began_at` for `took` seconds."""

    seen: Overview
    began_at: float
    took: float
    problems: tuple[FleetFinding, ...] = ()
    """The findings that are not minor, worst first."""
    holds: Mapping[str, int] = field(factory=dict)
    """The number of held jobs in each stored queue that has any."""
    has_tasks: bool = False
    startable_jobs: Mapping[tuple[str, str], int] = field(factory=dict)
    """The number of jobs that a new worker could start, by stored queue and kind."""

    def startable(self, queue: QueueOverview) -> int:
        """Return how many of a queue's jobs a new worker could start now."""
        # A named queue without parts has no jobs, even if a task has the same name.
        parts = queue.parts or ((queue,) if queue.stats.ready or queue.stats.lapsed else ())
        return sum(self.startable_jobs.get((part.name, part.kind), 0) for part in parts)

    def held(self, queue: QueueOverview) -> int:
        """Return how many of the jobs in `queue.stats.delayed` are held."""
        names = [part.name for part in queue.parts or (queue,) if part.kind == "queue"]
        return min(sum(self.holds.get(name, 0) for name in names), queue.stats.delayed)

    def ranked(self, queues: Iterable[QueueOverview]) -> list[QueueOverview]:
        """Sort queues by their worst problem. Healthy queues come last."""
        places: dict[tuple[str, str], int] = {}
        for each in self.problems:
            places.setdefault((each.subject.kind, each.subject.name), len(places))

        def rank(queue: QueueOverview) -> int:
            parts = queue.parts or (queue,)
            return min(places.get((part.kind, part.name), len(places)) for part in parts)

        return sorted(queues, key=rank)


async def take_snapshot(
    store: Store, *, idle_tasks: bool = False, counts_only: bool = False
) -> Snapshot:
    """Take a timed snapshot of an open store.

    `counts_only` leaves out what only tables need, which is the findings.
    """
    began = time.monotonic()
    seen = await overview(store, idle_tasks=idle_tasks)
    startable = await count_startable(OptionalRecords(store), seen.queues)
    if counts_only:
        delayed = [part.name for part in parts_of(seen) if part.stats.delayed]
        held = await list_held(OptionalRecords(store), delayed)
        holds = {name: len(jobs) for name, jobs in held.items()}
        took = time.monotonic() - began
        return Snapshot(seen=seen, began_at=began, took=took, holds=holds, startable_jobs=startable)
    problems = tuple(await needs_attention(store, seen))
    declared = (await TaskNames.read(store)).defaults
    return Snapshot(
        seen=seen,
        began_at=began,
        took=time.monotonic() - began,
        problems=problems,
        holds={each.subject.name: each.count for each in problems if each.code == "queue.held"},
        has_tasks=bool(declared) or any(each.subject.task for each in problems),
        startable_jobs=startable,
    )


class Rates:
    """Computes changes per second between two snapshots.

    A rate is `None` for a queue, stream or consumer that is not in both snapshots. Rates are net
    changes in stored rows, so a job that is enqueued and finished between the snapshots is not
    counted.
    """

    def __init__(self, before: Snapshot, after: Snapshot) -> None:
        # Avoid dividing by zero if both snapshots have the same time.
        self.seconds: float = max(after.began_at - before.began_at, 1e-6)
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
