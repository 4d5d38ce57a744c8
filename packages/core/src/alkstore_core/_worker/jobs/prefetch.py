"""Decide which jobs to claim for the slots that are about to become free.

See `docs/internals/decisions/026-workers-prefetch-quick-jobs.md`.
"""

from __future__ import annotations

import asyncio
import math
from collections import Counter
from operator import attrgetter
from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._store.queues import CHUNK
from alkstore_core._worker.jobs.fairness import divide
from alkstore_core._worker.jobs.prefetched import MAX_WAIT_S
from alkstore_core.spi._claims import may_prefetch, needs_slot

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from alkstore_core._worker.jobs.prefetched import PrefetchedJobs
    from alkstore_core._worker.jobs.slots import Slots
    from alkstore_core._worker.state import Executor, QueueGroup, Route, Run
    from alkstore_core.spi import Share

QUICK_S: Final = MAX_WAIT_S / 2
"""The most seconds of work to prefetch. Jobs that take longer on average are not prefetched."""

BATCH_S: Final = 0.025
"""Prefetch at least this many seconds of work, because smaller claims cost more CPU per job."""

SHORTEST_S: Final = 0.002
"""Run times below this count as equal, because they are mostly the worker's own overhead."""

RECENT: Final = 32
"""The number of recent jobs over which the fraction of misses (see `Prefetch`) is averaged."""

MOST_MISSES: Final = 0.3
"""With a larger fraction of misses, prefetching is no faster than claiming for free slots."""

MOST_SPREAD: Final = 3
"""The largest factor by which a claim is enlarged when many queues have only a few jobs."""


class Plan(NamedTuple):
    """The arguments of a claim. It uses `Session.claim_ahead` unless `excluded` is `None`."""

    shares: list[Share]
    excluded: Collection[str] | None = None
    slots: int = 0


