"""A worker's capacity: handler slots, payload bytes and hung threads."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from alkstore_core.worker._jobs.execution import Run

HELD_BYTES: Final = 256 * 2**20
"""A worker stops claiming while the payloads of its running jobs add up to this."""

BATCH_BYTES: Final = 16 * 2**20
"""One claim stops at the job that brings its payloads to this size."""

SPARE_THREADS: Final = 32
"""Hung threads that a worker replaces; as many as its concurrency if that is more."""

THREADS_PER_JOB: Final = 2
"""Hung threads that one job may leave in a worker. The first hang may be bad luck."""


class Slots:
    """Counts the running handlers of one worker.

    A thread is hung once it has outlived both its timeout and its claim. Python cannot stop it,
    so its slot goes to a new thread.
    """

    def __init__(self, concurrency: int) -> None:
        self.running = 0
        self.hung: set[Run] = set()
        self._concurrency = concurrency
        self._spare = max(concurrency, SPARE_THREADS)
        self._bytes = 0

    @property
    def free(self) -> int:
        """How many more handlers may start."""
        if self._bytes >= HELD_BYTES:
            return 0
        return self._concurrency - self.running + min(len(self.hung), self._spare)

    @property
    def claim_bytes(self) -> int:
        """The byte limit for the next claim."""
        return min(BATCH_BYTES, HELD_BYTES - self._bytes)

    @property
    def exhausted(self) -> bool:
        """Whether hung threads occupy every slot and none can be replaced."""
        return len(self.hung) >= self._concurrency + self._spare

    def take(self, runs: list[Run]) -> None:
        """Count handlers that are about to start."""
        self.running += len(runs)
        self._bytes += sum([run.size for run in runs])

    def release(self, run: Run) -> None:
        """Stop counting a handler that has ended."""
        self.running -= 1
        if run in self.hung:
            self.hung.remove(run)
        else:
            self._bytes -= run.size

    def abandon(self, run: Run) -> None:
        """Free the slot of a hung thread."""
        self.hung.add(run)
        self._bytes -= run.size

    def keeps_hanging(self, job_id: int) -> bool:
        """Return whether a job has too many hung threads to be given another."""
        return sum(run.handle.job.id == job_id for run in self.hung) >= THREADS_PER_JOB
