"""Divide one process's slots and limits among the worker loops of several shards.

Each shard has a loop of its own, so that a slow database holds up only its own jobs. A loop claims
only as many jobs as the pool has granted to it. Each free slot under a limit goes to the loop that
currently uses the fewest, among those with waiting jobs. In a tie, the loop that was served least
recently wins.
"""

from __future__ import annotations

import asyncio
import heapq
import itertools
import logging
import math
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol

from alkstore_core.errors import AlkstoreError
from alkstore_core.support.logs import LOOP_LOGGER, event
from alkstore_core.support.shards import MAIN, active_shard

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence

    from alkstore_core._store.store import Store
    from alkstore_core._worker.jobs.intake import Intake
    from alkstore_core._worker.jobs.isolation import Isolation
    from alkstore_core._worker.jobs.slots import Slots
    from alkstore_core._worker.state import Run

SHORTEST_S: Final = 0.1
LONGEST_S: Final = 1.0
"""Bounds, in seconds, on how long a shard may keep slots reserved while it claims and commits.

Within these bounds, the timeout is three times the duration of its previous claim and commit.
"""

LATE_S: Final = 10.0
"""The most seconds that a shard may keep slots reserved after its last claim came too late.

A claim is too late if its slots have meanwhile gone to other shards.
"""

STALLED_S: Final = 2.0
"""How long a database may fail to answer before the other shards stop waiting for its jobs."""

_log = logging.getLogger(LOOP_LOGGER)


class Limited(Protocol):
    """A concurrency limit in one shard's loop: that of the whole worker, a task or a queue."""

    @property
    def used(self) -> int:
        """How many running jobs count against the limit."""

    def grant(self, count: int) -> None:
        """Set the limit so that `count` more jobs may start."""


class Member(NamedTuple):
    """What the pool needs from a worker loop."""

    store: Store
    slots: Slots
    intake: Intake
    isolation: Isolation
    wants_jobs: Callable[[], bool]
    refused: Callable[[], int]
    """Returns how many job outcomes are still unsaved because of a database error."""
    wake: Callable[[], None]
    fill: Callable[[], bool]
    """Starts prefetched jobs in the granted slots, and returns whether there were any."""


class _Part:
    """One loop's share of a concurrency limit that applies across all shards."""

    def __init__(self, seat: Seat, holder: Limited, size: int, parts: list[_Part]) -> None:
        self.seat = seat
        self.holder = holder
        self.size = size
        self.parts = parts
        """Every loop's share of the same limit, including this share."""
        self.granted = self.reserved = self.served = 0
        parts.append(self)

    @property
    def used(self) -> int:
        seat, used = self.seat, self.holder.used
        if self is not seat.slots:
            return used
        return 0 if seat.is_stalled else used - seat.is_overdue * seat.member.slots.reserved

    @property
    def taken(self) -> int:
        """How much of the limit this loop is using, or has reserved for a claim in progress."""
        return max(self.used, self.reserved) if self.seat.is_claiming else self.used