class Prefetch:
    """Decides when to claim ahead, and how many jobs.

    A *miss* is a job that cannot be prefetched, because it needs a free slot or was not admitted. A
    claim takes only as many jobs that need a slot as it has slots for, and stops in each queue
    before the next such job. The worker then keeps slots free for the following claim.
    """

    def __init__(self, slots: Slots, prefetched: PrefetchedJobs, *, enabled: bool) -> None:
        self._slots = slots
        self._prefetched = prefetched
        self._size = slots.limit
        self._enabled = enabled
        self._misses = 1.0
        """The fraction of recent jobs that were misses."""
        self._is_saturated = False
        """Whether the last claim suggests that there are more jobs than free slots."""
        self._rate = self._counted_at = self._claim_seconds = 0.0
        self._counted = self._spare_slots = 0
        self._dry_until = 0.0
        self._last_misses: list[Run] = []
        self.most_slots = slots.limit // 2
        """The most slots to keep free for a claim. Prefetched jobs may use all the others."""
        self._keep = 0
        self._spread = 1.0
        """How many times more jobs and queues to ask for, because many queues have few jobs."""
        self.shards = [prefetched]
        """The prefetched jobs of all loops that share the slots."""

    @property
    def is_on(self) -> bool:
        """Whether the next claim may take more jobs than there are free slots."""
        pays = self._misses <= self._most_misses
        return self._is_saturated and pays and self._enabled and self._slots.is_regular

    @property
    def _most_misses(self) -> float:
        # Prefetching pays only if a claim can take two jobs for each of the worker's slots before
        # its misses have used up `most_slots`.
        return min((self.most_slots + 1) / (2 * self._size), MOST_MISSES)

    @property
    def slots_to_keep(self) -> int:
        """How many free slots to keep for the next claim."""
        return min(max(self._keep, self._slots.refills), self.most_slots)

    @property
    def free(self) -> int:
        """How many slots a claim could fill now."""
        # Report no free slot until the last claim's misses have started. Only then do they count
        # against the concurrency limits of their tasks and queues.
        return (
            self._slots.free
            if self._prefetched.in_slots.keys().isdisjoint(self._last_misses)
            else 0
        )

    @property
    def lacks_slots(self) -> bool:
        """Whether the next claim should wait until more slots are free."""
        keep = min(self.slots_to_keep, max(self._keep, 1))
        return keep > 0 and self.free < (keep if self._prefetched else 1)

    def wanted(self) -> int:
        """Return how many jobs to claim now, which is none while enough are prefetched."""
        prefetched, rate = self._prefetched, self._measure_rate()
        # The next claim begins when half of the prefetched jobs are left. Those must last for two
        # round trips, because the claim may have to wait for a commit.
        seconds = min(max(4 * self._claim_seconds, BATCH_S * len(self.shards)), QUICK_S)
        # Ask for only a few more jobs than the claim is likely to reach before a miss stops it,
        # because the engine also reads or locks the jobs that it does not return.
        reach = RECENT + 2 * (self.slots_to_keep + 1) / max(self._misses, 1 / CHUNK)
        depth = min(int(min(rate * seconds, reach)), CHUNK)
        if not depth:
            self._is_saturated = False
        # While other shards' jobs fill the slots, wait until a larger claim is possible.
        lead = 2 * self._claim_seconds if prefetched.had_checks else 0
        enough = max(depth * (0.75 if self.slots_to_keep else 0.5), rate * lead)
        has_enough = prefetched and sum(map(len, self.shards)) > min(enough, depth)
        if self._slots.refills and self.most_slots:
            # A task with a limit has room for another job. Claim early, because its limit keeps it
            # from catching up on lost time later.
            has_enough = len(prefetched) > depth
        if not depth or has_enough or prefetched.bytes >= self._slots.claim_bytes / 2:
            return 0
        left = max(len(prefetched) - int(rate * self._claim_seconds), 0)
        count = depth - left + max(self._size // len(self.shards) - self._slots.used, 0)
        return max(min(int(count * self._spread), int(rate * QUICK_S), CHUNK), count)

    def plan(
        self, groups: Collection[QueueGroup], executors: Iterable[Executor], count: int
    ) -> Plan:
        """Divide `count` jobs among the queues.

        Queues whose jobs cannot be prefetched are included too, so that jobs of other queues do not
        overtake theirs.
        """
        size, excluded = self._size, set[str]()
        busy = filter(attrgetter("running"), executors)
        slow = sum([each.running for each in busy if each.duration.seconds > QUICK_S])
        # Offer misses at most half of the slots that slow jobs do not occupy. Otherwise slow misses
        # could take every slot, and keep the prefetched jobs waiting.
        self._spare_slots = (size - slow) // 2
        slots = max(min(self.free, self.most_slots, self._spare_slots), 0)

        def room(route: Route) -> int:
            if self._qualifies(route):
                return min(count, route.executor.allowed_ahead)
            excluded.add(route.queue)
            return min(self._room(route), slots + 1)

        def group_room(group: QueueGroup) -> int:
            most = group.room() if group.limit < size else count
            if len(groups) > 1:
                # Limit a queue of slow jobs to an equal part of the slots, or it would eventually
                # occupy them all.
                are_slow = [route.executor.duration.seconds > QUICK_S for route in group.ready]
                due = math.ceil(size / len(groups)) - group.running
                if all(are_slow) or (any(are_slow) and due <= 0):
                    return min(most, due)
            return most

        def cost(group: QueueGroup) -> float:
            # Queues get equal time in the slots, and not equal numbers of jobs.
            times = [min(route.executor.duration.seconds, QUICK_S) for route in group.ready]
            return max(sum(times) / len(times), SHORTEST_S)

        if slow or any(map(attrgetter("rank"), groups)):
            groups = self._rivals(groups)
        # Each queue in a claim costs several index scans, so take a few jobs from each.
        width = int(max(size, count // 16) * self._spread)
        shares = divide(groups, count, room, group_room, width, cost)
        has_quick_jobs = not all(excluded.issuperset(share.queues) for share in shares)
        if not has_quick_jobs or (self.slots_to_keep and not slots):
            self._is_saturated = False
            return Plan([])
        return Plan(shares, excluded, slots)

    def allows(self, route: Route) -> bool:
        """Return whether a queue's jobs may be claimed out of turn, as prefetched ones are."""
        return self._enabled and self._slots.is_regular and self._qualifies(route)

    def misses(self, plan: Plan, runs: list[Run]) -> list[Run]:
        """Return the claimed jobs that need a free slot."""
        if (excluded := plan.excluded) is None:
            return [r for r in runs if not (self._qualifies(r.route) and may_prefetch(r.job))]
        return [run for run in runs if needs_slot(run.job, excluded)] if plan.slots else []

    def observe(
        self, plan: Plan, runs: list[Run], free: int, seconds: float, empty: Collection[str]
    ) -> list[Share]:
        """Update the estimates after a claim, and return the shares whose queues were served.

        Args:
            plan: What it asked for.
            runs: What it returned.
            free: How many slots had no job when it began.
            seconds: How long it took.
            empty: The queues that it found empty.

        """
        misses = self.misses(plan, runs)
        self._last_misses = misses if plan.slots else self._last_misses
        self._claim_seconds += (min(seconds, QUICK_S) - self._claim_seconds) / 4
        self._is_saturated = len(runs) >= max(free, 1)
        short = [] if plan.excluded is None else _short_shares(plan.shares, runs, empty)
        self._spread = 1.0
        if plan.excluded is not None and 2 * len(empty) > len(plan.shares) >= self._size:
            asked = sum([share.limit for share in plan.shares])
            self._spread = min(asked / max(len(runs), 1), MOST_SPREAD)
        if short:
            self._is_saturated = len(misses) == plan.slots and self.most_slots > 0
        # Each share that stopped early needs one slot more in the next claim than it used in this.
        used = [sum([run.route.queue in share.queues for run in misses]) for share in short]
        keep = min(len(short) + sum(used), self._spare_slots)
        # Slots that are still free after this claim can be kept for the next one at no cost.
        keep = max(keep, min(self._slots.free // 2, self._spare_slots), 1)
        self._keep = keep if misses or short else 0
        # Do not count the misses of a task whose duration is still unknown. Its first job always
        # needs a slot, which says nothing about its later jobs.
        self.count(len(runs), sum([r.route.executor.duration.seconds < math.inf for r in misses]))
        self._measure_rate()
        self._dry_until = 0.0
        waiting = [share for share, count in zip(short, used, strict=True) if not count]
        return [share for share in plan.shares if share not in waiting]

    def filled(self) -> None:
        """Note that prefetched jobs were offered the free slots.

        Stop measuring the job rate while most slots are waiting for a claim or for admission. The
        rate would fall, which would make the next claims even smaller.
        """
        is_dry = not self._prefetched or len(self._prefetched.in_slots) > self._size // 2
        if is_dry != bool(self._dry_until):
            self._measure_rate()
            self._dry_until = self._counted_at + MAX_WAIT_S if is_dry else 0.0

    def count(self, jobs: int, misses: int) -> None:
        """Add `jobs` jobs, of which `misses` were misses, to the moving average."""
        if jobs:
            # Cap the average in proportion to its threshold, so that prefetching resumes after the
            # same number of jobs, however low that threshold is.
            self._misses = min(self._misses, self._most_misses / MOST_MISSES)
            self._misses += (misses / jobs - self._misses) * -math.expm1(-jobs / RECENT)

    def suspend(self) -> None:
        """Claim only for free slots, until enough jobs have shown that prefetching would work."""
        self._misses = 1.0

    def _measure_rate(self) -> float:
        """Update and return the jobs that end per second, averaged over about `QUICK_S`."""
        now, ended = asyncio.get_running_loop().time(), self._slots.ended
        if (elapsed := now - self._counted_at) > 0:
            weight = 0 if now < self._dry_until else -math.expm1(-elapsed / QUICK_S)
            self._rate += ((ended - self._counted) / elapsed - self._rate) * weight
            self._counted, self._counted_at = ended, now
        return self._rate

    def _rivals(self, groups: Collection[QueueGroup]) -> list[QueueGroup]:
        """Return the queues that have the best rank among those that can use a slot."""
        able = [each for each in groups if each.limit >= self._size or each.room() > 0]
        able = [each for each in able if max(map(self._room, each.ready)) > 0]
        # A queue at its limit can use a slot again as soon as one of its quick jobs ends.
        busy = [r for each in groups if each.running for r in each.ready if r.executor.running]
        soon = [r.group for r in busy if r.executor.duration.seconds <= QUICK_S]
        rank = min([group.rank for group in able + soon], default=0)
        return [group for group in able if group.rank == rank]

    def _room(self, route: Route) -> int:
        """Return how many jobs a queue's own limits allow, even if its jobs fill all slots now."""
        executor = route.executor
        return route.room() if route.capacity < self._size or executor.resting else executor.allowed

    def _qualifies(self, route: Route) -> bool:
        executor, size = route.executor, self._size
        is_limited = route.capacity < size or executor.allowed_ahead < size or executor.resting
        return executor.duration.seconds <= QUICK_S and not is_limited


def _short_shares(shares: list[Share], runs: list[Run], empty: Collection[str]) -> list[Share]:
    """Return the shares that got fewer jobs than they asked for, although there may be more."""
    counts = Counter([run.route.queue for run in runs])
    return [
        share
        for share in shares
        if sum([counts[queue] for queue in share.queues]) < share.limit
        and any(counts[queue] < most and queue not in empty for queue, most in share.queues.items())
    ]
