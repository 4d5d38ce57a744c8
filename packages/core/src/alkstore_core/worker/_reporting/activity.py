"""What one worker counts in memory between two reports."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from attrs import Factory, define

from alkstore_core._records import ref_of
from alkstore_core.worker._outcomes import Outcome
from alkstore_core.worker._reporting.failures import failure
from alkstore_core.worker._reporting.history import Totals

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from alkstore_core.jobs import JobHandle
    from alkstore_core.spi import RecordWrite
    from alkstore_core.worker._jobs.execution import Run

MAX_FAILURES: Final = 1000
"""The tracebacks that one report holds. It bounds memory and writes when every job fails."""


@define(eq=False)
class Activity:
    """A worker as its reporter sees it."""

    queue: str
    worker_id: str
    concurrency: int
    runs: Callable[[], Iterable[Run]]
    set_paused: Callable[[bool], None]
    stopping: bool = False
    totals: Totals = Factory(Totals)
    failures: dict[str, RecordWrite] | None = None
    """The reporter's unwritten tracebacks; `None` if the store has no records."""

    def started(self, handles: list[JobHandle]) -> None:
        """Count how long the jobs of one claim have waited."""
        totals = self.totals
        totals.started += len(handles)
        now = handles[0].job.claimed_at or 0
        # A caller may set `run_at` to a time before the job existed.
        ready = [
            job.run_at if (job := handle.job).run_at > job.created_at else job.created_at
            for handle in handles
        ]
        totals.wait_sum += max(now * len(ready) - sum(ready), 0)
        totals.wait_max = max(totals.wait_max, now - min(ready))

    def ended(self, run: Run, error: BaseException | None, timeout: float | None) -> None:
        """Count an attempt that did not simply succeed, and keep its traceback."""
        ending, job = run.ending(error), run.handle.job
        outcome = ending.outcome
        if outcome in {Outcome.SETTLED, Outcome.ACKED}:
            outcome = Outcome(run.handle._settled_as)  # noqa: SLF001 - internal to core.
        self.totals.succeeded += outcome is Outcome.ACKED
        if outcome not in {Outcome.RETRIED, Outcome.DEAD}:
            return
        self.totals.failed += 1
        self.totals.dead += outcome is Outcome.DEAD
        if self.failures is None or len(self.failures) >= MAX_FAILURES or ref_of(job):
            return
        if ending.timed_out:
            cause, error = error, TimeoutError(f"timed out after {timeout:g} s")
            error.__cause__ = cause
        if error is not None:
            write = failure(job, error)
            self.failures[write.key] = write
