"""Find out whether a release whose outcome is unknown can be sent again.

A release gives the attempt back, so the job's next claim has the same attempt number. If the first
try has committed, a second one could end that claim while its job is running.
"""

from __future__ import annotations

import asyncio
import operator
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._runtime.lifecycle import Runtime
    from alkstore_core.worker._loop.state import Run

_claim = operator.attrgetter("state", "attempts", "worker_id", "claimed_at", "run_at")


async def still_claimed(runtime: Runtime, runs: Sequence[Run]) -> list[Run] | None:
    """Return the jobs that are still under their claims, or `None` if it is too early to tell.

    The first try may yet commit after this read. Once the second of the claim has passed, any claim
    that follows has a later `claimed_at`, and the engine does not let a second try match it.
    """
    if await runtime.engine.now() <= max(run.job.claimed_at or 0 for run in runs):
        return None
    claimed = []
    for run in runs:
        job = await runtime.session().get_job(run.route.queue, run.job.id)
        if job is not None and _claim(job) == _claim(run.job):
            claimed.append(run)
    # The row looks the same if this worker has claimed the job again within that second.
    if runtime.claiming:
        await asyncio.wait(runtime.claiming)
    return [run for run in claimed if runtime.releasing.get(run.job.id) is run.handle.claim]
