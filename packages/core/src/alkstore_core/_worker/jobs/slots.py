"""A worker's capacity: handler slots, payload bytes, hung threads and its budget of jobs."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Final, Protocol

if TYPE_CHECKING:
    from alkstore_core._worker.state import Run

CLAIMED_BYTES: Final = 256 * 2**20
"""A worker stops claiming while the payloads of its running jobs total this many bytes."""

BATCH_BYTES: Final = 16 * 2**20
"""A claim query takes no more jobs once their payloads total this many bytes."""

SPARE_THREADS: Final = 32
"""A worker replaces at most `max(SPARE_THREADS, concurrency)` hung threads with new ones."""


class JobBudget:
    """Counts how many more jobs the workers that share this object may start."""

    def __init__(self, limit: int | None = None) -> None:
        self.left: int = sys.maxsize if limit is None else limit


class Shared(Protocol):
    """What `Slots` needs from a `Seat`, which shares the concurrency limit with other shards."""

    def admits(self, run: Run) -> bool:
        """Return whether a claimed job may start within the limits that the shards share."""

    def changed(self) -> None:
        """Tell the shards' pool that a slot was freed, so that it divides the free slots again."""


class Slots:
    """Counts the running handlers of one worker.

    A thread is hung one claim's length after it should have stopped. Python cannot stop it,
    so its slot goes to a new thread. A job that waits for another job's result frees its slot
    meanwhile, because the other job may need a slot to run.
    """

    def __init__(self, concurrency: int) -> None:
        self.running = 0
        self.ended = 0
        """How many handlers have ended so far."""
        self.reserved = 0
        """How many slots are kept for jobs that are being claimed ahead or admitted."""
        self.refills = 0
        """How many jobs since the last claim have made room under a limit, group or lock.

        Other jobs are probably waiting for that room, so `Prefetch` claims early.
        """
        self.hung: set[Run] = set()
        self.with_threads: dict[object, object] = {}
        """The thread pool's `holders`, which include the running jobs of plain functions."""
        self.seat: Shared | None = None
        self.limit = self._concurrency = concurrency
        self._spare = max(concurrency, SPARE_THREADS)
        self._bytes = 0
        self._waits: dict[Run, int] = {}

    @property
    def free(self) -> int:
        """How many more handlers may start."""
        return 0 if self._bytes >= CLAIMED_BYTES else self.limit - self.used

    @property
    def used(self) -> int:
        """How many slots are occupied or reserved."""
        return self.running + self.reserved - min(len(self.hung), self._spare) - len(self._waits)

    @property
    def is_regular(self) -> bool:
        """Whether every running handler occupies a slot: none is hung or waits for a result."""
        return not (self.hung or self._waits)

    @property
    def will_free_thread(self) -> bool:
        """Whether some thread has a job that is neither hung nor waiting for another's result."""
        jobs = set(self.with_threads.copy().values())
        return bool(jobs.difference(self.hung, self._waits, [None]))

    def grant(self, count: int) -> None:
        """Set the limit so that `count` more handlers may start. Used when shards share a limit."""
        self.limit = self.used + count

    @property
    def claim_bytes(self) -> int:
        """The most payload bytes that the next claim query should fetch."""
        return min(BATCH_BYTES, CLAIMED_BYTES - self._bytes)

    @property
    def exhausted(self) -> bool:
        """Whether hung threads occupy every slot and none can be replaced."""
        return len(self.hung) >= self._concurrency + self._spare

    def take(self, run: Run) -> bool:
        """Occupy a slot for a job. Return false instead if a concurrency limit is reached."""
        route, executor = run.route, run.route.executor
        if self.seat is not None:
            if not self.seat.admits(run):
                return False
        # A task may have jobs in several queues. One claim query can take jobs from each, and so
        # return more than the task's concurrency limit allows.
        elif executor.running >= executor.concurrency and executor.room() <= 0:
            return False
        self.running += 1
        self._bytes += run.size
        executor.running += 1
        route.group.running += 1
        if not executor.is_async:
            self.with_threads[run] = run
        return True

    def release(self, run: Run) -> None:
        """Stop counting a handler that has ended."""
        self.running -= 1
        self.ended += 1
        self.with_threads.pop(run, None)
        route, size = run.route, self._concurrency
        if run.in_series:
            route.expects_job = True
            self.refills += 1
        elif route.capacity < size or route.executor.allowed < size:
            self.refills += route in route.group.ready
        if self.hung and run in self.hung:
            self.hung.remove(run)
        else:
            self._vacate(run)

    def abandon(self, run: Run) -> None:
        """Free the slot of a hung thread."""
        self._vacate(run)
        self.hung.add(run)

    def is_waiting(self, run: Run) -> bool:
        """Return whether a running job waits for another job's result."""
        return run in self._waits

    def count_wait(self, run: Run, change: int) -> None:
        """Count a running job's wait for a result: 1 when it begins, and -1 when it ends."""
        if not run.finished and run not in self.hung:
            self._set_waits(run, self._waits.get(run, 0) + change)

    def _set_waits(self, run: Run, waits: int) -> None:
        change = bool(waits) - bool(self._waits.pop(run, 0))
        if waits:
            self._waits[run] = waits
        run.route.executor.waiting += change
        run.route.group.waiting += change

    def _vacate(self, run: Run) -> None:
        self._bytes -= run.size
        run.route.executor.running -= 1
        run.route.group.running -= 1
        if self.seat is not None:
            self.seat.changed()
        if self._waits:
            self._set_waits(run, 0)
