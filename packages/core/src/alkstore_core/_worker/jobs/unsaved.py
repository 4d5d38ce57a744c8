"""Keep the outcomes that failed to commit, and choose which to try next."""

from __future__ import annotations

import asyncio
import operator
from collections import Counter, deque
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core._worker.jobs.settlements import Batch
    from alkstore_core._worker.state import Run

RENEW_S: Final = 600
"""Seconds for which heartbeats keep the claim of a job whose outcome cannot be saved.

Without a limit, an outcome that the database always rejects would occupy its slot for ever.
"""
REPORT_AFTER_S: Final = 30
"""Seconds after which a worker reports an unsaved outcome to operators."""

_claim = operator.attrgetter("state", "attempts", "worker_id", "claimed_at", "run_at")


class Unsaved:
    """The outcomes whose commit has failed. `len` counts each until `forget`, even in a retry."""

    def __init__(self) -> None:
        self._since: dict[Run, float] = {}
        self._batches: deque[Batch] = deque()
        self.error = ""
        """Why the latest commit of outcomes has failed."""

    def __len__(self) -> int:
        return len(self._since)

    def __contains__(self, run: Run) -> bool:
        return run in self._since

    def overdue(self, now: float) -> list[tuple[str, int, str]]:
        """Return `(queue, count, error)` for the outcomes unsaved for `REPORT_AFTER_S` or more."""
        old = (run for run, since in self._since.items() if now - since >= REPORT_AFTER_S)
        counts = Counter(run.job.queue for run in old)
        return [(queue, count, self.error) for queue, count in counts.items()]

    def add(self, batch: Batch, now: float) -> list[Run]:
        """Queue a failed batch for a retry, and return the jobs that are given up instead.

        The batch is split in two and goes to the end of the queue, so that one outcome that always
        fails cannot block the others.
        """
        kept, expired = [], []
        for run, each in batch.items():
            if is_old := now - self._since.setdefault(run, now) >= RENEW_S:
                run.leave()
            if is_old and now > run.until:
                expired.append(run)
            else:
                kept.append((run, each))
        middle = len(kept) // 2
        self._batches += [dict(half) for half in (kept[:middle], kept[middle:]) if half]
        return expired

    def excuse(self, runs: Iterable[Run], now: float) -> None:
        """Keep these jobs' claims beyond `RENEW_S`, because their outcomes only wait for a lock."""
        for run in runs:
            if run in self._since:
                self._since[run] = max(self._since[run], now - RENEW_S / 2)

    def take(self) -> Iterator[Batch]:
        """Remove and yield, one by one, the batches that are queued now."""
        for _ in range(len(self._batches)):
            yield self._batches.popleft()

    def forget(self, runs: Iterable[Run]) -> None:
        """Stop counting outcomes that were saved or given up."""
        if self._since:
            for run in runs:
                self._since.pop(run, None)


async def still_claimed(runtime: Runtime, runs: Sequence[Run]) -> list[Run] | None:
    """Return the jobs whose failed release is safe to repeat, or `None` if it is too early to tell.

    A release gives the attempt back, so the job's next claim has the same attempt number. If the
    failed release has committed after all, repeating it could end that next claim.

    The failed release can also commit after this function has read the job. So wait until the clock
    has passed the second in which the job was claimed. Any later claim then has a later
    `claimed_at`, and the engine does not apply the repeated release to it.
    """
    if await runtime.engine.now() <= max(run.job.claimed_at or 0 for run in runs):
        return None
    claimed = []
    for run in runs:
        job = await runtime.session().preview_job(run.route.queue, run.job.id)
        if job is not None and _claim(job) == _claim(run.job):
            claimed.append(run)
    # If this worker claimed the job again within that second, its row looks unchanged. Wait for the
    # claims in progress, which remove their jobs from `runtime.releasing`.
    if runtime.claiming:
        await asyncio.wait(runtime.claiming)
    return [run for run in claimed if runtime.releasing.get(run.job.id) is run.handle.claim]
