"""Hold claimed jobs for the slots that are about to become free.

See `docs/architecture/decisions/026-workers-prefetch-quick-jobs.md`.
"""

from __future__ import annotations

import asyncio
import math
import sys
from collections import deque
from typing import TYPE_CHECKING, Final

from alkstore_core.queues import CHUNK
from alkstore_core.spi._claims import may_prefetch
from alkstore_core.worker._loop.jobs.fairness import divide

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from alkstore_core.spi import Share
    from alkstore_core.worker._loop.jobs.slots import Slots
    from alkstore_core.worker._loop.state import QueueGroup, Route, Run

HOLD_S: Final = 0.1
"""A prefetched job that has not started after this many seconds goes back to its queue."""

QUICK_S: Final = HOLD_S / 2
"""The most seconds of work to prefetch. Jobs that take longer on average are not prefetched."""

BATCH_S: Final = 0.025
"""The fewest seconds of work to prefetch. Smaller claims cost much more CPU per job."""

SHORTEST_S: Final = 0.002
"""Run times below this count as equal, because they are mostly the worker's own overhead."""

STREAK: Final = 32
"""How many jobs in a row must qualify before prefetching begins, or two per slot if that is more.

Other jobs need a free slot, so prefetching must stay off while they are common.
"""


class Prefetch:
    """Decides how many jobs to claim ahead, and holds them in claim order until they start.

    Args:
        slots: The worker's capacity.
        release: Queues the release of a job that has not started.
        wake: Makes the worker save those releases.
        enabled: Whether to prefetch at all.

    """

    def __init__(
        self,
        slots: Slots,
        release: Callable[[Run], None],
        wake: Callable[[], None],
        *,
        enabled: bool,
    ) -> None:
        self._slots = slots
        self._size = slots.limit
        self._release = release
        self._wake = wake
        self._needed = max(STREAK, 2 * self._size) if enabled else math.inf
        self._streak = 0
        self._is_saturated = False
        """Whether the last claim found a job for every free slot."""
        self._held: deque[tuple[float, Run]] = deque()
        """The prefetched jobs, each with the time by which it must start."""
        self._timer: asyncio.TimerHandle | None = None
        self._rate = self._counted_at = self._claim_seconds = 0.0
        self._counted = 0
        self._is_outdated = False
        self.may_start = True
        self.bytes = 0
        self.shards = [self]
        """The prefetchers of all loops that share the slots."""
        self.returning: set[Run] = set()
        """The jobs whose release is not committed yet. A claim would take later jobs first."""

    def __len__(self) -> int:
        return len(self._held)

    def runs(self) -> list[Run]:
        """Return the jobs that are claimed and have not started."""
        return [*(run for _, run in self._held), *self.returning]

    @property
    def is_on(self) -> bool:
        """Whether the next claim may take more jobs than there are free slots."""
        return self._is_saturated and self._streak >= self._needed and self._slots.is_regular

    def wanted(self) -> int:
        """Return how many jobs to claim now, which is none until half of those held are gone."""
        # The second half must last for two round trips, as a claim may have to wait for a commit.
        seconds = min(max(4 * self._claim_seconds, BATCH_S * len(self.shards)), QUICK_S)
        # A claim is wasted from its first job that does not qualify, so grow with the streak.
        depth = min(int(self._measure_rate() * seconds), self._streak, CHUNK)
        if not depth:
            self._is_saturated = False
        # While other shards' jobs fill the slots, wait until a larger claim is possible.
        has_enough = self._held and sum(map(len, self.shards)) > depth // 2
        if not depth or has_enough or self.bytes >= self._slots.claim_bytes / 2:
            return 0
        left = max(len(self._held) - int(self._rate * self._claim_seconds), 0)
        return depth - left + max(self._size // len(self.shards) - self._slots.used, 0)

    def plan(self, groups: Collection[QueueGroup], count: int) -> tuple[list[Share], set[str]]:
        """Divide `count` jobs among the queues, and name the queues whose jobs must not be taken.

        Those stay in the request, so that no later job overtakes theirs.
        """
        size, excluded = self._size, set[str]()

        def room(route: Route) -> int:
            if self._qualifies(route):
                return count
            excluded.add(route.queue)
            return route.room() if self._is_limited(route) else 1

        def group_room(group: QueueGroup) -> int:
            return group.room() if group.limit < size else count

        def cost(group: QueueGroup) -> float:
            # Queues get equal time in the slots, and not equal numbers of jobs.
            times = [min(route.executor.duration.seconds, QUICK_S) for route in group.ready]
            return max(sum(times) / len(times), SHORTEST_S)

        # Each queue in a claim costs several index scans, so take a few jobs from each.
        shares = divide(groups, count, room, group_room, max(size, count // 16), cost)
        if not shares or any(excluded.issuperset(share.queues) for share in shares):
            self.suspend()
            return [], excluded
        self._is_outdated = False
        return shares, excluded

    def observe(self, runs: list[Run], free: int, seconds: float) -> None:
        """Learn from a claim that took `seconds`, and was made while `free` slots were empty."""
        self._claim_seconds += (min(seconds, QUICK_S) - self._claim_seconds) / 4
        self._is_saturated = len(runs) >= max(free, 1)
        self._streak += len(runs)
        self._measure_rate()

    def check(self, runs: list[Run]) -> None:
        """Suspend prefetching unless all these jobs, which were claimed for free slots, qualify."""
        if not all(self._qualifies(run.route) and may_prefetch(run.job) for run in runs):
            self.suspend()

    def suspend(self) -> None:
        """Claim only for free slots, until enough jobs in a row have qualified again."""
        self._streak = 0

    def add(self, runs: list[Run], unwanted: list[Run]) -> None:
        """Hold prefetched jobs. Release the first of the `unwanted` ones and all after it."""
        count = 0 if self._is_outdated else runs.index(unwanted[0]) if unwanted else len(runs)
        self._return(runs[count:])
        deadline = _now() + HOLD_S
        self._held += [(deadline, run) for run in runs[:count]]
        self.bytes += sum([run.size for run in runs[:count]])
        if self._timer is None:
            self._watch()

    def take(self, count: int) -> list[Run]:
        """Remove and return up to `count` jobs to start."""
        held = self._held
        # The timer is late if a handler has blocked the event loop.
        if held and held[0][0] <= _now():
            self.release_all()
        runs = [held.popleft()[1] for _ in range(min(count, len(held)) if self.may_start else 0)]
        self.bytes -= sum([run.size for run in runs])
        return runs

    def deleted(self, job_id: int) -> None:
        """Make sure that a deleted job does not start, even if its claim is still in progress."""
        self._is_outdated = True
        if any(run.job.id == job_id for _, run in self._held):
            self.release_all()

    def release_all(self) -> None:
        """Return every prefetched job to its queue, including those of a claim in progress."""
        self._is_outdated = True
        self._return([run for _, run in self._held])
        self._held.clear()
        self.bytes = 0
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _measure_rate(self) -> float:
        """Update and return the jobs that end per second, averaged over about `QUICK_S`."""
        now, ended = _now(), self._slots.ended
        if (elapsed := now - self._counted_at) > 0:
            weight = -math.expm1(-elapsed / QUICK_S)
            self._rate += ((ended - self._counted) / elapsed - self._rate) * weight
            self._counted, self._counted_at = ended, now
        return self._rate

    def _return(self, runs: list[Run]) -> None:
        if runs:
            self.suspend()
            self.returning.update(runs)
            for run in runs:
                self._release(run)
            self._wake()

    def _watch(self, reached: float = -math.inf) -> None:
        self._timer = None
        if not self._held:
            return
        if (deadline := self._held[0][0]) <= reached:
            self.release_all()
        else:
            self._timer = asyncio.get_running_loop().call_at(deadline, self._watch, deadline)

    def _qualifies(self, route: Route) -> bool:
        executor = route.executor
        is_quick = executor.duration.seconds <= QUICK_S
        return is_quick and not (executor.is_checked or self._is_limited(route))

    def _is_limited(self, route: Route) -> bool:
        executor = route.executor
        return route.capacity < self._size or executor.allowed < sys.maxsize or executor.resting


def _now() -> float:
    return asyncio.get_running_loop().time()