class Seat:
    """The state of one shard's worker loop in the `Pool` that divides slots among shards."""

    def __init__(self, pool: Pool, member: Member) -> None:
        self.pool = pool
        self.member = member
        self.parts: dict[Limited, _Part] = {}
        self.slots: _Part
        self.is_claiming = self.is_overdue = self.is_stalled = False
        self.timeout = SHORTEST_S
        self.cycle = math.inf
        """Seconds that the loop's latest batch of jobs took, from claiming until all ended."""
        self._claimed_at: float | None = None
        self._was_late = False
        self._late_timeout = 0.0

    async def timed(self, work: Awaitable[None]) -> None:
        """Await a loop's claiming and committing. If it is slow, let other loops use its slots."""
        loop = asyncio.get_running_loop()
        began = loop.time()
        timer = loop.call_later(max(self.timeout, self._late_timeout), self._time_out)
        try:
            await work
        finally:
            timer.cancel()
            took = loop.time() - began
            if self._was_late:
                # The claim was so slow that its slots went to other shards. Allow the next round
                # more time, or a slow shard could never start a job while another shard is busy.
                self._late_timeout = min(3 * took, LATE_S)
            self.is_overdue = self._was_late = False
            # Ignore a round that took `STALLED_S` or more: that was an outage, and not the
            # database's usual latency.
            self.timeout = min(max(3 * took * (took < STALLED_S), SHORTEST_S), LONGEST_S)

    def begin_claim(self) -> None:
        """Reserve this loop's granted slots until `end_claim`.

        Reserve nothing if the loop has already exceeded the timeout that `timed` set.
        """
        self.is_claiming = not self.is_overdue
        # Record that this loop has had its turn, even if the claim finds no job. Other shards then
        # go first when several have an equal right to a free slot.
        self.slots.served = next(self.pool.starts)
        if self._claimed_at is None:
            self._claimed_at = asyncio.get_running_loop().time()
        for part in self.parts.values():
            part.reserved = part.used + part.granted

    def end_claim(self) -> None:
        """Give the reserved slots that the claim did not use back to the pool."""
        self.is_claiming, self._late_timeout = False, 0
        self.changed()

    def changed(self) -> None:
        """Tell the pool that a slot was freed, so that it divides the free slots again."""
        if self._claimed_at is not None and not (self.is_claiming or self.slots.used):
            self.cycle = asyncio.get_running_loop().time() - self._claimed_at
            self._claimed_at = None
        self.pool.changed()

    def admits(self, run: Run) -> bool:
        """Return whether a claimed job may start within the limits that the shards share.

        This is false if the claim query was so slow that its slots went to other shards.
        """
        route, own = run.route, self.parts
        parts = [self.slots, *(own[each] for each in (route.executor, route.group) if each in own)]
        if route.executor not in own and route.executor.room() <= 0:
            return False
        if any(sum(other.used for other in part.parts) >= part.size for part in parts):
            self._was_late = self.is_overdue
            return False
        for part in parts:
            part.served = next(self.pool.starts)
        return True

    def count_wait(self, task: str, change: int) -> None:
        """Tell other shards that a job began (1) or stopped (-1) waiting for a `task` result.

        They need to know, because the awaited job may be in any shard.
        """
        for seat in self.pool.seats:
            for other in seat.member.intake.executors if seat is not self else ():
                if other.task_name == task:
                    other.awaited += change
        self.pool.changed()

    async def watch(self) -> None:
        """Check this shard's database regularly, so that other shards do not wait if it is down."""
        loop, isolation = asyncio.get_running_loop(), self.member.isolation
        while True:
            await asyncio.sleep(STALLED_S / 2)
            others = (seat for seat in self.pool.seats if seat is not self)
            is_in_the_way = isolation.claims() or isolation.is_active
            if not is_in_the_way or not any(s.member.intake.has_backlog() for s in others):
                continue
            timer = loop.call_later(STALLED_S, isolation.step_aside)
            try:
                while not await self._answers():  # noqa: ASYNC110
                    await asyncio.sleep(STALLED_S / 2)
            finally:
                timer.cancel()
                self.is_stalled = isolation.is_absent = False
                self.pool.changed()

    async def _answers(self) -> bool:
        """Return whether this shard's database answers a query.

        If the query hangs, this shard's running jobs are probably blocked too, so other shards get
        their slots. If it fails at once, the jobs are not blocked and keep their slots.
        """
        timer = asyncio.get_running_loop().call_later(STALLED_S, self._stall)
        try:
            await self.member.store.now()
        except AlkstoreError:
            return False
        finally:
            timer.cancel()
        return True

    def _time_out(self) -> None:
        self.is_overdue, self.is_claiming = True, False
        self.pool.changed()

    def _stall(self) -> None:
        text = "the database of %r is not responding; other shards get the slots of its jobs"
        if not self.is_stalled:
            _log.warning(text, active_shard.get() or MAIN, extra=event("shard.stalled"))
        self.is_stalled = True
        self.pool.changed()


