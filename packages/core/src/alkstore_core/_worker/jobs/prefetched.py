"""Admit prefetched jobs, and keep them until they start or go back to their queues."""

from __future__ import annotations

import asyncio
import math
from collections import deque
from typing import TYPE_CHECKING, Final

from alkstore_core._worker.jobs.admission import Admission

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._worker.jobs.slots import Slots
    from alkstore_core._worker.state import Run

MAX_WAIT_S: Final = 0.1
"""The most seconds that a prefetched job waits for a slot, and again for its admission."""


class PrefetchedJobs:
    """The jobs that were claimed ahead and have not started.

    They wait in line for slots while `admit` checks them. If a job gets a slot before its check has
    ended, it reserves that slot, and the jobs behind it use the other slots.

    Args:
        slots: The worker's capacity.
        release: Queues the release of a job that has not started.
        returned: Called when such releases have been queued.

    """

    def __init__(
        self, slots: Slots, release: Callable[[Run], None], returned: Callable[[], None]
    ) -> None:
        self._slots = slots
        self._release = release
        self._returned = returned
        self._line: deque[tuple[float, Run]] = deque()
        """The jobs that wait for a slot, each with its deadline."""
        self.in_slots: dict[Run, float] = {}
        """The jobs that have reserved a slot, each with its deadline."""
        self._unchecked: dict[Run, None] = {}
        """The jobs that still need admission, including those in `_checking`."""
        self._checking: set[Run] = set()
        self._has_checks = asyncio.Event()
        self._timer: asyncio.TimerHandle | None = None
        self.admission = Admission()
        self.is_outdated = False
        """Whether the jobs of the claim in progress must be released when they arrive."""
        self.had_checks = False
        """Whether the last claim's jobs needed another round trip for their admission."""
        self.may_start = True
        self.bytes = 0
        self.returning: set[Run] = set()
        """The jobs whose release is uncommitted. A claim would now let later jobs overtake them."""

    def __len__(self) -> int:
        return len(self._line) + len(self.in_slots)

    @property
    def is_admitting(self) -> bool:
        return bool(self._checking)

    def runs(self) -> list[Run]:
        """Return the jobs that are claimed and have not started."""
        return [*self._waiting(), *self.returning]

    def add(self, runs: list[Run], with_slots: list[Run]) -> None:
        """Add a claim's jobs. Those in `with_slots` were claimed for slots that are free."""
        if self.is_outdated:
            self._return(runs)
            return
        line, deadline = self._line, _now() + MAX_WAIT_S
        self.bytes += sum([run.size for run in runs])
        for run in with_slots:
            self._reserve(run)
        if checked := self.admission.to_check(runs):
            self._unchecked.update(dict.fromkeys(checked))
            self._has_checks.set()
        self.had_checks, placed = bool(checked), set(with_slots)
        # A job that has waited for its lock or group may precede, in claim order, the jobs that are
        # already in line. Put it first, or it would delay the jobs that are waiting for it.
        for run in reversed(runs) if line and checked else ():
            if run not in placed and _goes_before(run, line[0][1]):
                line.appendleft((line[0][0], run))
                placed.add(run)
        line += [(deadline, run) for run in runs if run not in placed]
        for run in filter(self.admission.continues_series, checked):
            run.in_series = True
            self._move_up(run)
        if self._timer is None:
            self._watch()

    async def admit(self, done: Callable[[int], None]) -> None:
        """Admit jobs until cancelled. After each batch, pass the number rejected to `done`."""
        while await self._has_checks.wait():
            self._has_checks.clear()
            needs_slot = self.admission.needs_slot
            runs = [run for run in self._unchecked if run in self.in_slots or not needs_slot(run)]
            if not runs:
                continue
            self._checking = batch = set(runs)
            try:
                admitted = await self.admission.admit(runs, batch.difference(self.in_slots))
            finally:
                self._checking = set()
            self._remove(batch.difference(admitted))
            for run in runs:
                self._unchecked.pop(run, None)
            self._return([run for run in admitted if run in self.returning])
            done(len(runs) - len(admitted))

    def take(self, count: int) -> list[Run]:
        """Give up to `count` slots to the next jobs. Remove and return the jobs to start now."""
        # The timer is late if a handler has blocked the event loop.
        self._expire(_now())
        if not self.may_start:
            return []
        line, unchecked = self._line, self._unchecked
        runs = [line.popleft()[1] for _ in range(min(count, len(line)))]
        if unchecked or self.in_slots:
            for run in runs:
                if run in unchecked:
                    self._reserve(run)
                    self._has_checks.set()
            runs = [run for run in (*self.in_slots, *runs) if run not in unchecked]
            for run in runs:
                self._slots.reserved -= self.in_slots.pop(run, None) is not None
        self.bytes -= sum([run.size for run in runs])
        return runs

    def deleted(self, job_id: int) -> None:
        """Make sure that a deleted job does not start, even if its claim is still in progress."""
        self.is_outdated = True
        if any(run.job.id == job_id for run in self._waiting()):
            self.release_all()

    def release_all(self) -> None:
        """Return every prefetched job to its queue, including those of a claim in progress."""
        self._return(self._waiting())
        self.is_outdated = True
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _waiting(self) -> list[Run]:
        return [*self.in_slots, *(run for _, run in self._line)]

    def _move_up(self, run: Run) -> None:
        """Move a job to the front, unless it would pass a job of its own or a preferred queue."""
        line, group = self._line, run.route.group
        for index, (_, other) in enumerate(line):
            if other is run:
                line.appendleft((line[0][0], run))
                del line[index + 1]
            if other.route.group is group or other.route.group.rank < group.rank:
                return

    def _reserve(self, run: Run) -> None:
        self.in_slots[run] = _now() + MAX_WAIT_S
        self._slots.reserved += 1

    def _remove(self, runs: set[Run]) -> None:
        if runs:
            self._line = deque([each for each in self._line if each[1] not in runs])
            for run in runs:
                self._slots.reserved -= self.in_slots.pop(run, None) is not None
                self._unchecked.pop(run, None)
            self.bytes = sum([run.size for run in self._waiting()])

    def _return(self, runs: list[Run]) -> None:
        if runs:
            self._remove(set(runs))
            self.returning.update(runs)
            # Leave the jobs that are being checked for `admit` to release, because their check may
            # still take a lock or reject them.
            idle = [run for run in runs if run not in self._checking]
            self.admission.started(idle)
            for run in idle:
                self._release(run)
            self._returned()

    def _expire(self, now: float) -> None:
        if self.in_slots and min(self.in_slots.values()) <= now:
            self.release_all()
        elif self._line and self._line[0][0] <= now:
            self.is_outdated = True
            self._return([run for _, run in self._line])

    def _watch(self, reached: float = -math.inf) -> None:
        self._timer = None
        self._expire(reached)
        if self:
            deadline = min([self._line[0][0] if self._line else math.inf, *self.in_slots.values()])
            self._timer = asyncio.get_running_loop().call_at(deadline, self._watch, deadline)


def _goes_before(run: Run, other: Run) -> bool:
    """Return whether a job is before another of the same queue in the claim order."""
    a, b = run.job, other.job
    is_before = (-a.priority, a.run_at, a.id) < (-b.priority, b.run_at, b.id)
    return is_before and run.route.group is other.route.group


def _now() -> float:
    return asyncio.get_running_loop().time()