class Pool:
    """Divides concurrency limits among the shards' loops that run the same tasks or handler."""

    def __init__(self, members: Sequence[Member]) -> None:
        self.seats = [Seat(self, member) for member in members]
        self.starts = itertools.count(1)
        self._is_scheduled = False
        size = members[0].slots.limit
        self._slots = self._share(size, [member.slots for member in members])
        for part in self._slots:
            part.seat.slots = part
        executors = list(zip(*(member.intake.executors for member in members), strict=True))
        for first, *others in executors:
            for other in others:
                other.duration = first.duration
        groups = zip(*(member.intake.groups for member in members), strict=True)
        self._tasks = [
            self._share(same[0].concurrency, same)
            for same in executors
            if same[0].concurrency < size
        ]
        self._queues = [self._share(same[0].limit, same) for same in groups if same[0].limit < size]

    def _share(self, size: int, holders: Iterable[Limited]) -> list[_Part]:
        parts: list[_Part] = []
        for seat, holder in zip(self.seats, holders, strict=True):
            seat.parts[holder] = _Part(seat, holder, size, parts)
        return parts

    def changed(self) -> None:
        """Schedule `divide`, to redistribute the free slots among the shards' loops."""
        if not self._is_scheduled:
            self._is_scheduled = True
            asyncio.get_running_loop().call_soon(self._divide_later)

    def _divide_later(self) -> None:
        self._is_scheduled = False
        self.divide()

    def divide(self, asking: Seat | None = None) -> None:
        """Divide the free capacity among the loops, and wake each loop that gets some.

        `asking` is the calling loop, which needs no waking. Task limits are divided first, then
        queue limits, then slots. Each is offered only to loops that can still use it after the
        earlier divisions.
        """
        seats = [
            seat
            for seat in self.seats
            if not (seat.is_claiming or seat.is_overdue or seat.is_stalled)
        ]
        for seat in seats:
            seat.slots.holder.grant(seat.slots.size)
        if self._tasks or self._queues:
            able = [seat.member for seat in seats if seat.member.slots.free > seat.member.refused()]
            # A loop that has paused prefetching claims nothing until its prefetched jobs start.
            able = [
                each for each in able if each.intake.prefetch.is_on or not each.intake.prefetched
            ]
            routes = [route for member in able for route in member.intake.wanted_routes()]
            tasks = {r.executor for r in routes if r.executor.allowed and not r.executor.resting}
            for parts in self._tasks:
                _divide_limit(parts, tasks)
            queues = {route.group for route in routes if route.room() > 0}
            for parts in self._queues:
                _divide_limit(parts, queues)
        _divide_slots(self._slots, [seat.slots for seat in _wanting_slots(seats)])
        for seat in seats:
            if count := seat.slots.granted:
                # The loop subtracts its unsaved job outcomes from its free slots. Add that number
                # here, so that the loop can still start `count` jobs.
                seat.slots.holder.grant(count + seat.member.refused())
                if seat.member.fill() and seat.member.slots.free > 0:
                    self.changed()
                if seat is not asking:
                    seat.member.wake()


def _wanting_slots(seats: Sequence[Seat]) -> list[Seat]:
    claiming = [seat for seat in seats if seat.member.wants_jobs()]

    def prefetches(member: Member) -> bool:
        prefetched, prefetch = member.intake.prefetched, member.intake.prefetch
        will_claim = prefetch.is_on and member.intake.has_backlog()
        # Keep slots for a loop that is about to have jobs again. Otherwise another shard's slow job
        # could take such a slot, and occupy it for a long time.
        expects = claiming and (prefetched.returning or will_claim)
        return bool(prefetched or expects or (will_claim and prefetch.slots_to_keep))

    return [seat for seat in seats if seat in claiming or prefetches(seat.member)]


def _divide_limit(parts: Sequence[_Part], wanting: Collection[Limited]) -> None:
    before = {part: part.granted for part in parts if part.holder in wanting}
    _divide(parts, [*before])
    # The job that made room may have been another shard's, so tell the loop to claim the next.
    for part, granted in before.items():
        part.seat.member.slots.refills += max(part.granted - granted, 0)


def _divide_slots(parts: Sequence[_Part], wanting: list[_Part]) -> None:
    claiming = [part for part in parts if part.seat.is_claiming and wanting]
    # If a slow shard's claim has reserved several slots while a faster shard runs nothing, allow
    # one slot beyond the limit, so that the faster shard need not wait.
    slowest = max((part.seat.timeout for part in claiming if part.taken - part.used > 1), default=0)
    spare = any(not part.used and 2 * part.seat.timeout < slowest for part in wanting)
    # Also give a share to the loops that are in the middle of a claim. Otherwise the other loops
    # would take every freed slot, and a loop with few slots would never get more.
    _divide(parts, busy := wanting + claiming, spare=spare)
    if len(busy) < 2 or spare:  # noqa: PLR2004
        return
    # If several loops are running nothing and their jobs are similarly short, give all their slots
    # to one of them at a time. One large claim costs fewer queries than several small ones.
    limit = min(3 * min(part.seat.cycle for part in busy), LONGEST_S)
    quick = [part for part in busy if not part.used and part.seat.cycle < limit]
    total = sum(part.granted for part in quick)
    first = min(quick, key=lambda part: (not part.seat.is_claiming, part.served), default=None)
    for part in quick:
        if not part.seat.is_claiming:
            part.granted = total if part is first else 0
            part.holder.grant(part.granted)


def _divide(parts: Sequence[_Part], wanting: Sequence[_Part], *, spare: bool = False) -> None:
    free = parts[0].size
    for part in parts:
        free -= part.taken
        part.granted = 0
    if spare and not free:
        free = 1
    if len(wanting) == 1:
        wanting[0].granted = max(free, 0)
    elif wanting:
        line = sorted((part.taken, part.served, index) for index, part in enumerate(wanting))
        for _ in range(free):
            used, served, index = line[0]
            wanting[index].granted += 1
            heapq.heapreplace(line, (used + 1, served, index))
    for part in parts:
        if not part.seat.is_claiming:
            part.holder.grant(part.granted)
